// Package types groups all task types, in one package for each subject. No library imports them, so what two subjects share
// is in a library. The group must not know playbooks.
package types

// Package data groups the code that knows where a cluster's keys are, and which copy has which writes:
//
//   - the state of a data directory, and its v2 keys;
//   - the histories of members and backups, and the keys in which two members differ;
//   - what earlier restores have left, and which old members and data a restore would replace;
//   - reading, verifying and fetching backups, and salvaging a damaged data directory;
//   - opening a backup, a file or a cluster as a source of keys, and recording a continuous backup.
//
// The group must not know task types.
package data

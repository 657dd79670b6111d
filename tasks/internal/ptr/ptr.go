// Package ptr reads optional arguments, which are pointers. It must not know task types.
package ptr

import "time"

// Or returns the value behind p, or otherwise if p is nil.
func Or[T any](p *T, otherwise T) T {
	if p == nil {
		return otherwise
	}
	return *p
}

// Duration parses an argument whose kind the engine has checked, or returns otherwise.
func Duration(text *string, otherwise time.Duration) time.Duration {
	if d, err := time.ParseDuration(Or(text, "")); err == nil {
		return d
	}
	return otherwise
}

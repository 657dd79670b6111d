//go:build !faultinject

package engine

// isForgotten reports whether a test build is told not to keep the thing with this name.
func isForgotten(string) bool { return false }

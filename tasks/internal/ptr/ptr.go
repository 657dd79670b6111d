// Package ptr reads optional arguments, which are pointers.
package ptr

// Or returns the value behind p, or otherwise if p is nil.
func Or[T any](p *T, otherwise T) T {
	if p == nil {
		return otherwise
	}
	return *p
}

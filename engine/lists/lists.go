// Package lists has operations on slices that the package slices lacks. It must not know etcd.
package lists

import (
	"cmp"
	"slices"
	"sync"
)

// Map returns the result of f for each element; nil if there is none.
func Map[E, R any](all []E, f func(E) R) (results []R) {
	for _, e := range all {
		results = append(results, f(e))
	}
	return results
}

// FlatMap is Map for a function with several results for each element.
func FlatMap[E, R any](all []E, f func(E) []R) []R { return slices.Concat(Map(all, f)...) }

// Find returns the first element that fits, not a copy; nil if none does.
func Find[E any](all []E, fits func(E) bool) *E {
	if i := slices.IndexFunc(all, fits); i >= 0 {
		return &all[i]
	}
	return nil
}

// Union returns the elements of all slices, sorted and each once; nil if there is none.
func Union[E cmp.Ordered](all ...[]E) []E {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(all...))))
}

// Without is Filter for the elements that are not among some.
func Without[E comparable](all []E, some ...E) []E {
	return Filter(all, func(e E) bool { return !slices.Contains(some, e) })
}

// Filter returns a new slice with the elements that fit; nil if none does.
func Filter[E any](all []E, fits func(E) bool) (found []E) {
	for _, e := range all {
		if fits(e) {
			found = append(found, e)
		}
	}
	return found
}

// AppendNew appends each element that the slice does not have yet.
func AppendNew[E comparable](all []E, more ...E) []E {
	for _, e := range more {
		if !slices.Contains(all, e) {
			all = append(all, e)
		}
	}
	return all
}

// MapParallel is Map with all calls at the same time.
func MapParallel[E, R any](all []E, f func(E) R) []R {
	results := make([]R, len(all))
	var calls sync.WaitGroup
	for i, e := range all {
		calls.Go(func() { results[i] = f(e) })
	}
	calls.Wait()
	return results
}

// Count returns how many elements fit.
func Count[E any](all []E, fits func(E) bool) (n int) {
	for _, e := range all {
		if fits(e) {
			n++
		}
	}
	return n
}

// AnyParallel asks for all elements at once, and returns as soon as one fits. It does not wait for the others.
func AnyParallel[E any](all []E, fits func(E) bool) bool {
	answers := make(chan bool, len(all))
	for _, e := range all {
		go func() { answers <- fits(e) }()
	}
	return slices.ContainsFunc(all, func(E) bool { return <-answers }) // in the order of their arrival
}

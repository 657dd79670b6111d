package eval

import "github.com/etcdplay/etcdplay/hcl/diag"

// Suggest returns the candidate that is most similar to given, or "" if none is
// similar enough.
//
// Deprecated: Use [diag.Closest].
func Suggest(given string, candidates []string) string { return diag.Closest(given, candidates) }

package fleet

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// Labels returns the labels of a cluster. known is false if its file cannot be read.
type Labels func(cluster string) (labels map[string]string, known bool)

// Selection is the clusters that patterns choose.
type Selection struct {
	Names     []string
	Unmatched []string // the patterns that match no cluster, as they were given
}

// Select is Choose for names without labels. A pattern that matches nothing is an error.
func Select(names, patterns []string) ([]string, error) {
	s, err := Choose(names, patterns, func(string) (map[string]string, bool) { return nil, true })
	if err == nil && len(s.Unmatched) > 0 {
		return nil, ExplainUnmatched(s.Unmatched[0], names)
	}
	return s.Names, err
}

// Choose returns the names that match one of the patterns: first those of the first pattern. A pattern is
// a name such as pg-*, a label such as env=prod, or several of these with + between them, of which all
// have to match. One that begins with ! leaves names out. It is an error if no name is left.
//
// A cluster whose labels are not known is chosen by every label and left out by none, so that its
// mistake is reported.
func Choose(names, patterns []string, labels Labels) (s Selection, err error) {
	if !slices.ContainsFunc(patterns, func(p string) bool { return !IsExclusion(p) }) {
		patterns = append([]string{"*"}, patterns...)
	}
	taken, excluded := map[string]bool{}, map[string]bool{}
	for _, given := range patterns {
		pattern, excludes := strings.CutPrefix(strings.TrimSpace(given), "!")
		found := false
		for _, name := range names {
			matches, isSure, err := matchCluster(pattern, name, labels)
			found = found || matches
			switch {
			case err != nil:
				return s, fmt.Errorf("%q is not a pattern; write a name with *, ? or [a-z], or a label such as env=prod", given)
			case matches && excludes:
				excluded[name] = excluded[name] || isSure
			case matches && !taken[name]:
				s.Names, taken[name] = append(s.Names, name), true
			}
		}
		if !found {
			s.Unmatched = append(s.Unmatched, given)
		}
	}
	s.Names = slices.DeleteFunc(s.Names, func(name string) bool { return excluded[name] })
	switch {
	case len(s.Names) > 0:
		return s, nil
	case len(s.Unmatched) > 0:
		return Selection{}, ExplainUnmatched(s.Unmatched[0], names)
	}
	return Selection{}, fmt.Errorf("%q excludes all clusters", strings.Join(patterns, ","))
}

// IsExclusion reports whether a pattern leaves clusters out.
func IsExclusion(pattern string) bool { return strings.HasPrefix(strings.TrimSpace(pattern), "!") }

// ExplainUnmatched returns the error about a pattern that matches none of the names.
func ExplainUnmatched(pattern string, names []string) error {
	if strings.Contains(pattern, "=") {
		return fmt.Errorf("%q matches none of %s; to label a cluster, set labels in its cluster block", pattern, ListNames(names))
	}
	return fmt.Errorf("%q matches none of %s", pattern, ListNames(names))
}

// matchCluster reports whether a cluster may match a pattern. isSure is false if that depends on unknown labels.
func matchCluster(pattern, name string, labels Labels) (matches, isSure bool, err error) {
	matches, isSure = true, true
	for term := range strings.SplitSeq(pattern, "+") {
		key, wanted, isLabel := strings.Cut(term, "=")
		value, has, known := name, true, true
		if isLabel {
			var all map[string]string
			all, known = labels(name)
			value, has = all[strings.TrimSpace(key)]
		} else {
			wanted = term
		}
		fits, err := path.Match(strings.TrimSpace(wanted), value)
		if err != nil {
			return false, false, err
		}
		matches, isSure = matches && (fits && has || !known), isSure && known
	}
	return matches, isSure, nil
}

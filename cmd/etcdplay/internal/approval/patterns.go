package approval

import "strings"

// accepts reports whether a list of patterns, as ssh has them, accepts a name: one fits, and none
// that begins with an exclamation mark does.
func accepts(patterns []string, name string) bool {
	found := false
	for _, p := range patterns {
		p, negated := strings.CutPrefix(p, "!")
		if overlap(p, name) {
			if negated {
				return false
			}
			found = true
		}
	}
	return found
}

// overlap reports whether some name fits both patterns, in which * is any text and ? any character.
// A name is a pattern that only fits itself.
func overlap(a, b string) bool {
	switch {
	case a == "" && b == "":
		return true
	case strings.HasPrefix(a, "*"):
		return overlap(a[1:], b) || b != "" && overlap(a, b[1:])
	case strings.HasPrefix(b, "*"):
		return overlap(b, a)
	case a == "" || b == "":
		return false
	}
	return (a[0] == b[0] || a[0] == '?' || b[0] == '?') && overlap(a[1:], b[1:])
}

func hasWildcard(name string) bool { return strings.ContainsAny(name, "*?") }

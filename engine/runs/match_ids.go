package runs

import (
	"slices"
	"strings"
)

// shortestEnd is the length of the random part of an ID. Less could be a slip of the hand.
const shortestEnd = 4

// MatchIDs returns those of the IDs that an operator may mean, in their order: the one that is given
// whole, or else all that begin or end with what is given.
func MatchIDs(ids []string, given string) []string {
	if slices.Contains(ids, given) {
		return []string{given}
	}
	return slices.DeleteFunc(slices.Clone(ids), func(id string) bool {
		return !strings.HasPrefix(id, given) && (len(given) < shortestEnd || !strings.HasSuffix(id, given))
	})
}

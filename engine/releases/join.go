package releases

import (
	"fmt"
	"slices"
	"strings"
)

// WhyNotJoin says why a new member with this version could not join members with the others, to follow
// "HOST has"; "" if it could, or if version is empty or none of the others is known.
//
// etcd takes the lowest release of the members for that of the
// cluster. A member of an older release can never join, nor one that is two minor releases newer.
func WhyNotJoin(version string, others []string) string {
	minorOf := func(version string) (minor int, ok bool) {
		n := Numbers(version)
		if n == nil || n[0] != 3 {
			return 0, false
		}
		return n[1], true
	}
	var minors []int
	var known []string
	for _, other := range others {
		if minor, ok := minorOf(other); ok && !slices.Contains(known, other) {
			minors, known = append(minors, minor), append(known, other)
		}
	}
	minor, ok := minorOf(version)
	if version == "" || len(minors) == 0 {
		return ""
	}
	if lowest := slices.Min(minors); !ok || minor < lowest || minor > lowest+1 {
		return fmt.Sprintf("etcd %s, which could not join the other members: they run %s. Install 3.%d there first", version, strings.Join(known, " and "), lowest)
	}
	return ""
}

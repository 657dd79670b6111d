package releases

import (
	"fmt"
	"slices"
	"strings"
)

// WhyNotJoin says why a new member with this version could not join members with the others, to follow
// "HOST has"; "" if it could, or if that is not known.
//
// etcd takes the lowest release of the members for that of the
// cluster. A member of an older release can never join, nor one that is two minor releases newer.
func WhyNotJoin(version string, others []string) string {
	minorOf := func(version string) (minor int, ok bool) {
		_, err := fmt.Sscanf(strings.TrimPrefix(version, "v"), "3.%d", &minor)
		return minor, err == nil
	}
	var minors []int
	var known []string
	for _, other := range others {
		if minor, ok := minorOf(other); ok && !slices.Contains(known, other) {
			minors, known = append(minors, minor), append(known, other)
		}
	}
	minor, ok := minorOf(version)
	if !ok || len(minors) == 0 {
		return ""
	}
	if lowest := slices.Min(minors); minor != lowest && minor != lowest+1 {
		return fmt.Sprintf("etcd %s, which could not join the other members: they run %s. Install 3.%d there first", version, strings.Join(known, " and "), lowest)
	}
	return ""
}

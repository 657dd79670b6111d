package operation

import (
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/hcl"
)

// listVars returns all values of --var for the playbook. A timeout that is given now replaces that of a past run.
func (src *Source) listVars(pb *hcl.Playbook) []string {
	given := slices.Clone(src.Vars)
	if src.Advised {
		given = toShippedVariables(pb, given)
	}
	for _, assignment := range toShippedVariables(pb, src.timeouts) {
		name, value, _ := strings.Cut(assignment, "=")
		isFreeToSet := src.Past == nil && pb.Variable(name) != nil
		if isFreeToSet || pb.IsTimeout(name) {
			given = setValue(given, name, value)
		}
	}
	if src.Past == nil || src.TakesOnlyCluster {
		return given
	}
	kept := lists.Filter(listRecordedVars(src.Past, pb), func(recorded string) bool {
		name := nameOfValue(recorded)
		isReplaced := findValue(given, name) >= 0 && pb.IsTimeout(name)
		return !isReplaced
	})
	return slices.Concat(kept, given)
}

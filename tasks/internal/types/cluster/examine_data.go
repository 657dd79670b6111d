package cluster

import (
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/heavy"
)

// describeComparison returns its result in words.
func describeComparison(h *heavy.Comparison, c world.Cluster) string {
	switch {
	case len(h.Missing) > 0 && h.Method == heavy.OfSnapshots:
		return "the data of " + joinLabels(c, h.Missing, ", ") + " was not compared"
	case len(h.Missing) > 0:
		return "no HashKV from " + joinLabels(c, h.Missing, ", ")
	case h.AllEqual():
		return fmt.Sprintf("%s equal at revision %d", h.Method, h.Revision)
	case h.Method == heavy.OfSnapshots:
		return fmt.Sprintf("snapshots differ at revision %d", h.Revision)
	}
	return fmt.Sprintf("HashKV differs at revision %d", h.Revision)
}

// joinLabels returns the names of the members with these IDs.
func joinLabels(c world.Cluster, ids []string, separator string) string {
	var names []string
	for _, id := range ids {
		if m := c.Member(id); m != nil {
			names = append(names, c.UniqueLabel(*m))
		}
	}
	return strings.Join(names, separator)
}

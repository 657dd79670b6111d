package wording

import (
	"fmt"

	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
)

// neighbourProblem returns nil for a problem of another subject.
func neighbourProblem(f *diagnose.Finding) *Text {
	switch p := f.Problem.(type) {
	case diagnose.SharesHosts:
		return say(fmt.Sprintf("Another cluster is installed on %s: %s. This check does not cover that cluster.", f.About, prose.List(p.Neighbours)), "")
	case diagnose.InventoryNamesNeighbour:
		n := f.Host.Neighbours
		return say(fmt.Sprintf("On %s, %s. The hosts were not checked, and jobs that change this host are refused.", f.About, n.Mistake), n.Cure)
	case diagnose.FirstHostOutside:
		return say(fmt.Sprintf("%s has an etcd, but no member of the cluster that was found from there. The rest of this report is about that cluster, and not about %[1]s.", f.About),
			"If the host is a copy that is to become a separate cluster, restore a snapshot there with an inventory that lists only the new hosts. "+
				"If a member has moved to this host, correct its address in the inventory.")
	}
	return nil
}

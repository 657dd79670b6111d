package drift

import (
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine/jobs"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/releases"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
)

// compareVersion returns one difference at most, and Comparison.OutdatedBy. An inventory with a lower version than the
// cluster is usual after an upgrade, so it never leads to a downgrade.
func (f Facts) compareVersion() (_ []Difference, outdatedBy string) {
	install, running := f.Wanted.Install, f.listVersions()
	if install == nil || install.Version == "" || len(running) == 0 {
		return nil, ""
	}
	wanted, oldest, newest := install.Version, running[0], running[len(running)-1]
	if install.IsAnyPatch {
		wanted, oldest, newest = releases.Minor(wanted), releases.Minor(oldest), releases.Minor(newest)
	}
	d := Difference{Subject: Version, Lines: []string{fmt.Sprintf("The inventory has etcd %s, and the members run %s.", wanted, prose.List(running))}}
	switch way := f.manager().OwnWay(jobs.Upgrade); {
	case releases.Compare(newest, wanted) > 0:
		d.IsNote, d.Advice = true, fmt.Sprintf("The cluster stays as it is. To correct the inventory, write version = %q into its install block.", newest)
		if oldest == newest { // else that version would be the order to finish an upgrade
			outdatedBy = running[0]
		}
	case releases.Compare(oldest, wanted) == 0:
		return nil, ""
	case way != "":
		d.Advice = way
	default:
		d.Job, d.needs = f.newJob("upgrade", "to="+wanted), f.Wanted.Members
		d.History = f.explainJob(jobs.Downgrade, "has downgraded the cluster")
		if minor := releases.Minor(wanted); minor != releases.Minor(oldest) {
			d.Job.Doubts = []runs.Question{{
				Typed: "upgrade to " + minor,
				Text:  "etcd " + minor + " is a new minor version, which is hard to take back. An inventory from before a downgrade would have it too.",
			}}
		}
	}
	return []Difference{d}, outdatedBy
}

// listVersions returns each version that a member runs once, the oldest first.
func (f Facts) listVersions() []string {
	running := lists.Without(lists.Union(lists.Map(f.Report.Cluster.Members, func(m world.Member) string { return m.Version })), "")
	slices.SortFunc(running, releases.Compare)
	return running
}

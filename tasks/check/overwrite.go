package check

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/lineage"
)

// compareHistory compares the WAL on a host with the cluster's, if it is that of a listed member.
func (h *HostFacts) compareHistory(ctx context.Context, l engine.Look, c world.Cluster, r conn.Reader) lineage.Comparison {
	d := h.Evidence.Data
	isListed := d != nil && d.Cluster == c.ID && c.Member(d.Member) != nil
	if !isListed || !lineage.ServesWithout(&c, h.Host) {
		return lineage.Comparison{}
	}
	return lineage.Compare(ctx, l, c, r, h.findDirs())
}

// findDirs returns the directories of the etcd that runs, or else of the next start.
func (h *HostFacts) findDirs() lineage.Dirs {
	if now := h.seen().Now; now.ShowsAll() && !now.InContainer() {
		return lineage.FindDirs(now, h.DataDir)
	}
	return lineage.FindDirs(*h.start, h.DataDir)
}

// hasDivergedWAL reports whether the WAL on a host has committed writes that the cluster lacks. It leaves out a member
// that is ahead of the cluster, which judgeHistory reports and no step starts.
func (j *judge) hasDivergedWAL(h *HostFacts) bool {
	e := h.observation()
	if e.history.Relation != lineage.Diverged {
		return false
	}
	revision, applied := j.findProgress()
	o := h.outline()
	isAhead := e.Data.Whole && o != nil && o.Revision > revision && o.Applied > applied
	return !isAhead
}

// describeStartCost returns the cost of starting or restarting etcd on these hosts.
func (j *judge) describeStartCost(hosts []string) string {
	unproven := lists.Filter(hosts, j.mayBeOverwritten)
	if len(unproven) == 0 {
		return costsNothing
	}
	return "The cluster may lack some writes of " + prose.List(unproven) + ", and the leader may overwrite them. " +
		"Unless the run can rule that out, it first keeps a copy of the data."
}

// mayBeOverwritten reports whether a start may replace data that only the host has.
func (j *judge) mayBeOverwritten(host string) bool {
	h, m := j.observedHost(host), j.memberOn(host)
	serves := m != nil && m.Health == world.Healthy
	isEmpty := h != nil && h.lacksData()
	return j.hasQuorum() && !serves && !isEmpty && h.observation().history.Relation != lineage.Prefix
}

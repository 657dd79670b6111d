package diagnose

import (
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/recovery"
)

// judgeData is for the comparison of the data.
func (j *judge) judgeData() {
	if diverged := j.listDiverged(); len(diverged) > 0 {
		j.judgeDiverged(diverged)
		return
	}
	j.judgeStoredDifference()
	j.judgeLostWrites()
	d := j.Data
	if d == nil {
		return
	}
	for _, id := range d.Different {
		m := j.Cluster.Member(id)
		if m != nil && j.differs(*m) {
			j.offerReplacement(j.add(Critical, "data-differs", j.Label(id), DataDiffers{Damage: d.Damage[id]}), id)
		}
	}
	if j.lacksMajority() {
		j.offerEachSource(j.add(Critical, "data-differs", wholeCluster, NoMajority{}), j.restorePresent())
	}
	missing := lists.Filter(d.Missing, func(id string) bool {
		m := j.Cluster.Member(id)
		return m != nil && m.Health == world.Healthy
	})
	if d.Denied != "" {
		j.add(Note, "data-not-compared", wholeCluster, HashDenied{})
	} else if len(missing) > 0 {
		j.addShared(Note, "data-not-compared", lists.Map(missing, j.Label), HashMissing{})
	}
}

// lacksMajority reports whether the data differs, and nothing shows which members have the right data.
func (j *judge) lacksMajority() bool {
	return j.Data != nil && !j.Data.Equal && len(j.Data.Different) == 0 && len(j.Cluster.Lacking()) == 0
}

// judgeLostWrites is for members that lack writes which another one has. The one with the most data stays,
// even if it is alone.
func (j *judge) judgeLostWrites() {
	b := j.Cluster.Budget()
	for _, m := range j.Cluster.Lacking() {
		f := j.add(Critical, "data-differs", j.LabelOf(m), LacksWrites{Member: m, VotersDown: b.Healthy < b.Voters})
		j.offerSteps(f, j.steps.Select(nil, recovery.MoveLeader))
		j.offerReplacement(f, m.ID)
		if better := j.Cluster.BetterLeader(); better != nil {
			f.Cure = Cure{Kind: MoveLeaderThenReplace, Members: []world.Member{*better}, Hosts: strings.Fields(j.hostOf(*better))}
		}
	}
}

// offerReplacement is for a member that serves on useless data. If the inventory has no host for it, a person removes it.
func (j *judge) offerReplacement(f *Finding, id string) {
	m := findMachine(j.state, *j.memberWith(id))
	steps := j.steps.ForWrongData(m)
	if len(steps.Select(m, recovery.Rebuild)) > 0 {
		f.advise(RebuildForIndispensable)
	}
	j.offerSteps(f, steps)
	if m.Role == recovery.Unlisted {
		f.offer(j.replaceMember(SetsCopyAside, m.Member))
	}
}

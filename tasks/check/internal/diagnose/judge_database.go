package diagnose

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/recovery"
)

// judgeDatabase is for what the leader's own database shows. If the majority may have other data, the comparison decides.
func (j *judge) judgeDatabase() {
	d := j.Database
	m := j.memberWith(d.MemberID)
	switch {
	case d.MemberID == "" || m == nil:
	case j.needsSalvage(*m):
		j.judgeServedDamage(*m)
	case j.skipsWrites(*m) && !j.Host(m.Host).WALLacksWrites:
		f := j.add(Critical, "log-incomplete", j.LabelOf(*m), SkipsWrites{})
		j.offerSteps(f, j.steps.Select(findMachine(j.state, *m), recovery.Rebuild))
	case d.Unread != "" && (j.Data == nil || j.Data.Denied == ""):
		j.add(Note, "data-not-compared", j.LabelOf(*m), DatabaseUnread{})
	}
}

// judgeServedDamage leaves it to a person when the cluster stops. No playbook stops an etcd that another tool runs.
func (j *judge) judgeServedDamage(m world.Member) {
	f := j.add(Critical, "database-damaged", j.LabelOf(m), ServesDamage{}).require(NeedData)
	hosts := lists.Without(lists.Map(j.members, j.hostOf), append(j.listLost(), "")...)
	if len(hosts) == 0 || j.ManagedHost().IsObserved() {
		return
	}
	stop := j.newRemedy(StopsCluster, "stop-member", "hosts="+listHosts(hosts), "allow_downtime=true").leaveToPerson()
	f.show(stop).offer(stop)
}

// needsSalvage reports whether the member serves a damaged database, and no other member is known to have better data.
// That comes before any fault of its WAL, whose remedy would rebuild the cluster from the damaged database.
func (j *judge) needsSalvage(m world.Member) bool {
	return m.ID == j.Database.MemberID && j.servesDamage() && !j.mayBeOutvoted(m) && m.Lacks == 0
}

// mayBeOutvoted reports whether the members' data differs, and this member is not known to be among the majority.
func (j *judge) mayBeOutvoted(m world.Member) bool {
	if j.Data == nil || j.Data.Equal {
		return false
	}
	return len(j.Data.Different) == 0 || slices.Contains(j.Data.Different, m.ID)
}

func (j *judge) servesDamage() bool { return j.Database.Missing.Count > 0 || j.Database.Damage != "" }

// isDamaged reports whether the reading of the leader's database, or a comparison, has found damage in the member's database.
func (j *judge) isDamaged(m world.Member) bool {
	if m.ID == j.Database.MemberID && j.servesDamage() {
		return true
	}
	return j.Data != nil && j.Data.Damage[m.ID] != ""
}

// deferToSalvage takes the remedies out of the other findings while the leader needs a salvage. A new or restarted member
// may get a copy of the damaged database, and a compaction or defragmentation destroys pages that the salvage needs.
func (j *judge) deferToSalvage(f *Finding) {
	_, isTheDamage := f.Problem.(ServesDamage)
	hasCommands := len(f.Remedies) > 0 || len(f.Shown) > 0
	if hasCommands && !isTheDamage && slices.ContainsFunc(j.members, j.needsSalvage) {
		f.await(Cure{Kind: AwaitSalvage})
	}
}

// skipsWrites reports whether the member's raft index is below that of its database, so that it takes new writes for old ones.
func (j *judge) skipsWrites(m world.Member) bool {
	return m.ID == j.Database.MemberID && j.Database.Committed < j.Database.Applied
}

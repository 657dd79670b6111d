package diagnose

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/check/internal/recovery"
)

// MembersDiverged is serving voters with writes that the voter lacks whose data would replace theirs.
type MembersDiverged struct {
	Damaged []string // the labels of the members whose data is not offered, because their database is damaged
}

// listDiverged returns the IDs of the serving voters whose replacement is known to lose writes.
func (j *judge) listDiverged() []string {
	diverged := lists.Filter(j.KeyComparisons, facts.KeyComparison.HasOwnWrites)
	return lists.Map(diverged, func(c facts.KeyComparison) string { return c.Suspect })
}

// judgeDiverged offers one command for each member whose data could be kept, and chooses none.
func (j *judge) judgeDiverged(diverged []string) {
	damaged := lists.Filter(j.members, j.isDamaged)
	f := j.add(Critical, "data-differs", wholeCluster, MembersDiverged{Damaged: lists.Map(damaged, j.LabelOf)}).require(NeedData)
	f.offer(j.keepUnsuspected(diverged[0])...)
	for _, id := range diverged {
		f.offer(j.restoreFrom(*j.memberWith(id))...)
	}
}

// keepUnsuspected gives up the writes of the suspects. It prefers a replacement, during which the cluster serves.
func (j *judge) keepUnsuspected(suspect string) []Remedy {
	kept := *j.memberWith(j.KeysOf(suspect).Kept)
	if j.isDamaged(kept) { // a new member could get a copy of the damaged database
		return j.restoreFromIntact()
	}
	m := *j.memberWith(suspect)
	steps := j.steps.ForWrongData(findMachine(j.state, m))
	mayReplace := slices.ContainsFunc(steps, func(s recovery.Step) bool { return s.Action == recovery.Replace && s.Refusal.ID == "" })
	if !mayReplace || len(j.KeyComparisons) > 1 {
		return j.restoreFrom(kept)
	}
	return []Remedy{j.replaceMember(LosesOwnWrites, m).only(IfOthersHaveRightData)}
}

// restoreFromIntact gives all members the data of a voter that is neither suspected nor damaged, if there is such a voter.
func (j *judge) restoreFromIntact() []Remedy {
	for _, m := range j.Cluster.Complete() {
		if j.KeysOf(m.ID) == nil && !j.isDamaged(m) {
			return j.restoreFrom(m)
		}
	}
	return nil
}

// restoreFrom gives all members the data of one voter. There is no such remedy if the inventory has no host for it,
// or if its database is damaged, because all members would get the damage.
func (j *judge) restoreFrom(m world.Member) []Remedy {
	host := j.hostOf(m)
	if host == "" || j.isDamaged(m) {
		return nil
	}
	return []Remedy{j.restorePresent().withSnapshotOn(host)}
}

// mayHaveOwnWrites reports whether a serving voter has other data, and nothing proves that it only lacks writes.
func (j *judge) mayHaveOwnWrites(m world.Member) bool {
	if c := j.KeysOf(m.ID); c != nil {
		return !c.Relate(j.differs(m)).Covers()
	}
	return m.Lacks > 0 && m.Health == world.Healthy && !m.Learner
}

// choosesBetweenDiverged reports whether a step, for whatever fault, would give up the writes of one side.
func (j *judge) choosesBetweenDiverged(s recovery.Step) bool {
	diverged := j.listDiverged()
	if s.Action.MakesCluster() {
		return len(diverged) > 0
	}
	return s.Action == recovery.Replace && slices.Contains(diverged, s.On[0].Member.ID)
}

package diagnose

import (
	"cmp"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
)

// judgeSuccession reports whether the hosts record a restore or an undo that has outdated the inventory's ID. The finding
// has no remedy, because each would replace the cluster that a colleague has put in place.
func (j *judge) judgeSuccession() bool {
	id := cmp.Or(j.findMostHeldID(), j.Cluster.ID)
	answers := id == j.Cluster.ID
	isHalfDone := j.anyHost(func(h *facts.Host) bool {
		hasID := h.Data != nil && h.Data.Cluster == id
		return hasID && h.HeldBy != ""
	})
	isOnAllHosts := len(j.hostsByCluster()) == 1 && !isHalfDone
	if j.PinnedID() == "" || (!answers && !isOnAllHosts) {
		return false
	}
	recorded := lists.FlatMap(j.Hosts, func(h *facts.Host) []provenance.Succession { return h.Successions })
	last, _ := provenance.ExplainID(recorded, j.PinnedID(), id)
	if last == nil {
		return false
	}
	isUnfinished := j.anyHost(func(h *facts.Host) bool { return h.HeldBy == last.Run })
	if isUnfinished && j.findMostHeldID() == "" {
		return false
	}
	p := OutdatedID{RunID: last.Run, NewID: id, IsUndo: last.IsUndo, CanUpdate: answers}
	j.add(Critical, "wrong-cluster", wholeCluster, p).require(NeedSettings)
	return true
}

// JudgeSettings is Judge for the code settings-differ alone. It needs only the hosts of the members.
func JudgeSettings(f facts.Facts) *Diagnosis {
	j := &judge{Facts: f}
	j.judgeSettings(nil)
	return &j.Diagnosis
}

// judgeSettings is for members whose settings differ from the inventory's. Either side may be the newer one.
func (j *judge) judgeSettings(nonMembers []string) {
	differing := j.hostsThat(func(h *facts.Host) bool { return len(h.Unapplied) > 0 })
	differing = lists.Without(differing, nonMembers...)
	if len(differing) > 0 {
		j.add(Note, "settings-differ", prose.List(differing), SettingsDiffer{differing})
	}
}

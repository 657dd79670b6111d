package diagnose

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// RestoreLeft is a cluster that is down in the middle of a restore, or of the way back from a restore.
type RestoreLeft struct {
	RunID    string   // of the restore
	Restored []string // the hosts that have its data
	CanUndo  bool
}

// findLeftRestore returns the restore whose data a left run has begun to swap, and that left run. It returns "" once a
// restored member is unmasked: the restored cluster is then complete, may have served, and only has to be started.
func (j *judge) findLeftRestore() (restore string, left *facts.LeftRun) {
	for _, h := range j.Hosts {
		run := j.FindLeftRun(h.HeldBy)
		if run == nil {
			continue
		}
		isBetweenRenames := h.LacksData() && slices.Contains(h.RestorePoints, run.ID)
		isHalfUndone := j.intentOf(run).UndoesRestore && len(j.hostsByCluster()) > 1
		switch {
		case h.RestoredBy == run.ID, isBetweenRenames:
			restore, left = run.ID, run
		case isHalfUndone && h.RestoredBy > restore: // the old data may be from an earlier restore; IDs begin with the time
			restore, left = h.RestoredBy, run
		}
	}
	if j.anyHost(func(h *facts.Host) bool { return h.RestoredBy == restore && h.HeldBy == "" }) {
		return "", nil
	}
	return restore, left
}

// judgeLeftRestore reports whether it has explained an outage. It goes back if the old cluster was serving: undo-restore
// proves that no client has written, or else asks. Otherwise the restored data is the source of a new restore.
func (j *judge) judgeLeftRestore() bool {
	restore, left := j.findLeftRestore()
	if restore == "" || j.HasQuorum() {
		return false
	}
	p := RestoreLeft{
		RunID:    restore,
		Restored: j.hostsThat(func(h *facts.Host) bool { return h.RestoredBy == restore }),
		CanUndo:  j.anyHost(func(h *facts.Host) bool { return slices.Contains(h.RestorePoints, restore) }),
	}
	f := j.add(Critical, "unreachable", wholeCluster, p)
	if p.CanUndo {
		f.offer(j.newRemedy(UndoesRestore, "undo-restore", "run="+restore))
	}
	if len(p.Restored) > 0 {
		h := j.Host(p.Restored[0])
		finish := j.newRecovery(FinishesRestore, "restore-v3",
			"snapshot="+rawformat.DefaultDirs(h.DataDir).Database(), "snapshot_on="+h.Name, "snapshot_from_data_dir=true")
		if len(left.NewMembers) > 0 {
			finish.Vars = append(finish.Vars, "hosts="+listHosts(left.NewMembers))
		}
		finish.Manual = p.CanUndo
		f.offer(finish)
	}
	unread := j.hostsThat(func(h *facts.Host) bool { return !h.WasRead() })
	for i := range f.Remedies {
		r := &f.Remedies[i]
		r.takeOver(left)
		if len(unread) > 0 {
			r.Vars = append(r.Vars, "lost="+listHosts(unread))
			r.Manual, r.Condition, r.Lost = true, IfHostsAreLost, unread
			f.advise(PowerOnHosts, unread...).require(NeedHost, unread...)
		}
	}
	return true
}

// findLeftForce returns the left run that was forcing a new cluster; nil if there is none.
func (j *judge) findLeftForce() *facts.LeftRun {
	return lists.Find(j.LeftRuns, func(r facts.LeftRun) bool {
		isOver := r.IsTakenOver && !j.anyHost(func(h *facts.Host) bool { return h.HeldBy == r.ID })
		return j.intentOf(&r).Forces && !isOver
	})
}

// mayOutliveForce reports whether a left run has masked the host, and may have forced a new cluster on a survivor that
// does not show it now. The masked members could then form a second cluster.
func (j *judge) mayOutliveForce(h *facts.Host) bool {
	run := j.findLeftForce()
	if run == nil || run.ID != h.HeldBy || j.Cluster.Known {
		return false
	}
	unmasked := lists.Filter(j.Hosts, func(o *facts.Host) bool { return o.WasRead() && o.HeldBy == "" })
	if len(unmasked) != 1 { // with several, the run has not masked all others yet, or has already added one again
		return len(unmasked) == 0
	}
	survivor := unmasked[0]
	waitsForOthers := survivor.Runs() && survivor.ForcesNew == "" && survivor.Outline() != nil && len(survivor.Outline().Members) > 1
	return !waitsForOthers
}

// offerEndOfForce removes the drop-in of a left run, and then starts its survivor alone. The next check then sees whether the
// survivor is a cluster of its own.
func (j *judge) offerEndOfForce(f *Finding) {
	run := j.findLeftForce()
	if run == nil {
		return
	}
	_, isOutage := f.Problem.(Outage)
	switch {
	case f.Code == "force-new-cluster" && f.Host.HasForceDropIn:
		f.Remedies = []Remedy{j.settleFiles(EndsForce, f.Host, run, "unforce")}
	case isOutage && j.anyHost(j.mayOutliveForce):
		stopped := j.hostsThat(func(h *facts.Host) bool { return h.IsIdle() && h.HeldBy == "" && h.ForcesNew == "" })
		if len(stopped) == 0 {
			return
		}
		f.Remedies = []Remedy{j.startMembers(stopped[0])}
	default:
		return
	}
	f.advise(StartSurvivorAlone).require("")
}

package next

import (
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/world"
)

// A rescue undoes one phase, which then begins again. A restore cannot be undone like that: it spans several
// phases, and once the old cluster takes writes again, the operator's consent no longer covers what would be
// lost. So a rescue may call one playbook as the way back. That playbook runs if its phase or any later phase
// fails or is aborted, after the ordinary rescue. It does not run if its phase was skipped.
//
// The called playbook decides whether to go back. The run journal records how far it has come, before each step:
//
//   - While it only reads, it may refuse or find nothing to do. A resume then goes forward.
//   - If its first phase with changes has a rescue, it may still refuse there. Once that rescue is complete,
//     a resume goes forward too. If somebody starts the old cluster during that phase, the way back begins again.
//   - From any other phase with changes on, both resume and abort finish the way back.
//   - When it is done, the run can only be closed.

// BeforePhase decides whether the walk goes forward into a phase. live is the cluster as it was surveyed.
//
//   - Continue: Phase follows.
//   - FinishWayBack: an earlier process has begun the way back, which is continued whatever its condition says.
//   - ForgetWayBack: the way back counts as not begun. Then the walk asks again.
//   - Close: an abort ends here.
//   - Refuse: the run cannot be resumed.
func (w Walk) BeforePhase(ph *engine.Phase, live *world.Cluster) Decision {
	t, first := evaluate.FindWayBack(w.Program)
	if t == nil || w.Program.Phases[first] != ph {
		return Decision{Action: Continue, Reason: "the phase has no way back"}
	}
	back, id := w.State.WayBack, w.State.Head.ID
	servesOldCluster := w.State.ServesOldCluster(live)
	switch {
	case back.State == history.WayBackBegun && servesOldCluster:
		return Decision{Action: ForgetWayBack, Reason: "its checks know nothing of what the old cluster has done since"}
	case back.State == history.WayBackDone && w.Closes():
		return Decision{Action: Close, Reason: "the run was rolled back"}
	case back.State == history.WayBackDone:
		return Decision{Action: Refuse, Reason: fmt.Sprintf(
			"run %s has failed and was rolled back, so it cannot be resumed", id)}
	case back.IsUnfinished() && back.Task == w.addressOf(t):
		return Decision{Action: FinishWayBack, Reason: "the way back has made changes"}
	case servesOldCluster && !w.Aborts: // somebody else has gone back
		return Decision{Action: Refuse, Reason: fmt.Sprintf(
			"the old cluster %s serves again, so this run cannot be resumed", w.State.Began)}
	}
	return Decision{Action: Continue, Reason: "the way back has left no change"}
}

// AfterPhase decides whether the way back is tried after a phase has stopped, and after any cleanup of that phase,
// even a failed one.
//
//   - GoBack: it is tried. Unlike a rescue, it is tried after an unknown effect, because it reads the hosts and does
//     not rely on the results of tasks.
//   - Stop: the walk ends.
//
// A way back that has failed without leaving a change is recorded as unused, so the next abort tries it again.
func (w Walk) AfterPhase(ph *engine.Phase, cause Cause) Decision {
	_, first := evaluate.FindWayBack(w.Program)
	switch {
	case !w.IsCoveredByWayBack() || slices.Index(w.Program.Phases, ph) < first:
		return Decision{Action: Stop, Reason: "the run has not begun a phase with a way back"}
	case w.InWayBack || evaluate.IsHook(w.Prefix):
		return Decision{Action: Stop, Reason: "a way back and a hook have no way back"}
	case w.State.WayBack.State != history.WayBackUnused:
		return Decision{Action: Stop, Reason: "a called playbook has taken its own way back"}
	case cause == Interrupted:
		return Decision{Action: Stop, Reason: "the operator can still choose between resume and abort"}
	case cause == Mismatch, cause == Halted:
		return Decision{Action: Stop, Reason: string(cause)}
	}
	return Decision{Action: GoBack, Reason: string(cause)}
}

// IsCoveredByWayBack reports whether the program has a way back, and the run has begun its phase.
func (w Walk) IsCoveredByWayBack() bool {
	t, first := evaluate.FindWayBack(w.Program)
	return t != nil && w.State.HasEntered(history.PhaseKey(w.Prefix, first))
}

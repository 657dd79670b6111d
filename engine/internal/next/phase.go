package next

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/history"
)

// Phase decides how the walk enters a phase.
//
//   - FinishRescue: the phase has failed, and its rescue and always tasks have not all ended well. Those that have not
//     are run first, with the results that the phase's tasks had. If one fails, the others still run. AfterRescue follows.
//   - Withdraw: the last attempt of the phase is forgotten, so that the unfinished rescue of the attempt before it is
//     due again. Then the walk asks again.
//   - Replay: the phase is done, and its tasks only yield their results.
//   - Continue: the phase was begun. Task and Round decide the rest.
//   - Skip: an earlier process has found the phase's condition false.
//   - Close: an abort ends here, and has no cleanup to run in this phase.
//   - Begin: the phase begins, if its condition holds.
func (w Walk) Phase(ph *engine.Phase) Decision {
	state := w.stateOf(ph)
	switch {
	case w.State.HasUnfinishedRescue(ph, w.Prefix, w.Key(ph)):
		return Decision{Action: FinishRescue, Reason: "what the rescue should have undone would be in the way"}
	case w.Closes() && w.hidesUnfinishedRescue(ph):
		return Decision{Action: Withdraw, Reason: "the last attempt has tried no change"}
	case state == history.PhaseOK:
		return Decision{Action: Replay, Reason: "the phase is done"}
	case state == history.PhaseBegun:
		return Decision{Action: Continue, Reason: "the phase was begun"}
	case state == history.PhaseSkipped && ph.When != nil:
		return Decision{Action: Skip, Reason: "its condition was false"}
	case w.Closes():
		return Decision{Action: Close, Reason: "the phase was not begun, or was rescued"}
	}
	return Decision{Action: Begin, Reason: "the phase was not begun, or was rescued"}
}

// AfterRescue decides what follows FinishRescue, also if a task of the rescue has failed again.
//
//   - Close: an abort ends here. AfterPhase follows.
//   - BeginAgain: the phase begins with its first task, which may be the only cure. Its condition has held before.
func (w Walk) AfterRescue() Decision {
	if w.Closes() {
		return Decision{Action: Close, Reason: "an abort begins no phase"}
	}
	return Decision{Action: BeginAgain, Reason: "the results of a rescued phase describe nothing any more"}
}

// AfterTasks decides what follows the last task of a phase.
//
//   - Close: an abort treats a phase that is not recorded as done like one that has stopped. AfterStop follows.
//   - Continue: the always tasks that are not done run, and the phase is done.
func (w Walk) AfterTasks(ph *engine.Phase) Decision {
	if w.Closes() && w.stateOf(ph) != history.PhaseOK {
		return Decision{Action: Close, Reason: "an abort finishes no phase"}
	}
	return Decision{Action: Continue, Reason: "all tasks are done"}
}

// hidesUnfinishedRescue reports whether the present attempt of the phase has tried no change, and the rescue before it
// is unfinished. A rescue with the results of this attempt would find nothing to undo.
func (w Walk) hidesUnfinishedRescue(ph *engine.Phase) bool {
	hasTriedChange := func(t *engine.Task) bool { return w.State.HasTriedChange(w.addressOf(t)) }
	return w.State.FollowsUnfinishedRescue(ph, w.Prefix, w.Key(ph)) && !slices.ContainsFunc(ph.Tasks, hasTriedChange)
}

package next

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// Cause is why a walk has stopped.
type Cause string

const (
	// Failed is a task that has failed or was refused, with a known effect.
	Failed Cause = "a task has failed"
	// Aborted is an abort that has come to where the run had stopped.
	Aborted Cause = "the run is aborted"
	// AbortedAtOpenChange is Aborted where it cannot be seen whether the last change took effect.
	AbortedAtOpenChange Cause = "the run is aborted at a change whose effect is not known"
	// EffectUnknown is a task that has failed, and may have taken effect.
	EffectUnknown Cause = "the effect of a change is not known"
	// Interrupted is the first Ctrl-C, or the answer no.
	Interrupted Cause = "the operator has stopped the run"
	// Mismatch is a playbook, a cluster or a result that no longer fits the run journal. No change has failed.
	Mismatch Cause = "the run journal does not fit"
	// Halted is the second Ctrl-C, a run journal that cannot be written, or a lost run lock. Nothing more may be changed.
	Halted Cause = "the process has to end"
)

// JudgeOpenChanges corrects the cause with which an abort leaves the tasks of a phase, before AfterStop. A command that
// was killed and has ended is like one that has failed. A command that may still be running has an unknown effect.
func (w Walk) JudgeOpenChanges(ph *engine.Phase, cause Cause) Cause {
	if !w.Closes() {
		return cause
	}
	running := lists.Filter(ph.Tasks, func(t *engine.Task) bool { return w.State.MayBeRunning(w.addressOf(t)) })
	isCommandRunning := slices.ContainsFunc(running, func(t *engine.Task) bool { return t.Type.Opaque })
	switch {
	case cause == AbortedAtOpenChange && len(running) == 0:
		return Aborted
	case cause == Aborted && isCommandRunning:
		return AbortedAtOpenChange
	case cause == Failed && isCommandRunning: // for example, its host does not answer
		return EffectUnknown
	case cause == Interrupted && isCommandRunning:
		return Halted
	}
	return cause
}

// AfterStop decides whether rescue and always run, after the tasks of a phase have stopped. checked has the addresses of
// the open changes that this process has tried to settle.
//
//   - CleanUp: they run, apart from the way back. If one fails, the others still run, and Phase finds the rescue
//     unfinished. The phase's own tasks then count as not run.
//   - Stop: there is no cleanup to run.
//   - LeaveCleanup: they could do harm now. They stay due for the next process; an abort names them as skipped.
//   - Postpone: a resume has stopped before an open change. An abort does not postpone, since it is the last chance.
//   - Withdraw: see Phase.
func (w Walk) AfterStop(ph *engine.Phase, cause Cause, checked []string) Decision {
	onlyReads := len(ph.Always) == 0 && !slices.ContainsFunc(ph.Rescue, evaluate.TaskMayChange)
	switch {
	case w.stateOf(ph) == history.PhaseOK:
		return Decision{Action: Stop, Reason: "later phases rely on what the phase has done"}
	case len(ph.Rescue)+len(ph.Always) == 0:
		return Decision{Action: Stop, Reason: "the phase has no cleanup"}
	case cause == Interrupted && onlyReads:
		return Decision{Action: Stop, Reason: "the rescue takes nothing back, and a resume would repeat the phase's changes"}
	case cause != Failed && cause != Aborted && cause != Interrupted:
		return Decision{Action: LeaveCleanup, Reason: w.explainLeftCleanup()}
	}
	if cause == Interrupted { // a check may have been cut short
		checked = nil
	}
	unchecked := lists.Without(w.listRunning(ph), checked...)
	switch {
	case !w.Closes() && len(unchecked) > 0:
		return Decision{Action: Postpone, Title: "Cleanup postponed", Reason: fmt.Sprintf(
			"The cleanup of phase %q was not run, because it is not yet known whether %s took effect. The next resume or abort checks that first.",
			ph.Name, strings.Join(unchecked, ", "))}
	case w.hidesUnfinishedRescue(ph):
		return Decision{Action: Withdraw, Reason: "the attempt has tried no change"}
	}
	return Decision{Action: CleanUp, Reason: string(cause)}
}

// listRunning returns the changes that earlier processes have left open in the phase, or in a playbook that it calls.
func (w Walk) listRunning(ph *engine.Phase) []string {
	tasks := lists.Map(ph.Tasks, w.addressOf)
	return lists.Filter(w.State.ListLeftOpen(), func(address string) bool {
		return evaluate.BelongsTo(address, tasks) && w.State.MayBeRunning(address)
	})
}

// explainLeftCleanup returns a sentence that follows the names of the skipped tasks.
func (w Walk) explainLeftCleanup() string {
	if open := slices.Sorted(maps.Keys(w.State.Open)); len(open) > 0 {
		return "It is not known whether " + strings.Join(open, ", ") + " has ended or taken effect."
	}
	return "Their phase could not be finished."
}

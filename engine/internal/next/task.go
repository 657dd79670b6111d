package next

import (
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
)

// Task decides on a task of a phase, before its list is evaluated. It is not asked for the tasks of rescue and always.
//
//   - Run: Round decides on each round.
//   - Skip: an abort passes a loop that had no rounds, whose list may have elements by now.
//   - Close: an abort stops here. AfterStop follows.
func (w Walk) Task(t *engine.Task) Decision {
	address := w.addressOf(t)
	switch {
	case w.Closes() && w.State.HadNoRounds(address):
		return Decision{Action: Skip, Reason: "the loop had no rounds"}
	case w.Closes() && !w.State.HasBegun(address):
		return Decision{Action: Close, Reason: "an abort begins no task"}
	}
	return Decision{Action: Run, Reason: "it is the task's turn"}
}

// Round decides on one round of a task.
//
//   - Restore: the round is done, and its results come from the run journal.
//   - ReadAgain: the round is a reading that is done, and its results may be out of date.
//   - Provide: the round is done, and a later task needs its temporary file. Then its results are restored.
//   - Settle: an earlier process has begun the change, so the live system has to show whether it took effect. If it
//     did not, the round is run. In the tasks of a phase, an abort stops there instead.
//   - Close: an abort stops here. AfterStop follows.
//   - Run: the round is run. For a called playbook, the walk enters it.
func (w Walk) Round(t *engine.Task, address string, place engine.Place) Decision {
	done, isDone := w.State.Done[address]
	_, isLeftOpen := w.State.LeftOpen(address)
	switch {
	case isDone && done.Status == outcome.OK && w.isOutdated(t) && w.State.IsStillNeeded(w.Program, w.Prefix, t):
		return Decision{Action: ReadAgain, Reason: "a later task needs the present state"}
	case isDone && w.needsTemporary(t, address):
		return Decision{Action: Provide, Reason: "the file has ended with its command"}
	case isDone:
		return Decision{Action: Restore, Reason: "the round is done"}
	case isLeftOpen:
		return Decision{Action: Settle, Reason: "the end of the change is not recorded"}
	case w.Closes() && place == engine.InPhase && !w.State.HasBegun(address):
		return Decision{Action: Close, Reason: "an abort begins no round"}
	}
	return Decision{Action: Run, Reason: "the round is not done"}
}

// isOutdated reports whether a finished reading has to be repeated if a later task needs it.
func (w Walk) isOutdated(t *engine.Task) bool {
	if !t.Type.Volatile || t.Type.Effect != engine.Read || w.isHeadingBack() {
		return false
	}
	wayBack, _ := evaluate.FindWayBack(w.Program)
	if wayBack != nil || w.State.Replaced { // a restore has to see what has become of the old cluster
		return true
	}
	// No member could answer until a later task starts it. The run goes on with what it would have known without the
	// interruption, and the safety rules read the cluster themselves.
	asksStoppedCluster := t.Type.Where == engine.Controller && w.State.LeftOnlyVoterDown()
	return !asksStoppedCluster
}

func (w Walk) needsTemporary(t *engine.Task, address string) bool {
	rest := history.Rest{Past: w.State, Program: w.Program, Prefix: w.Prefix}
	return !w.isHeadingBack() && rest.NeedsTemporary(t, address, w.Closes())
}

// isHeadingBack reports whether this process goes to the program's way back. The readings before it are not repeated
// then: if a host does not answer, the way back has to say how to go on.
func (w Walk) isHeadingBack() bool {
	return w.IsCoveredByWayBack() && (w.Aborts || w.State.WayBack.State == history.WayBackCommitted)
}

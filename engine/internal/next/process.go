package next

import (
	"fmt"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
)

// Others is what has happened to a run outside its run journal.
type Others struct {
	TakenOverBy *history.Takeover // nil if no run has taken it over
	// RepeatedBy is the ID of a later run that has done the same job; "" if there is none. After an interruption,
	// people often type the same command again, and close the first run later.
	RepeatedBy string
}

// Start decides how a resume or an abort begins.
//
//   - Continue: it walks through the playbook.
//   - OnlyHooks: the run has ended, and only the after tasks of its hooks are left.
//   - OnlyClose: the abort runs no cleanup and no way back, because they would undo the work of another run.
//   - Refuse: the run cannot be resumed.
func Start(s *history.State, aborts bool, others Others) Decision {
	id := s.Head.ID
	switch {
	case s.End != nil:
		return Decision{Action: OnlyHooks, Reason: "the run has ended"}
	case others.TakenOverBy != nil && !aborts:
		return Decision{Action: Refuse, Reason: fmt.Sprintf(
			"run %s %s, so it cannot be resumed. Close it with %s, which undoes nothing and runs the open after tasks of its hooks",
			id, others.TakenOverBy, advice.Inline("abort", id))}
	case others.TakenOverBy != nil:
		return Decision{Action: OnlyClose, Title: "This run was taken over", Reason: "This run " + others.TakenOverBy.String() +
			". So the abort undoes nothing: it only runs the open after tasks of hooks, and closes this run. " +
			"If you have added rescue or always tasks of your own, check whether you need to do their work manually."}
	case others.RepeatedBy != "" && aborts:
		return Decision{Action: OnlyClose, Title: "A later run has done this job", Reason: "Run " + others.RepeatedBy +
			" has since completed the same playbook. So the abort undoes nothing, and only closes this run."}
	}
	return Decision{Action: Continue, Reason: "the run is open"}
}

// EndAbort decides whether an abort closes the run, after its walk has stopped for a cause. A cleanup task that has
// failed is no such cause: the walk goes on, and the abort names the task. A way back that has failed is one.
//
//   - Close: the walk has come to where the run had stopped.
//   - Stop: the abort itself was stopped, and the run stays open.
//   - StayOpen: the abort has failed. The cause may be temporary, and a closed run can be neither cleaned up nor resumed.
//   - GiveUp: the abort has failed again, so it closes the run without the rest of its cleanup.
func EndAbort(s *history.State, cause Cause) Decision {
	again := "A second " + advice.Inline("abort", s.Head.ID)
	switch {
	case cause == Aborted, cause == AbortedAtOpenChange:
		return Decision{Action: Close, Reason: "nothing more can be cleaned up"}
	case cause == Interrupted, cause == Halted:
		return Decision{Action: Stop, Reason: "the abort was stopped"}
	case followsFailedAbort(s):
		return Decision{Action: GiveUp, Reason: "the abort has failed again"}
	case s.HasWayBackFailed():
		return Decision{Action: StayOpen, Title: "The run stays open", Reason: "The rollback has failed, so the run was not closed. " +
			again + " tries the rollback again, and closes the run even if that fails."}
	}
	return Decision{Action: StayOpen, Title: "The run stays open", Reason: "The abort has failed, so the run was not closed. " +
		"Fix the cause if you can. " + again + " tries again, and closes the run even if it has to skip the cleanup."}
}

// followsFailedAbort reports whether the process before this one was an abort that ended with an error of its own.
func followsFailedAbort(s *history.State) bool {
	operation, stop := s.PreviousProcess()
	if operation != "abort" || stop == nil {
		return false
	}
	return stop.Exit != outcome.ExitInterrupted && stop.Exit != outcome.ExitLocked
}

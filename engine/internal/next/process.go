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
	// NotedEnd is how the run has ended for good according to the notes on the hosts, such as "ok"; "" if they know of no end.
	NotedEnd string
}

// Start decides how a resume or an abort begins.
//
//   - Continue: it walks through the playbook.
//   - AskFirst: it walks, but the operator has to confirm any change, because the run journal may have lost its end.
//     A process that is killed between its note and its last line leaves the same state, and has no change left.
//   - OnlyHooks: the run has ended, and only the after tasks of its hooks are left.
//   - OnlyClose: the abort runs no cleanup and no way back, because they would undo the work of another run,
//     or work that the run journal lacks.
//   - Refuse: the run cannot be resumed.
func Start(s *history.State, aborts bool, others Others) Decision {
	id := s.Head.ID
	hasEndedUnrecorded := others.NotedEnd != "" && s.WayBack.State != history.WayBackDone
	doubt := fmt.Sprintf("According to the hosts, this run has ended as %q. Its run journal has no end, so it may have lost records.", others.NotedEnd)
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
	case hasEndedUnrecorded && aborts:
		return Decision{Action: OnlyClose, Title: "The run has already ended", Reason: doubt + " So the abort undoes nothing, and only closes this run."}
	case hasEndedUnrecorded:
		return Decision{Action: AskFirst, Title: "The run has already ended", Reason: doubt + " A change that seems to be left may have been made. " +
			advice.Inline("abort", id) + " closes the run without any rescue or rollback."}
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

// Package next decides what a run does next. Each decision is a pure function of the run journal's state, the playbook
// and the operation. Package planner shows the Decision, and package runs carries it out, so a plan and its run cannot
// disagree. This package must not reach a host, write a line, or know an error of package runs.
//
// A resume or an abort walks through the playbook from its beginning, like a new run, and asks in this order:
//
//	Start                once: is there a walk at all?
//	Walk.BeforePhase     for each phase: does the way back come first?
//	Walk.Phase           is it skipped, begun or continued, or does its rescue come first? See also Walk.AfterRescue.
//	Walk.Begin           if it begins again: may it? What has it achieved, and what runs again?
//	Walk.Task            for each task of the phase: does an abort stop here?
//	Walk.Round           for each round, also of a cleanup: is it restored, settled or run?
//	Walk.KeepChoices     which results keep the value with which a change has begun? See also Walk.Conditions.
//	Walk.Arguments       does a change that was sent still fit the files?
//	Walk.Removal         may the round remove this member?
//	Walk.AfterTasks      does an abort stop here?
//	Walk.AfterStop       if the tasks have stopped: do rescue and always run? Walk.JudgeOpenChanges comes first.
//	Walk.AfterPhase      if the phase has stopped: does the way back follow?
//	EndAbort             once: is the run closed?
//	Advise               if the process has stopped, and the run is open: does a resume or an abort follow?
//
// Close, from a method of Walk, stops the walk with the Cause Aborted. So does a way back that an abort has finished.
// AfterPhase follows every stop within Phase, AfterRescue or the phase's tasks, so an abort also rolls back a phase that was rescued.
//
// A called playbook has a walk of its own. If that stops, the tasks of the caller's phase stop for the same Cause.
package next

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
)

// Action is what comes next. The comment of each decision says which actions it returns, and what they mean there.
type Action string

const (
	Continue Action = "continue"
	Stop     Action = "stop"
	Refuse   Action = "refuse"
	Close    Action = "close"

	AskFirst  Action = "ask before the first change"
	OnlyHooks Action = "only run hooks"
	OnlyClose Action = "only close"
	StayOpen  Action = "stay open"
	GiveUp    Action = "give up"

	Skip         Action = "skip"
	Begin        Action = "begin"
	BeginAgain   Action = "begin again"
	Replay       Action = "replay"
	FinishRescue Action = "finish the rescue"
	Withdraw     Action = "withdraw the attempt"

	Restore   Action = "restore"
	ReadAgain Action = "read again"
	Provide   Action = "provide its file again"
	Settle    Action = "settle"
	Run       Action = "run"

	CleanUp      Action = "clean up"
	LeaveCleanup Action = "leave the cleanup"
	Postpone     Action = "postpone the cleanup"

	GoBack        Action = "go back"
	FinishWayBack Action = "finish the way back"
	ForgetWayBack Action = "forget the way back"
)

// Decision is an action with its reason.
type Decision struct {
	Action Action
	Reason string
	// Title is set if the operator has to be warned of the decision. Reason then consists of full sentences.
	Title string
}

// Warning returns the warning of a decision that has a Title.
func (d Decision) Warning() engine.Diagnostic {
	warning := engine.Diagnostic{Severity: engine.Warning, Summary: d.Title, Detail: d.Reason}
	if d.Action == OnlyClose {
		warning.Code = outcome.CodeRemains
	}
	return warning
}

// Err returns the error of a refusal, and nil for any other decision.
func (d Decision) Err() error {
	if d.Action != Refuse {
		return nil
	}
	return engine.Tag(outcome.Errorf(outcome.ErrDrift, "%s", d.Reason), engine.ErrNeedsAbort)
}

// Walk is the way of one process through one program: the playbook itself, one that it calls, or a hook.
type Walk struct {
	State   *history.State
	Program *engine.Program
	Prefix  string // of the program's addresses
	Aborts  bool   // the process is an abort
	// InWayBack says that the program is a way back, or is called by one.
	InWayBack bool
	Caller    Caller
	Edits     Edits
}

// Caller is what a called program inherits from its call. It is zero for the playbook itself.
type Caller struct {
	RollsBack bool     // a cleanup task has called the program, or one of its callers
	sources   []string // the addresses of the tasks whose results may reach the variables of the program
}

// Call returns the Caller of the program that t calls.
func (w Walk) Call(t *engine.Task, place engine.Place) Caller {
	return Caller{RollsBack: w.Caller.RollsBack || place != engine.InPhase, sources: w.listSources(t)}
}

// Closes reports whether the walk ends where the run had stopped. A hook and a way back run to their end, also in an abort.
func (w Walk) Closes() bool { return w.Aborts && !w.InWayBack && !evaluate.IsHook(w.Prefix) }

// Key names a phase of the program in the run journal.
func (w Walk) Key(ph *engine.Phase) string {
	return history.PhaseKey(w.Prefix, slices.Index(w.Program.Phases, ph))
}

func (w Walk) stateOf(ph *engine.Phase) history.PhaseState { return w.State.Phases[w.Key(ph)].State }

func (w Walk) addressOf(t *engine.Task) string { return w.Prefix + "task." + t.Name }

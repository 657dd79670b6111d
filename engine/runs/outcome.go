package runs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/event"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/lease"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// Outcome is how a run ended.
type Outcome struct {
	RunID   string
	Status  Status
	Outputs map[string]cty.Value // after an abort, only those that identify a cluster which the run has put in place
	Exposed time.Duration
	Failure *Failure // nil exactly if Status is OK
	Err     error    // nil exactly if Status is OK
	// LeftHooks have not finished their after tasks. A run that is OK may have left a member stopped.
	LeftHooks []LeftHook
	// Voters are the hosts of the voters after an abort, if the run has added one that the inventory does not list.
	Voters []string

	sent bool // an effect was begun
}

// ExitCode is the exit code of the program for this outcome.
func (o Outcome) ExitCode() int {
	code := ExitCode(o.Err)
	if code == ExitUnreachable && o.sent {
		return ExitFailed // a host became unreachable during the run, which is a failed task like any other
	}
	return code
}

// taskError is the error of a task.
type taskError struct {
	task    *engine.Task // nil if only its address is known
	address string
	host    string
	err     error
	ds      engine.Diagnostics

	wasStarted bool // its expressions were evaluated, and its time began to run
}

func (e *taskError) Error() string {
	return fmt.Sprintf("%s%s: %v", e.address, prose.OnHost(e.host), e.err)
}

func (e *taskError) Unwrap() error { return e.err }

// cause returns why the task failed, in one line.
func (e *taskError) cause() string { return outcome.CauseOf(e.err) }

// lostLease reports whether another engine works on the cluster or on a host now, as err
// or the lease itself shows. Then nothing more may be changed, also not by rescue.
func (r *runner) lostLease(ctx context.Context, err error) bool {
	return ExitCode(err) == ExitLocked || ExitCode(r.env.Lease.Check(ctx)) == ExitLocked
}

// preferLostLease returns the loss of the lease instead of err, if it is lost: requests
// then fail with errors that do not say so.
func (r *runner) preferLostLease(err error) error {
	lost := lease.Lost(r.env.Lease)
	if err == nil || lost == nil || ExitCode(err) == ExitLocked || errors.Is(err, ErrState) {
		return err
	}
	if te, ok := errors.AsType[*taskError](err); ok {
		return &taskError{task: te.task, address: te.address, host: te.host, err: lost}
	}
	return lost
}

// newFailure returns why the run stopped, and how to continue it.
func (r *runner) newFailure(err error) *Failure {
	f := &Failure{Cause: prose.OneLine(err.Error()), Undone: r.state.ListUndone(), IsDown: r.isDown}
	f.Owing = r.withoutMoot(r.state.ListFailedCleanup())
	f.NotRetried = lists.Filter(f.Owing, func(task string) bool {
		return r.state.HasLeftCall(task) || r.state.WayBack.State == history.WayBackDone
	})
	f.Earlier, f.Discarded = r.state.ListEarlierChanges(), r.state.ListDiscarded()
	if te, ok := errors.AsType[*taskError](err); ok {
		f.Address, f.Host, f.Cause = te.address, te.host, te.cause()
		if te.task != nil {
			f.Subject = &te.task.Range
		}
		if len(te.ds) > 0 && te.ds[0].Subject != nil {
			f.Subject = te.ds[0].Subject
		}
	}
	f.Spared = r.state.ListSpared()
	event.Advise(f, r.state, outcome.StatusOf(err), r.needsAbort(err))
	switch back := r.state.WayBack; {
	case back.State == history.WayBackDone:
		f.WayBack = "done"
	case back.IsUnfinished():
		f.WayBack = "unfinished"
	}
	if r.env.Fleet.Mirror != nil {
		f.Advice, f.GoOn = "To see how the fleet run goes on:", advice.Command("fleet", "status", r.env.Fleet.ID)
	}
	f.Cause = r.scrub.String(f.Cause)
	return f
}

// needsAbort reports whether a resume would fail with err again.
func (r *runner) needsAbort(err error) bool {
	findings, _ := errors.AsType[engine.Diagnostics](err)
	return evaluate.NeedsAbort(err) || slices.ContainsFunc(findings, r.isFinalCondition)
}

// isFinalCondition reports whether the error_message of a playbook's condition advises the abort of this run, and no
// resume. That is how the author of a playbook says engine.ErrNeedsAbort.
func (r *runner) isFinalCondition(d engine.Diagnostic) bool {
	advises := func(verb string) bool {
		return strings.Contains(prose.OneLine(d.Detail), advice.Command(verb, r.env.Identity.ID))
	}
	isCondition := d.Code == CodeAssert || d.Code == CodeCondition
	return isCondition && advises("abort") && !advises("resume")
}

// notBegun returns the outcome of a run that ended before its first task.
func (r *runner) notBegun(err error) Outcome {
	f := &Failure{Cause: r.scrub.String(prose.OneLine(err.Error()))}
	return Outcome{RunID: r.env.Identity.ID, Status: outcome.StatusOf(err), Failure: f, Err: err}
}

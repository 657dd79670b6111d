package operation

import (
	"cmp"
	"context"
	"errors"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/retention"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// Check returns the error with which Run would refuse the plan, so that nobody is asked in vain.
func (op *Operation) Check(p *Plan) error {
	switch {
	case op.Dry:
		return errors.New("the request is for a plan only")
	case p == nil || p != op.plan:
		return errors.New("the operation cannot run this plan: it is closed or was run already, or the plan has failed or belongs to another one")
	case p.Plan == nil:
		return nil
	}
	op.failure = cmp.Or(op.checkApprovals(p.Plan), op.checkAnswers(p.Plan))
	return op.failure
}

// Result is how a run has ended.
type Result struct {
	runs.Outcome
	// Members are the hosts that are members now, if the run says so and the inventory has others.
	Members []string
	// Inventory is what the run has made wrong in the inventory; nil if there is nothing.
	Inventory *InventoryEdit
	// Timers are sentences about the timers whose copy of the inventory is outdated now.
	Timers []string
}

// Run carries the plan out. emit gets each event. The error is a *exit.ShownError if the events have
// said why the run has failed. The end of ctx stops the run at once; see also Stop.
func (op *Operation) Run(ctx context.Context, p *Plan, emit func(runs.Event)) (Result, error) {
	if err := op.Check(p); err != nil {
		return Result{}, err
	}
	op.plan = nil
	select {
	case <-op.stop:
		return Result{}, runs.ErrInterrupted
	default:
	}
	env, shown := op.runEnv(), false
	env.Emit = func(ev runs.Event) {
		if op.Stage != nil {
			op.Stage.Event(ev)
		}
		shown = shown || ev.Failure != nil
		if ev.Failure != nil && op.Rehearsal {
			failure := *ev.Failure
			failure.GoOn = ""
			ev.Failure = &failure
		}
		op.notices.sendEnd(ev)
		emit(ev)
	}
	op.prepareState(p)
	op.Hosts.AllowChanges()
	end := Result{Outcome: op.runEngine(op.limit(ctx), env, p)}
	if retention.IsFull(end.Err) {
		end.Err, shown = retention.ExplainFull(op.state, op.Identity.ID, end.Err), false
	}
	op.failure = end.Err
	if end.Err == nil || errors.Is(end.Err, runs.ErrCleanupSkipped) {
		op.tidyUp(&end)
	}
	if end.Err != nil && shown {
		return end, &exit.ShownError{Code: end.ExitCode(), Cause: end.Err}
	}
	return end, end.Err
}

// tidyUp follows a run that has succeeded or was closed.
func (op *Operation) tidyUp(end *Result) {
	if !op.Rehearsal {
		op.reviewInventory(end)
	}
	if op.Job != nil && len(end.LeftHooks) > 0 {
		op.Job.Note = "unfinished: " + end.LeftHooks[0].String()
	}
}

// runEngine begins, resumes or closes the run.
func (op *Operation) runEngine(ctx context.Context, env runs.Env, p *Plan) runs.Outcome {
	if op.Past != nil {
		run := runs.Resume
		if op.Abort {
			run = runs.Abort
		}
		return run(ctx, op.Program, env, op.Past, runs.ResumeOptions{
			StateDir: op.state, AcceptChanges: op.AcceptChanges, AcceptDrift: op.AcceptDrift, Stop: op.stop, Invocation: op.Invocation, Scrub: op.Scrub,
			Losses: p.listLosses(), Plan: p.Plan,
		})
	}
	o := runs.RunOptions{
		StateDir: op.state, AcceptDrift: op.AcceptDrift, Stop: op.stop, Invocation: op.Invocation, Copies: op.copies(), Scrub: op.Scrub, Approvals: op.approvals,
		TakesOver: op.TakesOver,
	}
	if op.Stage != nil {
		op.Stage.Interrupt = op.Stop
		return runs.Run(ctx, op.Stage.Program(op.Program), env, nil, o)
	}
	var err error
	if o.PlanFile, err = p.File.Compact(); err != nil {
		return runs.Outcome{Status: runs.Failed, Err: err}
	}
	o.PlanHash = p.File.Hash
	return runs.Run(ctx, op.Program, env, p.Plan, o)
}

// Stop lets the running task finish. Then rescue and always are run, and the run ends as interrupted.
// It may be called from any goroutine.
func (op *Operation) Stop() { op.stopOnce.Do(func() { close(op.stop) }) }

// runEnv connects the engine to hosts, cluster and operator.
func (op *Operation) runEnv() runs.Env {
	env := op.Env()
	env.Ask, env.Approved, env.ShowsOutput = op.answerTask, op.approved, op.site.ShowsOutput
	env.AssumeDone = op.AssumeDone
	if j := op.Job; j != nil {
		env.Fleet.ID = j.Spec.ID
		if j.IsMirrored {
			env.Fleet.Mirror = j.Mirror
		}
	}
	return env
}

func (p *Plan) listLosses() []engine.Loss {
	if p == nil || p.Plan == nil {
		return nil
	}
	return p.Losses
}

package operation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// Plan is what a run would do.
type Plan struct {
	// Plan is nil for a run that is not planned: one with a Stage, and a past run that another process
	// still works on, which Run reports.
	*runs.Plan
	File    *planfile.File    // the saved form; nil for a past run, and for Dry without SavesPlan
	Outlook *planfile.Outlook // how long it is expected to take; may be nil
}

// Plan reads the cluster and returns what a run would do. progress may be nil, see runs.Env.Looking. If
// the run would fail or be refused, there is both the plan up to that task and an error.
func (op *Operation) Plan(ctx context.Context, progress func(runs.Event)) (p *Plan, err error) {
	if op.planned {
		return nil, errors.New("the operation was planned or closed already; open another one")
	}
	op.planned = true
	op.markLogs()
	if !op.Dry && !op.Rehearsal && !isWatched(op.site) {
		op.notices = op.startNotices()
	}
	op.followCluster(ctx)
	switch {
	case op.Stage != nil:
		p, err = &Plan{}, op.ReadHosts(ctx)
	case op.Past != nil:
		p, err = op.planRest(ctx, progress)
	default:
		p, err = op.planNew(ctx, progress)
	}
	if err == nil && p.Plan != nil && len(p.Failed) > 0 {
		err = &exit.ShownError{Code: p.ExitCode(), Failed: p.Failed, Cause: p.Err()}
	}
	if busy := op.blameOtherRun(ctx, err); busy != nil {
		p, err = nil, busy
	}
	op.failure = err
	if err == nil {
		op.plan = p
	}
	return p, err
}

// blameOtherRun returns the error to report instead of that of a plan, if another run works on the
// cluster. A member that it restarts looks like one that has failed, and a repair would do harm.
func (op *Operation) blameOtherRun(ctx context.Context, err error) error {
	if err == nil || op.Rehearsal || op.ended.Err() != nil {
		return nil
	}
	if code := exit.Diagnose(err).Code; code != runs.ExitFailed && code != runs.ExitRefused && code != runs.ExitUnreachable {
		return nil
	}
	env := op.Env()
	if !op.logsInToHosts() {
		env.Lease = nil
	}
	if holder := runs.FindWorking(ctx, op.Program, env); holder != nil {
		return fmt.Errorf("the checks of this plan fail while %w", &runs.LockedError{Cluster: op.Program.Cluster.Name, Holder: *holder})
	}
	return nil
}

// planNew plans a new run, and compares that with the saved plan, if there is one.
func (op *Operation) planNew(ctx context.Context, progress func(runs.Event)) (*Plan, error) {
	var expect func(*runs.Entry) *planfile.Expected
	if op.Job == nil { // else each of a thousand runs would read all those before it
		op.warnOfInterrupted(ctx)
		if len(op.Program.Hooks) > 0 {
			op.site.View.Findings(runs.FindLeftHooks(op.state, op.Program.Cluster.Name), nil)
		}
		expect = planfile.ReadDurations(op.state, op.Program.Cluster.Name)
	}
	plan, err := op.MakePlan(ctx, progress)
	if err != nil {
		return nil, err
	}
	p := &Plan{Plan: plan}
	if !op.Dry || op.SavesPlan || op.Saved != nil {
		if p.File, err = op.savePlan(op.state, plan, expect); err != nil {
			return nil, err
		}
	}
	op.Scrub.MaskPlan(plan)
	if len(plan.Failed) > 0 {
		if op.Saved != nil { // the plan ends where the run would fail, so its steps cannot be compared
			err = refuseDifferences(&op.Saved.Plan, planfile.CompareWorlds(&op.Saved.Plan, &p.File.Plan))
		}
		return p, err
	}
	if op.Saved != nil {
		if err := refuseDifferences(&op.Saved.Plan, planfile.Compare(&op.Saved.Plan, &p.File.Plan)); err != nil {
			return nil, err
		}
		p.File = op.Saved
	}
	if expect != nil {
		p.Outlook = planfile.NewOutlook(plan, expect)
	}
	if op.Dry && op.Job != nil {
		op.Job.Note = "will change nothing"
		if facts := render.Headline(plan); len(facts) > 0 {
			op.Job.Note = "will: " + strings.Join(facts[0].Texts, "; ")
		}
	}
	return p, nil
}

// warnOfInterrupted names a run on the cluster whose changes may be half done: what it left can be
// the reason why this one fails.
func (op *Operation) warnOfInterrupted(ctx context.Context) {
	if r := op.findInterrupted(ctx); r != nil {
		op.warn("An earlier run was interrupted", fmt.Sprintf(
			"Run %s (%s) did not finish, so its changes may be half done. To run its cleanup tasks and close it: %s. To continue: %s.",
			r.Identity.ID, r.Playbook.Name, advice.Inline("abort", r.Identity.ID), advice.Inline("resume", r.Identity.ID)))
	}
}

func (op *Operation) warn(summary, detail string) {
	op.site.View.Findings(engine.Diagnostics{{Severity: engine.Warning, Summary: summary, Detail: detail}}, nil)
}

// planRest plans the remaining tasks of a past run.
func (op *Operation) planRest(ctx context.Context, progress func(runs.Event)) (*Plan, error) {
	planPast := runs.PlanResume
	if op.Abort {
		planPast = runs.PlanAbort
	}
	plan := func() (*runs.Plan, error) {
		return op.watchPlan(ctx, func(ctx context.Context) (*runs.Plan, error) {
			env := op.runEnv()
			env.Looking, env.AcceptsDrift = progress, op.AcceptDrift
			return planPast(ctx, op.Program, env, op.Past, op.AcceptChanges)
		})
	}
	if op.isHeldToPlan() && !op.Abort {
		if err := op.holdToPlan(plan); err != nil {
			return nil, err
		}
	}
	if op.Past.State == runs.RunGoing {
		if op.Dry {
			return nil, &runs.LockedError{Cluster: op.Past.Cluster}
		}
		return &Plan{}, nil
	}
	rest, err := plan()
	couldUseCopies := op.Abort && op.AcceptChanges && !hasAcceptedChanges(op.Past)
	if errors.Is(err, runs.ErrDrift) && couldUseCopies {
		return nil, fmt.Errorf("%w. To abort with the playbook that the run was started with, leave out --accept-changes", err)
	}
	if err != nil {
		return nil, err
	}
	op.Scrub.MaskPlan(rest)
	return &Plan{Plan: rest}, nil
}

// ListNewNotes returns the notes of a plan, without those that were shown when its playbook and hooks were loaded.
func ListNewNotes(plan *runs.Plan) engine.Diagnostics {
	return slices.DeleteFunc(slices.Clone(plan.Notes), diag.IsRepeatedInPlan)
}

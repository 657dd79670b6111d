// Package repair follows the advice of package check until a cluster is healthy or no step is left. It
// knows which remedies were tried, and when to stop. It must not know how a cluster is read or a playbook
// is run, and it prints nothing.
//
// Begin reading with Run.
package repair

import (
	"context"
	"errors"
	"slices"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/command/clustercmd/steps"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks/check"
)

// View shows the progress of a repair.
type View interface {
	ShowReport(check.Report)
	// BeginStep is called before a step is planned.
	BeginStep(steps.Step)
	// EndStep gets the error of a step, or nil. It is not called if the plan is refused, or if Run returns the error.
	EndStep(error)
}

var (
	// ErrBusy says that the faults may be part of the plan of another run.
	ErrBusy = errors.New("another run is in progress on the cluster")
	// ErrNobodyToAsk says that the next step is an abort, which would not ask by itself.
	ErrNobodyToAsk = errors.New("nobody has agreed to close the run")
)

// Run checks the cluster, runs the best remedy, and repeats that. common has what all steps share: the
// target and the operator's answers. If it is dry, Run ends after the first plan that is not refused.
//
// A cluster that stays broken is a result, not an error. The error is ErrBusy, ErrNobodyToAsk, that of a
// check, or that of a step after which no other may be tried.
func Run(cluster steps.Cluster, view View, ask steps.Ask, common operation.Request) (render.RepairEnd, error) {
	g := &guide{view: view, common: common}
	g.ask = g.noteAnswers(ask)
	isPlanned, err := steps.Follow(cluster, g)
	switch {
	case err != nil:
		return render.RepairEnd{}, err
	case isPlanned:
		return render.RepairEnd{Result: render.RepairPlanned, Faults: g.report.Faults()}, nil
	}
	return g.conclude(), nil
}

// guide is the steps.Guide of one repair.
type guide struct {
	view   View
	ask    steps.Ask
	common operation.Request

	report check.Report // the last one
	attempts
	declined bool // the operator has answered a question with no
}

// noteAnswers returns an Ask that sets declined at a no. The operator then wants no other remedy either.
func (g *guide) noteAnswers(ask steps.Ask) steps.Ask {
	if ask == nil {
		return nil
	}
	return func(ctx context.Context, q runs.Question) (string, bool, error) {
		typed, yes, err := ask(ctx, q)
		isDone := q.Done != "" && typed == q.Done
		g.declined = g.declined || (!yes && !isDone)
		return typed, yes, err
	}
}

func (g *guide) Review(report check.Report) error {
	g.report = report
	g.view.ShowReport(report)
	g.noteOpenRuns(report)
	g.noteFaults(report)
	if slices.ContainsFunc(report.Findings, func(f check.Finding) bool { return f.Code == "run-at-work" && f.Level > check.Note }) {
		return ErrBusy
	}
	return nil
}

// Choose returns the best remedy that was not tried.
func (g *guide) Choose() (*steps.Step, error) {
	found, remedy, ok := g.report.ChooseRemedy(func(r check.Remedy) bool { return g.wasTried(r) || g.followsRefusedStart(g.report, r) })
	if !ok || !g.mayTryMore() {
		return nil, nil
	}
	step := steps.Step{Number: len(g.ran) + 1, Finding: found, Remedy: remedy, Request: newRequest(g.common, remedy), Ask: g.ask}
	g.view.BeginStep(step)
	if req := step.Request; req.Abort && !req.Yes && !req.Dry && g.ask == nil {
		return nil, ErrNobodyToAsk
	}
	return &step, nil
}

// Judge counts a run that fails as a step too: the next check shows what it has left.
func (g *guide) Judge(step steps.Step, err error) (wasRefused bool, _ error) {
	switch {
	case g.declined || endsRepair(err):
		return false, err
	case exit.FindRefusal(err) != nil:
		g.refused = append(g.refused, step.Remedy.Command)
		return true, nil
	}
	g.noteRun(step, err)
	g.view.EndStep(err)
	return false, nil
}

func newRequest(req operation.Request, remedy check.Remedy) operation.Request {
	req.WritesInventory = true
	if remedy.TakesOver != "" {
		req.TakesOver = []string{remedy.TakesOver}
	}
	if remedy.RunID == "" {
		req.Playbook, req.Vars, req.KeepsMembers = remedy.Playbook, remedy.Vars, true
	} else { // an open run has its own target
		req.Inventory, req.Cluster, req.Abort = "", "", remedy.Verb == "abort"
		req.IsChosenRun = true
	}
	return req
}

// endsRepair reports whether no other remedy may be tried after a step with this error.
func endsRepair(err error) bool {
	if errors.Is(err, runs.ErrCleanupSkipped) {
		return false // the run is closed, and the cluster still needs its repair
	}
	switch exit.Diagnose(err).Code {
	case runs.ExitOK, runs.ExitFailed, runs.ExitRefused, runs.ExitUnreachable:
		needsApprovals := exit.FindRefusal(err) != nil && !errors.As(err, new(*exit.ShownError))
		return needsApprovals || errors.Is(err, operation.ErrUnconfirmed)
	}
	return true
}

// conclude says how a repair has ended that has no further step.
func (g *guide) conclude() render.RepairEnd {
	last := g.report
	end := render.RepairEnd{Result: render.RepairStuck, Steps: len(g.ran), Faults: last.Faults()}
	for _, f := range end.Faults {
		for _, remedy := range f.Remedies {
			switch {
			case slices.Contains(g.refused, remedy.Command):
				end.Refused = append(end.Refused, remedy.Command)
			case g.hasRun(remedy):
				end.Tried = append(end.Tried, remedy.Command)
			}
		}
	}
	switch {
	case len(end.Faults) == 0:
		end.Result = render.RepairHealthy
	case slices.ContainsFunc(end.Faults, func(f check.Finding) bool { return f.Need != "" }):
		end.Result = render.RepairPerson
	case describeProgress(last) != "":
		end.Result = render.RepairWaiting
	}
	return end
}

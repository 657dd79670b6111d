package console

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/page"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/report"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// ShowPlanning calls plan. Meanwhile the screen shows doing, or the check that takes long.
func (ui *Console) ShowPlanning(doing string, plan func(progress func(runs.Event))) {
	if !ui.progress.isWanted {
		plan(func(runs.Event) {})
		return
	}
	observations := &render.Looks{Screen: ui.Screen, Doing: doing}
	observations.Tick(time.Now())
	defer ui.keepDrawing(observations.Tick)()
	plan(observations.Event)
}

// showPlan prints a plan with its notes, and why it cannot be run. outlook may be nil.
// A plan that has failed is listed up to its failure, also if isShort is set.
func (ui *Console) showPlan(plan *runs.Plan, title string, outlook *planfile.Outlook, sources map[string][]byte, isShort bool) {
	plan = new(*plan)
	if !ui.JSON && !ui.Screen.Warn.Verbose {
		plan.Notes = slices.DeleteFunc(slices.Clone(plan.Notes), isShippedEmptyLoop)
	}
	ui.Findings(operation.ListNewNotes(plan), sources)
	if ui.Site.Scenario() != "" { // as in a rehearsal, its commands are not run
		plan.Identity.Rehearsal = true
	}
	if isShort && len(plan.Failed) == 0 {
		ui.Result(ui.Screen.Paint.ShortPlan(plan, title, outlook))
		return
	}
	if !ui.JSON && ui.Screen.Paint.Brief && plan.Program.File == site.ShippedDir+"schedule.hcl" {
		plan.Entries = changeEach(plan.Entries, shortenTimerFile)
	}
	ui.printPlan(plan, title, "", outlook)
	if len(plan.Failed) > 0 {
		ui.Remark("\n")
		ui.PrintRefusal(plan.Failed, sources)
	}
	if plan.GoOn != "" {
		ui.Remark(ui.Screen.Warn.Wrap("\n  This resume has changed nothing. "+plan.Advice+"\n\n    "+plan.GoOn+"\n"), render.RefusedResume(plan, time.Now()))
	}
}

// shortenTimerFile replaces the content of a new file of a timer by its length. These files are etcdplay's own scripts and
// copies of the operator's files. The timer's units, and each change of an existing file, stay in full.
func shortenTimerFile(e *runs.Entry) {
	if e.Diff == nil || e.Diff.Exists || strings.Contains(e.Diff.Path, "/systemd/") {
		return
	}
	shown, _ := e.Diff.Changes()
	if n := strings.Count(shown.After, "\n"); n > 1 {
		e.Summary, e.Diff = fmt.Sprintf("create %s, with %d lines", e.Diff.Path, n), nil
	}
}

// PrintSavedPlan prints a saved plan as it was shown when it was made, and what it was made from. It
// contacts no host.
func (ui *Console) PrintSavedPlan(f *planfile.File) error {
	plan, err := f.Plan.Restore()
	if err != nil {
		return engine.Tag(err, runs.ErrInput)
	}
	ui.Select(site.SelectionOf(f.Plan.Invocation))
	ui.Findings(plan.Notes, nil)
	ui.printPlan(plan, "plan of "+report.Time(f.Plan.Made), ui.Screen.Paint.Origin(&f.Plan), f.Plan.Outlook(plan))
	ui.printHash(f)
	return nil
}

// PrintFleetPlan prints the plan of each cluster, and then the waves.
func (ui *Console) PrintFleetPlan(p *operation.FleetPlan) error {
	for _, c := range p.Fleet.Clusters {
		f, err := p.PlanOf(c.Name)
		if err == nil {
			err = ui.PrintSavedPlan(f)
		}
		if err != nil {
			return err
		}
		ui.Result("\n")
	}
	ui.Result(ui.Screen.Paint.Waves(p.Fleet), render.WaveRecords(p.Fleet)...)
	ui.PrintFleetHash(p)
	return nil
}

// PrintFleetHash prints the short hash of a fleet run's plan.
func (ui *Console) PrintFleetHash(p *operation.FleetPlan) {
	short := planfile.ShortHash(p.Hash)
	ui.Result("Plan of the fleet run "+short+"\n", render.Record{Message: "plan " + short, Type: "fleet_plan", Data: map[string]any{"hash": p.Hash, "fleet": p.Fleet.ID}})
}

// printHash prints the short hash of a plan, with which people compare it by eye.
func (ui *Console) printHash(f *planfile.File) {
	short := planfile.ShortHash(f.Hash)
	ui.Result("Plan "+short+"\n", render.Record{Message: "plan " + short, Type: "plan", Run: f.Plan.Run.ID, Data: map[string]any{"hash": f.Hash}})
}

// finishPlan ends a command that only plans.
func (ui *Console) finishPlan(op *operation.Operation, plan *operation.Plan, out PlanOutput) error {
	if op.Saved != nil || out.File != "" {
		if text := op.DescribeApprovals(plan.Plan, cmp.Or(out.File, op.Playbook)); text != "" {
			ui.Notice("approval", "", text)
		}
	}
	if out.Page != "" {
		if err := ui.WritePage(out.Page, page.Content{Plan: plan.File}); err != nil {
			return err
		}
	}
	switch {
	case out.File != "":
		if err := ui.writePlan(out.File, plan.File); err != nil {
			return err
		}
	case op.Saved != nil:
		ui.Notice("summary", "", "The plan is still valid.")
	}
	if out.ReportsChanges && plan.ChangesSomething() {
		return exit.With(runs.ExitChanges)
	}
	return nil
}

// writePlan writes a saved plan to a file, and says how to go on.
func (ui *Console) writePlan(path string, f *planfile.File) error {
	data, err := f.Write()
	if err != nil {
		return err
	}
	if err := site.ReplaceFile(path, data); err != nil {
		return engine.Tag(err, runs.ErrInput)
	}
	ui.Remark("The plan is in "+path+". To run it: "+advice.Command("run", path)+"\n", render.Record{
		Message: "plan " + planfile.ShortHash(f.Hash) + " is in " + path, Type: "plan", Run: f.Plan.Run.ID,
		Data: map[string]any{"hash": f.Hash, "file": path},
	})
	return nil
}

// WritePage writes a page of what c has to a file, and says so. It fills in when and with which
// version it was made, and the plan that a run has kept.
func (ui *Console) WritePage(file string, c page.Content) error {
	c.Made, c.Version = time.Now(), site.Version()
	if c.Run != nil && c.Plan == nil {
		var err error
		if c.Plan, err = planfile.OfRun(c.Run); err != nil {
			return fmt.Errorf("the plan of run %s: %w", c.Run.Identity.ID, err)
		}
	}
	if err := site.SaveFile(file, func(w io.Writer) error { return page.Write(w, c) }); err != nil {
		return err
	}
	ui.Notice("page", "", "The page is in "+file+".")
	return nil
}

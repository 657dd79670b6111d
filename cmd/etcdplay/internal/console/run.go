package console

import (
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// showRun runs the plan and shows its events. The error is how the run ended.
func (ui *Console) showRun(in *Interrupts, op *operation.Operation, plan *operation.Plan) error {
	reporter, show := ui.NewReporter(plan.Plan, op.Sources)
	if ui.Screen.Paint.Brief && plan.Plan != nil {
		reporter.Abridge(plan.Plan)
	}
	stop := ui.keepDrawing(reporter.Tick)
	OutliveTerminal()
	in.startRun(func() {
		op.Stop()
		ui.interruptQuestion() // a task that waits for an answer would never finish
	})
	end, err := op.Run(in.Ctx, plan, show)
	stop()
	if p := plan.Plan; err == nil && p != nil && p.Headline.Text != "" && p.HasNothingToDo() { // the plan has scrolled away
		ui.Result(ui.Screen.Paint.Wrap("There was " + render.Lead(p) + ".\n"))
	}
	if end.Inventory != nil {
		in.startRun(nil) // Ctrl-C now ends the question
		ui.offerEdit(in.Ctx, op, end.Inventory)
	}
	for _, sentence := range end.Timers {
		ui.Remark("\n" + ui.Screen.Warn.Wrap(sentence) + "\n") // the last record of a run stays its summary
	}
	return err
}

// NewReporter returns the live view of a run with this plan, which may be nil, and the function that
// prints the run's events.
func (ui *Console) NewReporter(plan *runs.Plan, sources map[string][]byte) (*render.Reporter, func(runs.Event)) {
	r := &render.Reporter{Screen: ui.Screen, Numbers: map[string]int{}, Role: engine.RoleOf, Fold: ui.folds}
	r.ShowNull = ui.Screen.Paint.Verbose || ui.Site.Scenario() != "" // a site's scenarios may expect these lines
	if plan != nil {
		for _, e := range plan.Entries {
			r.Numbers[e.Address] = e.Number
		}
	}
	return r, ui.showEvents(r, sources)
}

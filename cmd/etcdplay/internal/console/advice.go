package console

import (
	"slices"
	"strings"
	"sync/atomic"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Select sets the flags that advised commands get from now on.
func (ui *Console) Select(s advice.Selection) { ui.advising.selection.Store(&s) }

// Selection returns the flags by which a further command concerns the cluster of this one.
func (ui *Console) Selection() advice.Selection { return *ui.advising.selection.Load() }

// advisingOutput adds the selection to the commands in all messages, before they become text or JSON.
// It changes only copies, since plans are also saved and compared. Values, diffs and the notes of a
// finding, which have the output of programs, stay as they are.
type advisingOutput struct {
	Output
	selection atomic.Pointer[advice.Selection]
	// isShipped is set while the plan is of a shipped playbook, some of whose outputs are advice.
	isShipped atomic.Bool
}

func (o *advisingOutput) complete(messages ...*string) {
	for _, m := range messages {
		*m = o.selection.Load().Complete(*m)
	}
}

// changeEach returns a copy of list in which change was called for each element.
func changeEach[T any](list []T, change func(*T)) []T {
	list = slices.Clone(list)
	for i := range list {
		change(&list[i])
	}
	return list
}

func (o *advisingOutput) Remark(text string, records ...render.Record) {
	o.complete(&text)
	o.Output.Remark(text, changeEach(records, func(r *render.Record) { o.complete(&r.Message) })...)
}

func (o *advisingOutput) Findings(ds engine.Diagnostics, sources map[string][]byte) {
	o.Output.Findings(changeEach(ds, o.completeFinding), sources)
}

func (o *advisingOutput) completeFinding(d *engine.Diagnostic) { o.complete(&d.Summary, &d.Detail) }

func (o *advisingOutput) printPlan(plan *runs.Plan, title, origin string, outlook *planfile.Outlook) {
	o.isShipped.Store(strings.HasPrefix(plan.Program.File, site.ShippedDir))
	shown := *plan
	o.complete(&shown.Headline.Text, &shown.Headline.WayBack)
	shown.Entries, shown.Outputs = changeEach(plan.Entries, o.completeEntry), changeEach(plan.Outputs, o.completeOutput)
	o.Output.printPlan(&shown, title, origin, outlook)
}

func (o *advisingOutput) completeEntry(e *runs.Entry) {
	o.complete(&e.Doubt)
	if e.Own { // the rest is the site's command
		return
	}
	o.complete(&e.Summary)
	e.Details = changeEach(e.Details, func(d *engine.Detail) { o.complete(&d.Value) })
	e.Verdict.Checks = changeEach(e.Verdict.Checks, func(c *world.Check) { o.complete(&c.Text, &c.Help) })
}

func (o *advisingOutput) completeOutput(out *runs.PlannedOutput) {
	if !o.isShipped.Load() || out.Value == cty.NilVal {
		return
	}
	out.Value, _ = cty.Transform(out.Value, func(_ cty.Path, v cty.Value) (cty.Value, error) { // it has no error to return
		if v.Type() != cty.String || v.IsMarked() || !v.IsKnown() || v.IsNull() {
			return v, nil
		}
		return cty.StringVal(o.selection.Load().Complete(v.AsString())), nil
	})
}

func (o *advisingOutput) showEvents(r *render.Reporter, sources map[string][]byte) func(runs.Event) {
	show := o.Output.showEvents(r, sources)
	return func(ev runs.Event) {
		o.complete(&ev.Message)
		ev.Diagnostics, ev.Outputs = changeEach(ev.Diagnostics, o.completeFinding), changeEach(ev.Outputs, o.completeOutput)
		if ev.Entry != nil {
			ev.Entry = new(*ev.Entry)
			o.completeEntry(ev.Entry)
		}
		if ev.Failure != nil {
			ev.Failure = new(*ev.Failure)
			o.complete(&ev.Failure.Cause)
		}
		show(ev)
	}
}

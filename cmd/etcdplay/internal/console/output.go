package console

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/report"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// Output prints either text for people, or records for programs. New chooses which. Commands hand it
// both forms; an empty text and no records print nothing.
type Output interface {
	// Result prints what a command was asked for, to stdout.
	Result(text string, records ...render.Record)
	// Remark prints something else: the text to stderr, the records among the results.
	Remark(text string, records ...render.Record)
	// Findings prints diagnostics like a remark. sources has the files that they refer to.
	Findings(ds engine.Diagnostics, sources map[string][]byte)

	// printPlan prints a plan. origin is a text for the place between its tasks and its summary.
	printPlan(plan *runs.Plan, title, origin string, outlook *planfile.Outlook)
	// showEvents returns the function that prints the events of a run.
	showEvents(r *render.Reporter, sources map[string][]byte) func(runs.Event)
	// beginParagraph puts a blank line before the next findings.
	beginParagraph()
}

// textOutput is the output for people.
type textOutput struct {
	screen    *render.Screen
	width     int         // of messages; 0 means the usual one
	separates atomic.Bool // a blank line precedes further findings
	warned    sync.Map    // has the text of each warning that was printed
}

func (o *textOutput) Result(text string, _ ...render.Record) {
	if text != "" {
		o.screen.Print(text)
	}
}

func (o *textOutput) Remark(text string, _ ...render.Record) {
	if text != "" {
		o.screen.Tell(text)
	}
}

func (o *textOutput) Findings(ds engine.Diagnostics, sources map[string][]byte) {
	ds = o.abridgeWarnings(ds)
	if len(ds) == 0 {
		return
	}
	if o.separates.Swap(true) {
		o.screen.Tell("\n")
	}
	o.screen.Tell(o.formatFindings(ds, sources))
}

func (o *textOutput) formatFindings(ds engine.Diagnostics, sources map[string][]byte) string {
	return report.FindingsText(ds, sources, diag.Options{Color: o.screen.Warn.On, Width: o.width})
}

func (o *textOutput) printPlan(plan *runs.Plan, title, origin string, outlook *planfile.Outlook) {
	paint := o.screen.Paint
	if origin != "" { // a saved plan is read for a review, so each host keeps its entry
		paint.Brief = false
	}
	o.screen.Print(paint.Tasks(plan, title, outlook) + origin)
	if len(plan.Failed) == 0 {
		o.screen.Print(o.screen.Paint.Summary(plan, outlook))
	}
}

func (o *textOutput) showEvents(r *render.Reporter, sources map[string][]byte) func(runs.Event) {
	r.Findings = func(ds engine.Diagnostics) string {
		if !o.screen.Warn.Verbose {
			ds = changeEach(ds, shortenFailure)
		}
		return o.formatFindings(o.abridgeWarnings(ds), sources)
	}
	return r.Event
}

func (o *textOutput) beginParagraph() { o.separates.Store(true) }

// jsonOutput is the output of --json: one object on each line of stdout.
type jsonOutput struct{ screen *render.Screen }

func (o jsonOutput) Result(_ string, records ...render.Record) {
	for _, r := range records {
		r.Level, r.Timestamp = cmp.Or(r.Level, "info"), time.Now().UTC()
		o.screen.PrintJSON(r.Line())
	}
}

func (o jsonOutput) Remark(_ string, records ...render.Record) { o.Result("", records...) }

func (o jsonOutput) Findings(ds engine.Diagnostics, sources map[string][]byte) {
	o.Result("", findingRecords(ds, sources)...)
}

func (o jsonOutput) printPlan(plan *runs.Plan, _, _ string, _ *planfile.Outlook) {
	o.Result("", render.PlanRecords(plan, time.Now().UTC())...)
}

func (o jsonOutput) showEvents(_ *render.Reporter, sources map[string][]byte) func(runs.Event) {
	return func(ev runs.Event) { o.screen.PrintJSON(report.EventLine(ev, sources)) }
}

func (o jsonOutput) beginParagraph() {}

func findingRecords(ds engine.Diagnostics, sources map[string][]byte) (records []render.Record) {
	for _, d := range ds {
		level := "error"
		if d.Severity == engine.Warning {
			level = "warn"
		}
		records = append(records, render.Record{Level: level, Message: d.Summary, Type: "diagnostic", Diagnostic: report.JSON(diag.JSON(d, sources))})
	}
	return records
}

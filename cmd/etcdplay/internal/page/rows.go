package page

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rogpeppe/go-internal/diff"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
)

// groupItem is one of its fields, in the order of the page.
type groupItem struct {
	Group *groupView
	Row   *row
	Label string // above the rows that follow
}

// groupView is a phase or a called playbook.
type groupView struct {
	Heading string
	About   string
	Note    string // "12 steps, 3 changes, 4.2s"
	Class   string
	Call    bool
	Open    bool
	Items   []groupItem
	Idle    []*row // steps that were not needed
}

// row is a step.
type row struct {
	ID        int
	Number    int
	Outcome   outcome
	Name      string
	Address   string
	Type      string
	Host      string
	Summary   string
	Took      string
	Expected  string // beside it; "" for a step that hardly takes time
	Open      bool
	Details   []planfile.Detail
	Diffs     []diffView
	Promises  []promise
	Rules     []world.Check
	Notes     []string
	IfStopped string
	Results   []planfile.Detail
	Tries     []try
}

// HasMore reports whether there is anything below the row's line.
func (r *row) HasMore() bool {
	return len(r.Details)+len(r.Diffs)+len(r.Promises)+len(r.Rules)+len(r.Notes)+len(r.Results)+len(r.Tries) > 0 || r.IfStopped != ""
}

// Refused reports whether a safety check refuses the step.
func (r *row) Refused() bool {
	return slices.ContainsFunc(r.Rules, func(c world.Check) bool { return !c.Holds })
}

// try is an attempt, if there were several or if it failed.
type try struct {
	At      string
	Outcome outcome
	Took    string
	Message string
}

type diffView struct {
	Path, Action string
	Lines        []diffLine
	More         int // lines that are left out
}

type diffLine struct {
	Class string // "add", "del", "hunk", ""
	Text  string
}

const mostDiffLines = 300

func newDiff(d *planfile.Diff) diffView {
	before, after := d.Before, d.After
	if !d.Exists {
		before = ""
	}
	if d.Removed {
		after = ""
	}
	v := diffView{Path: d.Path, Action: d.Action}
	_, text, _ := strings.Cut(string(diff.Diff("before", []byte(before), "after", []byte(after))), "\n+++ after\n")
	for line := range strings.Lines(text) {
		if len(v.Lines) == mostDiffLines {
			v.More++
			continue
		}
		l := diffLine{Text: shorten(strings.TrimSuffix(line, "\n"))}
		switch line[0] {
		case '+':
			l.Class = "add"
		case '-':
			l.Class = "del"
		case '@':
			l.Class = "hunk"
			if len(v.Lines) == 0 {
				continue
			}
		}
		v.Lines = append(v.Lines, l)
	}
	return v
}

// rowBuilder turns the tree into what the template shows.
type rowBuilder struct {
	run   *runs.Record // nil for a plan
	steps int
}

// fewSteps is how many steps a plan may have of which all are shown at once.
const fewSteps = 60

func (b *rowBuilder) group(g *group) *groupView {
	v := &groupView{Heading: g.Heading, About: g.About, Call: g.Call}
	place := engine.InPhase
	for _, it := range g.Items {
		if it.Group != nil {
			sub := b.group(it.Group)
			v.Items = append(v.Items, groupItem{Group: sub})
			v.Open = v.Open || sub.Open
			continue
		}
		s := it.Step
		r := b.row(s)
		if b.run != nil && s.Task.Status == "" && !s.Open && s.place() == engine.InRescue {
			v.Idle = append(v.Idle, r)
			continue
		}
		if p := s.place(); p != place && p != "" {
			place = p
			v.Items = append(v.Items, groupItem{Label: b.placeLabel(p)})
		}
		v.Items = append(v.Items, groupItem{Row: r})
		v.Open = v.Open || r.Outcome.Class == "fail"
	}
	b.describe(v, g)
	if b.run == nil && b.steps <= fewSteps {
		v.Open = true
	}
	return v
}

func (b *rowBuilder) placeLabel(p engine.Place) string {
	switch {
	case p == engine.InRescue && b.run == nil:
		return "Only if this phase fails"
	case p == engine.InRescue:
		return "Because this phase failed"
	case p == engine.InAlways:
		return "Always, at the end"
	}
	return "In this phase"
}

// describe sums up the group.
func (b *rowBuilder) describe(v *groupView, g *group) {
	var all []*step
	collect(g, &all)
	changes, ran := 0, 0
	took := seconds(0)
	for _, s := range all {
		if b.run == nil && s.willChange() || b.run != nil && s.change() != nil {
			changes++
		}
		if b.run == nil && s.willRun() || len(s.Tries) > 0 {
			ran++
		}
		took += s.took()
	}
	parts := []string{prose.Count(ran, "step")}
	if changes > 0 {
		parts = append(parts, prose.Count(changes, "change"))
	}
	if b.run != nil && ran > 0 {
		parts = append(parts, span(took))
	}
	v.Note = strings.Join(parts, ", ")
	switch last := g.state; {
	case b.run == nil:
	case last == "ok" && g.failures > 0:
		v.Note += fmt.Sprintf("; failed %s before it succeeded", times(g.failures))
	case last == "failed":
		v.Class, v.Note = "fail", v.Note+"; failed, and was cleaned up"
	case last == "rescuing":
		v.Class, v.Note = "fail", v.Note+"; failed, and the cleanup did not finish"
	case last == "skipped":
		v.Note = "skipped"
	case last == "begun" && b.run.State != runs.RunGoing:
		v.Class, v.Note = "fail", v.Note+"; did not finish"
	case last == "" && ran == 0:
		v.Note = "not reached"
	}
}

func times(n int) string {
	switch n {
	case 1:
		return "once"
	case 2:
		return "twice"
	}
	return fmt.Sprintf("%d times", n)
}

func collect(g *group, into *[]*step) {
	for _, it := range g.Items {
		if it.Group != nil {
			collect(it.Group, into)
		} else {
			*into = append(*into, it.Step)
		}
	}
}

func (b *rowBuilder) row(s *step) *row {
	r := &row{ID: s.Index, Address: s.Address, Name: shortName(s.Address), Type: s.taskType(), Host: s.host(), Rules: s.Task.Rules}
	if p := s.Plan; p != nil {
		r.Number, r.Summary, r.IfStopped = p.Number, p.Summary, p.IfStopped
		r.Details = p.Details
		if p.Role == engine.Assert {
			r.Summary = "" // "holds"
		}
		for i := range p.Diffs {
			r.Diffs = append(r.Diffs, newDiff(&p.Diffs[i]))
		}
		if r.Rules == nil {
			r.Rules = p.Rules
		}
	}
	switch {
	case b.run != nil:
		b.addRecord(r, s)
	default:
		b.addPlan(r, s.Plan)
	}
	return r
}

// addPlan adds what matters only before the step has run.
func (b *rowBuilder) addPlan(r *row, p *planfile.Step) {
	r.Outcome = plannedOutcome(p)
	r.Open = (r.Outcome.Class == "change" || r.Outcome.Class == "destroy") && p.Place != engine.InRescue && b.steps <= fewSteps
	if e := p.Expected; e != nil && e.Seconds > 0 {
		r.Took = "about " + span(seconds(e.Seconds))
	}
	if len(p.Waits) > 0 {
		r.Notes = append(r.Notes, "Waits for "+strings.Join(p.Waits, ", ")+".")
	}
	for _, c := range p.Checks {
		r.Notes = append(r.Notes, engine.Capitalize(c)+".")
	}
	if q := render.Quorum(p.Before, p.After); q != "" {
		r.Details = append(slices.Clone(r.Details), planfile.Detail{Name: "members", Value: q})
	}
}

// addRecord adds what has happened.
func (b *rowBuilder) addRecord(r *row, s *step) {
	last := s.Task
	switch {
	case s.Open && b.run.State == runs.RunGoing:
		r.Outcome = outcome{"running", "ask"}
	case s.Open:
		r.Outcome = outcome{"result unknown", "fail"}
	case last.Status == runs.OK && s.change() != nil:
		r.Outcome = outcomeOf(s, *s.change())
	case last.Status != "":
		r.Outcome = outcomeOf(s, last)
	case s.Plan != nil && s.Plan.Perhaps || b.run.State == runs.RunOK:
		r.Outcome = outcome{"not needed", "skip"}
	default:
		r.Outcome = outcome{"not reached", "skip"}
	}
	r.Open = r.Outcome.Class == "fail"
	if last.Status != "" && last.Status != runs.Skipped {
		r.Took = span(s.took())
		if p := s.Plan; p != nil && p.Expected != nil {
			isQuickReading := !s.changes() && p.Expected.Seconds < 1 && tookAsExpected(p.Expected.Seconds, s.took())
			if !isQuickReading {
				r.Expected = span(seconds(p.Expected.Seconds))
			}
		}
	}
	if len(s.Tries) > 1 || last.Message != "" {
		for _, t := range s.Tries {
			r.Tries = append(r.Tries, try{At: utc(t.At), Outcome: outcomeOf(s, t), Took: span(t.Elapsed), Message: shorten(t.Message)})
		}
	}
	if last.Status == runs.OK {
		r.Results = resultsOf(s)
		if s.Plan != nil {
			r.Promises = stepPromises(s, b.run)
		}
	}
	if last.Status == runs.Skipped {
		r.Summary, r.Details, r.Diffs, r.Rules, r.IfStopped = "", nil, nil, nil, ""
	}
	if len(s.Tries) > 0 && !s.Open || b.run.State == runs.RunOK {
		r.IfStopped = "" // it did not, or its phase was cleaned up
	}
}

func resultsOf(s *step) []planfile.Detail {
	v := s.Task.Results
	if v == cty.NilVal || v.IsNull() || !v.Type().IsObjectType() || s.role() == engine.Assert {
		return nil
	}
	var sensitive []string
	if s.Plan != nil && s.Plan.Results != nil {
		sensitive = s.Plan.Results.Sensitive
	}
	var out []planfile.Detail
	for _, name := range slices.Sorted(maps.Keys(v.Type().AttributeTypes())) {
		if name != "status" {
			out = append(out, planfile.Detail{Name: name, Value: formatValue(v.GetAttr(name), slices.Contains(sensitive, "."+name), nil)})
		}
	}
	return out
}

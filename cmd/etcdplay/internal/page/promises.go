package page

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
)

// promise is what the plan said beside what was measured.
type promise struct {
	What, Promised, Measured string
	Kept                     bool
	Time                     bool // it is an estimate, and not a promise that the run is held to
}

// Verdict says in a word whether the promise was kept.
func (p promise) Verdict() string {
	switch {
	case p.Kept && p.Time:
		return "in time"
	case p.Kept:
		return "as planned"
	case p.Time:
		return "longer"
	}
	return "differs"
}

// Class is the class of its colour.
func (p promise) Class() string {
	switch {
	case p.Kept:
		return "kept"
	case p.Time:
		return "longer"
	}
	return "broken"
}

// stepPromises compares what a step has changed with its plan.
func stepPromises(s *step, r *runs.Record) []promise {
	p := s.Plan
	isCertain := !p.Perhaps && !p.Skipped && !p.Adapts && p.Place == engine.InPhase
	if !s.changes() || !isCertain {
		return nil
	}
	var out []promise
	done := s.change()
	if p.Needed != (done != nil) {
		out = append(out, promise{"Change", describeNeed(p.Needed), describeNeed(done != nil), false, false})
	}
	if done == nil {
		done = &s.Task
	}
	if p.After != nil && p.Parallel <= 1 { // parallel rounds end in any order
		if now := budgetAt(r, done.At); now != nil {
			out = append(out, promise{"Members afterwards", describeBudget(*p.After), describeBudget(*now), *now == *p.After, false})
		}
	}
	if p.Results == nil || done.Results == cty.NilVal || done.Results.IsNull() {
		return out
	}
	planned, err := p.Results.Decode()
	if err != nil {
		return out
	}
	return append(out, differences(planned, done.Results)...)
}

func describeNeed(b bool) string {
	if b {
		return "needed"
	}
	return "not needed"
}

// tookAsExpected reports whether a duration is roughly the expected one. Some seconds more are
// nothing to think about.
func tookAsExpected(expected float64, took time.Duration) bool {
	return took <= max(5*time.Second, seconds(2*expected))
}

// differences returns the attributes that were known in the plan and came out otherwise.
func differences(planned, real cty.Value) []promise {
	isShown := !planned.IsMarked() && planned.IsKnown() && !planned.IsNull()
	if !isShown || !planned.Type().IsObjectType() || !real.Type().IsObjectType() {
		return nil
	}
	var out []promise
	for _, name := range slices.Sorted(maps.Keys(planned.Type().AttributeTypes())) {
		if !real.Type().HasAttribute(name) || name == "status" {
			continue
		}
		if p, same := compare(name, planned.GetAttr(name), real.GetAttr(name)); !same {
			out = append(out, p)
		}
	}
	return out
}

// compare compares a value with the planned one. What was not known, or is sensitive, is the same.
func compare(name string, planned, real cty.Value) (promise, bool) {
	p := promise{What: name, Promised: shorten(render.Value(planned, nil)), Measured: shorten(render.Value(real, nil)), Kept: true}
	if planned.ContainsMarked() || !planned.IsWhollyKnown() {
		return p, true
	}
	p.Kept = planned.RawEquals(real) || p.Promised == p.Measured
	return p, p.Kept
}

// budgetAt returns the last budget that was recorded up to a time; nil if there is none.
func budgetAt(r *runs.Record, at time.Time) *world.Budget {
	var b *world.Budget
	for i := range r.Budgets {
		if r.Budgets[i].At.After(at) {
			break
		}
		b = &r.Budgets[i].Budget
	}
	return b
}

func describeBudget(b world.Budget) string {
	if !b.Known {
		return "not known: the cluster did not answer"
	}
	text := fmt.Sprintf("%d of %d healthy, quorum %d", b.Healthy, b.Voters, b.Quorum)
	if b.Learners > 0 {
		text += ", " + prose.Count(b.Learners, "learner")
	}
	return text
}

// promisesOf compares a run as a whole with its plan.
func promisesOf(r *runs.Record, plan *planfile.Plan, restored *runs.Plan, t *tree) []promise {
	var out []promise
	if r.State != runs.RunOK {
		return nil // the steps have what was promised of each
	}
	planned, perhaps, made, otherwise := 0, 0, 0, 0
	took := timeWorked(r)
	for _, s := range t.steps {
		if s.willChange() {
			planned++
		} else if s.mayChange() {
			perhaps++
		}
		if s.change() != nil && s.place() != engine.InRescue {
			made++
		}
		if s.role() == engine.Confirm {
			took = max(0, took-s.took()) // the plan does not count the time for answers
		}
		if s.Task.Status != runs.OK || s.Plan == nil {
			continue
		}
		otherwise += lists.Count(stepPromises(s, r), func(p promise) bool { return !p.Kept && !p.Time })
	}
	if total := plan.Outlook(restored).Total; total.Takes > 0 {
		promised, _, _ := strings.Cut(render.Duration(total), ";")
		out = append(out, promise{"Duration", promised, span(took), tookAsExpected(total.Takes.Seconds(), took), true})
	}
	out = append(out, promise{"Changes", orMore(fmt.Sprint(planned), perhaps), fmt.Sprint(made), planned <= made && made <= planned+perhaps, false})
	if text, kept := lowestMeasured(r, plan); text != "" {
		for _, l := range render.Headline(restored) {
			if l.Label == "Tolerates" {
				out = append(out, promise{"Tolerated failures", l.Texts[0], text, kept, false})
			}
		}
	}
	for _, o := range plan.Outputs {
		v, err := o.Value.Decode()
		real, known := r.Outputs[o.Name]
		if err != nil || !known || o.Sensitive {
			continue
		}
		if p, same := compare("Output "+o.Name, v, real); !same {
			out = append(out, p)
		}
	}
	values := promise{"Results that differ from the plan", "none", "none", true, false}
	if otherwise > 0 {
		values.Measured, values.Kept = fmt.Sprintf("%d; see the steps", otherwise), false
	}
	return append(out, values)
}

// orMore adds a number of changes that depend on what the run finds.
func orMore(text string, perhaps int) string {
	if perhaps > 0 {
		text += fmt.Sprintf(", and up to %d more if they are needed", perhaps)
	}
	return text
}

// lowestMeasured says how few failures the cluster tolerated, and for how long; "" if that is not
// recorded. kept reports whether the plan had said so.
func lowestMeasured(r *runs.Record, plan *planfile.Plan) (text string, kept bool) {
	budgets := lists.Map(r.Budgets, func(b runs.BudgetAt) world.Budget { return b.Budget })
	lowest, known := lowestTolerance(budgets)
	if !known {
		return "", false
	}
	promised := []world.Budget{plan.Cluster.Budget}
	for _, s := range plan.Steps {
		for _, b := range []*world.Budget{s.Before, s.During, s.After} {
			if b != nil && s.Place != engine.InRescue {
				promised = append(promised, *b)
			}
		}
	}
	least, known := lowestTolerance(promised)
	kept = !known || lowest >= least
	switch {
	case lowest < 0:
		return "for " + span(r.Exposed) + " no member could fail; for a part of that, there was no quorum", kept
	case lowest == 0:
		return "for " + span(r.Exposed) + ", one more failure would have stopped all writes", kept
	}
	return "at least " + prose.Count(lowest, "failure"), kept
}

func lowestTolerance(budgets []world.Budget) (lowest int, known bool) {
	for _, b := range budgets {
		if b.Known && b.Voters > 0 && (!known || b.Tolerance() < lowest) {
			lowest, known = b.Tolerance(), true
		}
	}
	return lowest, known
}

package planfile

import (
	"cmp"
	"fmt"
	"maps"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/redact"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
)

// New returns the saved form of a plan, with its hash and no approvals.
func New(p *runs.Plan, o Origin) (*File, error) {
	w := writer{scrub: cmp.Or(o.Scrub, &runs.Scrubber{})}
	w.scrub.AddPlan(p)
	plan, err := w.plan(p, o)
	if err != nil {
		return nil, err
	}
	plan.shortenDiffs()
	f := &File{Version: Version, Plan: plan}
	if f.written, err = prose.JSON(plan); err != nil {
		return nil, err
	}
	f.Hash = hashOf(f.written)
	return f, nil
}

// writer turns what the engine has planned into the saved form. It leaves out what is secret.
type writer struct {
	scrub *runs.Scrubber
}

func markIf(sensitive bool, v cty.Value) cty.Value {
	if !sensitive || v == cty.NilVal {
		return v
	}
	return v.Mark(engine.Sensitive)
}

func (w writer) plan(p *runs.Plan, o Origin) (Plan, error) {
	pr := p.Program
	plan := Plan{
		Etcdplay: o.Version, Made: o.Made.UTC(), Run: Run{ID: p.Identity.ID, StartedAt: p.Identity.StartedAt.UTC(), User: p.Identity.User},
		Playbook:   Playbook{Name: pr.Name, Version: pr.Version, Language: pr.Language, File: pr.File, Digest: pr.Digest},
		Invocation: o.Invocation, StateDir: o.StateDir, Inventory: pr.Inventory, Templates: pr.Templates, Changes: pr.Changes, Read: pr.Read,
		Cluster: newCluster(pr.Cluster.Name, &p.Cluster, p.Before), Counts: p.Counts, Decisions: redact.Decisions(w.scrub, p.Decisions),
	}
	plan.Headline = runs.Headline{Text: w.scrub.String(p.Headline.Text), WayBack: w.scrub.String(p.Headline.WayBack), Loses: w.scrub.String(p.Headline.Loses)}
	// The values are used again, so only what is certainly a secret is removed.
	plan.Invocation.Vars = lists.Map(o.Invocation.Vars, func(v string) string { return redact.Own(w.scrub, v) })
	for _, in := range pr.Inputs {
		sensitive := in.Sensitive || in.Value.ContainsMarked()
		v, err := encodeValue(redact.MarkResults(w.scrub, nil, markIf(sensitive, in.Value)))
		if err != nil {
			return Plan{}, fmt.Errorf("variable %s: %w", in.Name, err)
		}
		plan.Inputs = append(plan.Inputs, Input{Name: in.Name, Value: *v, Source: in.Source, Sensitive: sensitive})
	}
	always, stops := describeStops(p)
	plan.IfStopped = w.scrub.String(always)
	for i := range p.Entries {
		s, err := w.step(p.Entries[i])
		if err != nil {
			return Plan{}, fmt.Errorf("%s: %w", p.Entries[i].Address, err)
		}
		s.IfStopped = w.scrub.String(stops[i])
		if o.Expect != nil {
			s.Expected = o.Expect(&p.Entries[i])
		}
		plan.Steps = append(plan.Steps, s)
	}
	for _, out := range p.Outputs {
		v, err := encodeValue(redact.MarkOutput(w.scrub, markIf(out.Sensitive, out.Value)))
		if err != nil {
			return Plan{}, fmt.Errorf("output %s: %w", out.Name, err)
		}
		plan.Outputs = append(plan.Outputs, Output{Name: out.Name, Value: *v, Sensitive: out.Sensitive, Waits: out.Waits, Varies: varies(p, out.Name)})
	}
	for _, d := range p.Notes {
		text := d.Summary
		if d.Detail != "" {
			text += ": " + d.Detail
		}
		plan.Notes = append(plan.Notes, w.scrub.String(text))
	}
	return plan, nil
}

// varies reports whether an output depends on a task that reads, or that adapts to what it finds.
func varies(p *runs.Plan, output string) bool {
	for _, o := range p.Program.Outputs {
		if o.Name != output {
			continue
		}
		for _, task := range o.Value.Tasks() {
			for _, e := range p.Entries {
				rest, ok := strings.CutPrefix(e.Address, "task."+task)
				if ok && (rest == "" || strings.ContainsAny(rest[:1], "[/")) && (e.Effect == engine.Read || e.Adapts) {
					return true
				}
			}
		}
	}
	return false
}

func newCluster(name string, c *world.Cluster, b world.Budget) Cluster {
	found := Cluster{Name: name, Budget: b}
	if !c.Known {
		return found
	}
	found.ID = c.ID
	for _, m := range c.Members {
		found.Members = append(found.Members, Member{
			ID: m.ID, Name: m.Name, Host: m.Host, PeerURLs: m.PeerURLs, Learner: m.Learner, Healthy: m.Health == world.Healthy, Version: m.Version,
		})
	}
	return found
}

func (w writer) step(e runs.Entry) (Step, error) {
	redact.MaskEntry(w.scrub, e.Definition, &e)
	s := Step{
		Kind: e.Kind, Depth: e.Depth, Number: e.Number, Address: e.Address, Name: e.Name, Place: e.Place, Type: e.Type,
		Effect: e.Effect, Role: e.Role, Host: e.Host, Perhaps: e.Perhaps, Parallel: e.Parallel, Skipped: e.Skipped, Needed: e.Needed, ByModel: e.ByModel,
		Later: e.Later, Adapts: e.Adapts, Summary: w.scrub.String(e.Summary), Evidence: e.Evidence, Own: e.Own, Unjudged: e.Unjudged,
		Also: w.scrub.String(e.Also), IsPreparation: e.IsPreparation,
		Waits: e.Waits, Checks: lists.Map(e.Checks, w.scrub.String), Before: e.Before, After: e.After, During: e.During,
	}
	if e.Action != (engine.Action{}) {
		s.Action = &Action{Do: w.scrub.String(e.Action.Do), Whom: w.scrub.String(e.Action.Whom)}
	}
	for _, d := range e.Details {
		s.Details = append(s.Details, Detail{Name: d.Name, Value: w.scrub.String(d.Value)})
	}
	diffs := e.Diffs
	if e.Diff != nil {
		diffs = []engine.Diff{*e.Diff}
	}
	for _, d := range diffs {
		s.Diffs = append(s.Diffs, Diff{
			Path: w.scrub.String(d.Path), Action: w.scrub.String(d.Action), Before: w.scrub.Known(d.Before), After: w.scrub.Known(d.After),
			Exists: d.Exists, Removed: d.Removed, OfSeveral: e.Diff == nil,
		})
	}
	for _, c := range e.Verdict.Checks {
		c.Text = w.scrub.String(c.Text)
		s.Rules = append(s.Rules, c)
	}
	if e.Definition != nil {
		s.mayDiffer, s.varying = evaluate.MayDifferFromPlan(e.Definition, e.Args), evaluate.ListVarying(e.Definition)
	}
	if e.Definition != nil && e.Definition.Purpose == engine.Informs {
		return s, nil // of a message, only the first line is saved, as a detail
	}
	var err error
	if s.Outline, err = w.outline(e.Outline); err != nil {
		return Step{}, err
	}
	if s.Args, err = encodeValue(redact.MarkArguments(w.scrub, e.Definition, withoutNulls(e.Args))); err != nil {
		return Step{}, err
	}
	s.Results, err = encodeValue(redact.MarkResults(w.scrub, e.Definition, withoutNulls(e.Results)))
	return s, err
}

// withoutNulls returns an object without the attributes that are null. Most arguments are not
// written, and the types of these would be half of the document.
func withoutNulls(v cty.Value) cty.Value {
	plain, marks := v.Unmark()
	if v == cty.NilVal || plain.IsNull() || !plain.IsKnown() || !plain.Type().IsObjectType() {
		return v
	}
	attrs := plain.AsValueMap()
	maps.DeleteFunc(attrs, func(_ string, a cty.Value) bool { return a.IsNull() })
	return cty.ObjectVal(attrs).WithMarks(marks)
}

// encodeValue encodes v, nil if there is none, without what is sensitive or not known.
func encodeValue(v cty.Value) (*Value, error) {
	if v == cty.NilVal {
		return nil, nil
	}
	plain, marks := v.UnmarkDeepWithPaths()
	out := &Value{}
	if len(marks) > 0 {
		whole := plain
		out.whole = func() cty.Value { return whole }
	}
	plain, err := cty.Transform(plain, func(p cty.Path, e cty.Value) (cty.Value, error) {
		if e.IsKnown() {
			return e, nil
		}
		out.Unknown = append(out.Unknown, journal.PathText(p))
		return cty.NullVal(e.Type()), nil
	})
	if err != nil {
		return nil, err
	}
	if out.Value, err = journal.Encode(plain.MarkWithPaths(marks)); err != nil {
		return nil, err
	}
	return out, nil
}

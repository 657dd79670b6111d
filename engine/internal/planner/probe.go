package planner

import (
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
)

// planProbes notes before which changes the run makes a start probe, and warns where it cannot.
func (m *planner) planProbes() {
	if m.env.Prober == nil || m.isAbort() {
		return
	}
	var entries []*Entry
	var changes []engine.Step
	var removal *Entry // the latest one
	var beforeRemoval, seen []string
	for e := range m.plan.usualEntries() {
		seen = append(seen, e.Address)
		if !isChange(e) {
			continue
		}
		if e.Definition.Purpose == engine.RemovesMember {
			removal, beforeRemoval = e, seen[:len(seen)-1]
		}
		step := newStep(e)
		hasTemplate := step.Deed.File != "" || e.drafted != cty.NilVal
		if removal != nil && hasTemplate && mayBeKnownAfter(e, beforeRemoval) {
			removal.probeIsProvisional = true
			step.Args = withContent(step.Args)
		}
		entries, changes = append(entries, e), append(changes, step)
	}
	probes := m.env.Prober.Plan(m.plan.Program.Cluster, changes)
	for i, e := range entries {
		e.probe = probes[i]
		switch {
		case e.probe.Host == "" || e.Recorded:
		case e.probe.WhyNot == "":
			e.Details = append(e.Details, engine.Detail{Name: "first", Value: describeProbe(e.probe)})
		case len(m.plan.Failed) == 0: // else the plan lacks the later tasks
			m.addWarnings(engine.Diagnostics{WarnOfNoProbe(e.probe)})
		}
	}
}

func describeProbe(p engine.StartProbe) string {
	text := "a start probe proves that etcd can start on " + p.Host
	for _, edit := range p.Edits {
		if edit.Perhaps && !edit.Idle && edit.Deed.File != "" {
			return text + ", if the run knows by then whether it writes " + edit.Deed.File
		}
	}
	return text
}

// WarnOfNoProbe returns the warning for a probe that cannot be made.
func WarnOfNoProbe(p engine.StartProbe) engine.Diagnostic {
	return engine.Diagnostic{
		Severity: engine.Warning, Summary: "The start of etcd on " + p.Host + " is not probed",
		Detail: engine.Capitalize(p.WhyNot) + ". If the new member cannot start, you find out only after the old member is removed.",
	}
}

func newStep(e *Entry) engine.Step {
	step := engine.Step{
		Type: e.Type, Host: e.Host, Purpose: e.Definition.Purpose, Deed: e.Deed(),
		Interrupts: e.Verdict.Interrupts, Idle: !e.Needed && !e.Recorded && !e.Open, Perhaps: e.Perhaps,
	}
	if e.Args == cty.NilVal {
		return step
	}
	args := e.Args
	if e.drafted != cty.NilVal {
		args = e.drafted
	}
	step.Args, _ = args.UnmarkDeep()
	for name, v := range evaluate.Attributes(args) {
		if v.ContainsMarked() {
			step.Sensitive = append(step.Sensitive, name)
		}
	}
	return step
}

// mayBeKnownAfter reports whether the run knows more of a task that writes a file, once it has done these tasks.
func mayBeKnownAfter(e *Entry, done []string) bool {
	isDone := func(task string) bool {
		return slices.ContainsFunc(done, func(address string) bool { return evaluate.BelongsTo(address, []string{task}) })
	}
	waitsForCaller := e.Depth > 0 && !e.Args.IsWhollyKnown()
	return e.Perhaps || waitsForCaller || slices.ContainsFunc(e.Waits, isDone)
}

// withContent returns the arguments with a draft in the place of content of which nothing is known yet.
func withContent(args cty.Value) cty.Value {
	attrs := evaluate.Attributes(args)
	if content, has := attrs["content"]; has && !content.IsKnown() {
		attrs["content"] = cty.StringVal(engine.UnknownText)
	}
	return cty.ObjectVal(attrs)
}

// isChange reports whether the entry is a changing task of the usual course of the run.
func isChange(e *Entry) bool {
	if e.Kind != TaskEntry || e.Skipped || e.Place != engine.InPhase {
		return false
	}
	return e.Effect == engine.Change || e.Effect == engine.Destroy
}

// ProbeBefore returns the start probe that precedes the change of an entry.
func ProbeBefore(e *Entry) engine.StartProbe { return e.probe }

// HasProvisionalProbe reports whether the files of the entry's probe depend on earlier tasks. The run then plans the
// probe again, when it has their results.
func HasProvisionalProbe(e *Entry) bool {
	return e.probeIsProvisional && e.probe.Host != "" && e.probe.WhyNot == ""
}

package render

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
)

// rememberFailure keeps a failure for the end of the run.
func (r *Reporter) rememberFailure(e *runs.Entry, ev runs.Event) {
	if ev.How == runs.Ignored {
		r.ignored = lists.AppendNew(r.ignored, ev.Address)
		return
	}
	if e.Kind == runs.CallEntry && len(ev.Diagnostics) == 0 {
		return // the task in the called playbook has reported the reason
	}
	if runs.IsHook(ev.Address) { // only its last try counts
		r.failed = slices.DeleteFunc(r.failed, func(before runs.Event) bool { return before.Address == ev.Address })
	}
	if ev.Status != runs.OK && ev.Status != runs.Skipped && ev.Place == engine.InPhase {
		// A failure of the way back follows the one that the summary is about.
		isFirst := !slices.ContainsFunc(r.failed, func(before runs.Event) bool { return !runs.IsHook(before.Address) })
		r.failed = append(r.failed, ev)
		if isFirst && e.Kind != runs.CallEntry && !runs.IsHook(ev.Address) { // else it is the phase that has called the one that was rescued
			r.phase = ev.Phase
		}
	}
}

// change is a task that has changed something, with the address of its phase.
type change struct{ phase, task, address string }

// rememberChange keeps a change for the end of the run.
func (r *Reporter) rememberChange(e *runs.Entry, ev runs.Event) {
	r.reached = append(r.reached, ev.Address)
	switch {
	case !ev.Changed || e.Kind == runs.CallEntry || runs.IsHook(ev.Address):
	case ev.Place == engine.InPhase:
		r.changes = append(r.changes, change{runs.CallPath(ev.Address) + "phase." + ev.Phase, e.Name + onHost(ev.Host, e.Name), ev.Address})
	default:
		r.undoes = r.undoes || ev.Place == engine.InRescue
	}
}

// onHost returns " on HOST", unless there is no host or the task's name has it.
func onHost(host, name string) string {
	if host == "" || strings.Contains(name, host) {
		return ""
	}
	return " on " + host
}

// forgetRescued forgets the changes of a phase whose rescue has run, unless that has only read.
func (r *Reporter) forgetRescued(phase string) {
	if r.undoes {
		r.changes = slices.DeleteFunc(r.changes, func(c change) bool { return c.phase == phase })
	}
	r.undoes = false
}

// summaryText returns the end of a run: outputs, duration, and for how long the cluster could
// not tolerate a failure.
func (r *Reporter) summaryText(ev runs.Event) string {
	var b strings.Builder
	if r.abridged != nil {
		b.WriteString(r.abridged.unlisted.describe())
	} else if len(r.outputs) > 0 {
		b.WriteString("\n")
	}
	for _, o := range r.outputs {
		b.WriteString(Output(o) + "\n")
	}
	b.WriteString("\n")
	p := r.Screen.Paint
	if ev.Failure != nil && ev.Failure.IsDown {
		b.WriteString(p.red("The cluster is down") + ", as far as this machine can see: no quorum answers.\n")
	}
	switch {
	case ev.Status != runs.OK:
		fmt.Fprintf(&b, "%s after %s.", p.red("Stopped"), Span(ev.Elapsed))
	case ev.Failure != nil:
		fmt.Fprintf(&b, "%s after %s.", p.red("Closed with failures"), Span(ev.Elapsed))
	default:
		fmt.Fprintf(&b, "%s in %s.", p.green("Done"), Span(ev.Elapsed))
	}
	switch {
	case ev.Status == runs.OK && ev.After != nil:
		b.WriteString(" " + describeRestored(*ev.After, ev.Exposed))
	case ev.Exposed > 0:
		fmt.Fprintf(&b, " For %s the cluster could not tolerate a failure.", Span(ev.Exposed))
		if ev.NoQuorum > 0 {
			fmt.Fprintf(&b, " For %s of that it had no quorum. That was an outage for its clients.", Span(ev.NoQuorum))
		}
	case ev.Status == runs.OK && ev.Blind:
		b.WriteString(" For some time no member answered, so it is not known whether the cluster could tolerate a failure throughout.")
	case ev.Status == runs.OK:
		b.WriteString(" The cluster could tolerate a failure throughout.")
	}
	b.WriteString("\n")
	if len(r.ignored) > 0 {
		fmt.Fprintf(&b, "%s %s.\n", p.yellow("Ignored failures:"), strings.Join(r.ignored, ", "))
	}
	if ev.Message != "" {
		b.WriteString(ev.Message + "\n")
	}
	return b.String()
}

// describeRestored describes the cluster after a run that found none at its beginning.
func describeRestored(now world.Budget, exposed time.Duration) string {
	text := "No cluster answered at the beginning. The cluster now "
	if now.Tolerance() < 0 {
		return text + "has no quorum."
	}
	text += "tolerates " + describeFailures(now.Tolerance())
	if exposed > 0 && now.Tolerance() > 0 {
		return text + "; for " + Span(exposed) + " it did not."
	}
	return text + "."
}

// failureText returns what went wrong, where, what rescue has done, and how to continue.
func (r *Reporter) failureText(ev runs.Event) string {
	f := ev.Failure
	if f == nil {
		return ""
	}
	var b strings.Builder
	hasFinding := slices.ContainsFunc(r.failed, func(end runs.Event) bool { return len(end.Diagnostics) > 0 })
	for _, end := range r.failed {
		isConsequence := hasFinding && end.Status == runs.Failed && len(end.Diagnostics) == 0 // it would bury the cause
		if !isConsequence {
			b.WriteString("\n" + r.Failure(end))
		}
	}
	switch {
	case len(ev.Diagnostics) > 0:
		b.WriteString("\n" + r.Findings(ev.Diagnostics))
	case len(r.failed) == 0 && ev.Status != runs.OK:
		b.WriteString("\n" + r.Findings(engine.Diagnostics{{
			Severity: engine.Error, Summary: "Run " + string(ev.Status), Detail: explainStatus(ev.Status, f.Cause), Subject: f.Subject, Task: f.Address,
		}}))
	}
	findings := b.String()
	b.Reset()
	if len(f.Undone) > 0 {
		undone := lists.AppendNew(nil, f.Undone...) // a resumed run may have rescued the phase before
		fmt.Fprintf(&b, "\n  Phase %q is not done. Its cleanup ran: %s.\n", r.phase, strings.Join(undone, ", "))
		for _, address := range undone {
			if did := r.undid[address]; did != "" {
				fmt.Fprintf(&b, "    %s: %s\n", address[strings.LastIndex(address, "/")+1:], did)
			}
		}
	}
	const incomplete = "\n  The cleanup is incomplete: these tasks failed, and %s: %s.\n"
	if retried := lists.Without(f.Owing, f.NotRetried...); len(retried) > 0 {
		next := "resume retries them first"
		if ev.Status == runs.OK { // an abort
			next = "the run is closed, so do their work manually unless their errors advise otherwise"
		}
		fmt.Fprintf(&b, incomplete, next, strings.Join(retried, ", "))
	}
	if len(f.NotRetried) > 0 {
		fmt.Fprintf(&b, incomplete, "they are not retried, so do their work manually", strings.Join(f.NotRetried, ", "))
	}
	if f.GoOn != "" {
		how, closes := f.Advice, strings.HasPrefix(f.GoOn, advice.Command("abort", ev.RunID))
		if len(f.Undone) > 0 && len(f.Owing) == 0 && !closes && f.WayBack == "" {
			how = fmt.Sprintf("A resume starts again with phase %q. %s", r.phase, how)
		}
		if f.WayBack == "" && len(f.Spared) == 0 {
			how = r.describeRest(f) + " " + how
		}
		fmt.Fprintf(&b, "\n  %s\n\n    %s\n", how, f.GoOn)
	}
	return findings + r.Screen.Warn.Wrap(b.String())
}

// explainStatus returns the cause of an end, unless that would only repeat the title above it.
func explainStatus(status runs.Status, cause string) string {
	if cause == string(status) {
		return ""
	}
	return cause
}

// describeRest says what became of the changes that the run had made before it stopped, without
// those of phases that were rescued. A resume may stop before it has come to all changes of earlier processes.
func (r *Reporter) describeRest(f *runs.Failure) string {
	const mostNamed = 4
	remaining := lists.Filter(r.changes, func(c change) bool { return !slices.Contains(f.Discarded, c.address) })
	names := lists.Map(remaining, func(c change) string { return c.task })
	names = append(names, lists.Without(f.Earlier, r.reached...)...)
	switch n := len(names); {
	case n == 0:
		return "Nothing else was changed."
	case n == 1:
		return "The change that the run had completed before was not undone: " + names[0] + "."
	case n > mostNamed:
		return fmt.Sprintf("The %d changes that the run had completed before were not undone; the last was %s.", n, names[n-1])
	}
	return fmt.Sprintf("The %d changes that the run had completed before were not undone: %s.", len(names), strings.Join(names, ", "))
}

// Failure describes a failed task: its findings, and below their first line the task, its
// host, the attempt and the time that it took.
func (r *Reporter) Failure(ev runs.Event) string {
	where := ev.Address + "  " + ev.Type + prose.OnHost(ev.Host)
	if ev.Attempt > 0 {
		where += fmt.Sprintf(", attempt %d", ev.Attempt)
	}
	where += ", " + Span(ev.Elapsed)
	ds := ev.Diagnostics
	if len(ds) == 0 {
		ds = engine.Diagnostics{{Severity: engine.Error, Summary: "Task " + string(ev.Status), Detail: explainStatus(ev.Status, ev.Message)}}
	}
	ds = slices.Clone(ds)
	for i, d := range ds {
		// The line below the first has the host already.
		ds[i].Notes = slices.DeleteFunc(slices.Clone(d.Notes), func(n string) bool { return n == "on host "+ev.Host })
	}
	first, rest, _ := strings.Cut(r.Findings(ds), "\n")
	return first + "\n\n  " + where + "\n" + rest
}

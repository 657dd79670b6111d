package render

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// Plan returns the text of a plan: its title, the tasks that change something with their
// diffs, the outputs, the counts, and its Summary. With p.Verbose every task is listed. last
// is added to the title: that this is a dry run, or which run it would be. The findings
// that would stop the run are not in it; they are printed after it, with their source. o may be nil.
func (p Paint) Plan(plan *runs.Plan, last string, o *planfile.Outlook) string {
	if len(plan.Failed) > 0 {
		return p.Tasks(plan, last, o)
	}
	return p.Tasks(plan, last, o) + p.Summary(plan, o)
}

// Tasks is Plan without the summary.
func (p Paint) Tasks(plan *runs.Plan, last string, o *planfile.Outlook) string {
	plan = cleanPlan(plan)
	w := planWriter{Paint: p}
	w.writeLine("", p.bold(cleanLine(Title(plan.Program)))+"  "+last)
	if read := plan.Program.Read; read != "" {
		w.writeLine("  ", readFromHosts(read))
	}
	for _, c := range plan.Program.Changes {
		w.writeLine("  ", Change(c))
	}
	listed := listedEntries(plan, p.Verbose)
	for i := 0; i < len(plan.Entries); i++ {
		e := &plan.Entries[i]
		if e.Depth == 0 && !p.Verbose && len(plan.Failed) == 0 {
			w.foldCall()
			if listed[i] && e.Kind == runs.CallEntry {
				w.call = writtenCall{entry: e, from: w.text.Len(), at: w.position}
			}
		}
		switch n := countFinished(plan.Entries[i:]); {
		case n > 0:
			w.writePhase(strings.Repeat("    ", e.Depth), e)
			i += n
		case listed[i]:
			w.writeEntry(e)
			if p.Verbose && o != nil {
				w.writeOutlook(e, o.Expected[i], o.Stops[i])
			}
		case e.Place == engine.InRescue && (i == 0 || plan.Entries[i-1].Place != engine.InRescue):
			w.foldRescue(plan.Entries[i:])
		}
	}
	if len(plan.Failed) > 0 {
		return p.Wrap(w.text.String())
	}
	w.foldCall()
	outputs := plan.Outputs
	if plan.HasNothingToDo() && plan.Headline.Text != "" && !p.Verbose { // the headline says it better
		outputs = slices.DeleteFunc(slices.Clone(outputs), isEmptyOutput)
	}
	if !p.Verbose {
		outputs = slices.DeleteFunc(slices.Clone(outputs), isNullOutput)
	}
	w.writeOutputs(outputs)
	w.writeLine("", "")
	counts := Counts(plan.Counts)
	if slices.Contains(listed, false) {
		counts += " --verbose lists all."
	}
	w.writeLine("", counts)
	if o != nil && p.Verbose && o.IfStopped != "" {
		w.writeLine("", "")
		w.writeLine("", strings.Join(breakLine(p.withoutSecrets(o.IfStopped), cmp.Or(p.Width, 100), 0), "\n"))
	}
	return p.Wrap(w.text.String())
}

// writeOutlook writes how long a task takes, and what holds if the run ends there.
func (w *planWriter) writeOutlook(e *runs.Entry, x *planfile.Expected, stopped string) {
	margin := strings.Repeat("    ", e.Depth) + beneath
	if x != nil && willChange(e) {
		w.writeLine(margin, "takes "+describeExpected(x))
	}
	if stopped == "" {
		return
	}
	for _, line := range breakLine(margin+"if it stops here: "+w.withoutSecrets(stopped), cmp.Or(w.Width, len(margin)+100), len(margin)+2) {
		w.writeLine("", w.faint(line))
	}
}

// listedEntries reports which entries have a line of their own: all, or those that change
// something, ask, or need attention, with the headings above them.
func listedEntries(plan *runs.Plan, all bool) []bool {
	listed := make([]bool, len(plan.Entries))
	failing := len(plan.Entries) // the phase in which the run would stop is listed as a whole
	if len(plan.Failed) > 0 {
		failing = 0
		for i, e := range plan.Entries {
			if e.Kind == runs.PhaseEntry && e.Depth == 0 {
				failing = i
			}
		}
	}
	var phases, calls [maxDepth]int // by depth: the headings above an entry, as their place from 1; 0 is none
	for i := range plan.Entries {
		e := &plan.Entries[i]
		switch e.Kind {
		case runs.PhaseEntry:
			phases[e.Depth] = i + 1
		case runs.CallEntry:
			calls[e.Depth], phases[e.Depth+1] = i+1, 0
		}
		switch {
		case all, e.Open, e.Doubt != "", e.Others != "", i >= failing:
			listed[i] = true
		case e.Kind != runs.TaskEntry:
			listed[i] = e.Owed || e.Closes
		case e.Place == engine.InRescue && e.Perhaps: // only if its phase fails
		default:
			listed[i] = !e.Skipped && (willChange(e) || e.Recorded && isChange(e) || e.Role == engine.Confirm || e.Evidence && !e.Recorded)
		}
		if !listed[i] || all {
			continue
		}
		for _, above := range append(phases[:e.Depth+1:e.Depth+1], calls[:e.Depth]...) {
			if above > 0 {
				listed[above-1] = true
			}
		}
	}
	return listed
}

// readFromHosts says what the hosts have and the inventory does not state.
func readFromHosts(read string) string { return "read from the hosts: " + diag.Clean(read) }

// Change is one thing that a site playbook changes, on one line.
func Change(c engine.SiteChange) string {
	what := c.What
	if c.Why != "" {
		what += ": " + prose.OneLine(c.Why)
	}
	return fmt.Sprintf("%-8s %s  (%s line %d)", c.Kind, diag.Clean(what), diag.Clean(c.File), c.Line)
}

// Title names a program and what it works on.
func Title(pr *engine.Program) string {
	words := []string{"Playbook", pr.Name}
	if pr.Version != "" {
		words = append(words, pr.Version)
	}
	if pr.Cluster.Name != "" {
		words = append(words, "on cluster", pr.Cluster.Name)
	}
	return strings.Join(words, " ")
}

// Counts sums up a plan in one sentence.
func Counts(c runs.Counts) string {
	before := ""
	switch {
	case c.Done+c.Open == 0:
	case c.Open > 0:
		before = fmt.Sprintf("%s done, %d started. Left: ", prose.Count(c.Done, "task"), c.Open)
	default:
		before = prose.Count(c.Done, "task") + " done. Left: "
	}
	return before + fmt.Sprintf("%s, %s, %s, %d destructive, %s.",
		prose.Count(c.Reads, "read"), prose.Count(c.Checks, "check"), prose.Count(c.Changes, "change"),
		c.Destructive, prose.Count(c.Questions, "question"))
}

// maxDepth is more than playbooks may call each other.
const maxDepth = 16

// planWriter remembers what it has written as far as headings depend on it.
type planWriter struct {
	Paint
	position
	text  bytes.Buffer
	call  writtenCall // that is being written; its entry is nil if there is none
	shown writtenCall // the last one that was written in full
}

type position struct {
	depth  int
	places [maxDepth]engine.Place // by depth: the part of the phase that the last task was in
	cleans bool                   // the phase's rescue is run for certain
	begun  bool                   // the next task needs no blank line before it
}

// countFinished returns the number of entries after a phase's that need no line, because all
// tasks of the phase are done; zero if one is not.
func countFinished(entries []runs.Entry) int {
	if e := entries[0]; e.Kind != runs.PhaseEntry || e.Skipped || e.Owed || e.Closes {
		return 0
	}
	n := 0
	for _, e := range entries[1:] {
		if e.Depth < entries[0].Depth || e.Kind == runs.PhaseEntry && e.Depth == entries[0].Depth {
			break
		}
		if !e.Recorded {
			return 0
		}
		n++
	}
	if n > 0 {
		entries[0].Recorded = true
	}
	return n
}

func (w *planWriter) writeLine(indent, s string) {
	w.text.WriteString(strings.TrimRight(indent+s, " "))
	w.text.WriteByte('\n')
}

func (w *planWriter) writeEntry(e *runs.Entry) {
	indent := strings.Repeat("    ", e.Depth)
	if e.Kind == runs.PhaseEntry {
		w.writePhase(indent, e)
		return
	}
	if e.Depth < w.depth || !w.begun {
		w.writeLine("", "")
	}
	if e.Place != w.places[e.Depth] {
		switch e.Place {
		case engine.InRescue:
			when := "  if this phase fails:"
			if w.cleans {
				when = "  because this phase did not finish:"
			}
			w.writeLine(indent, when)
		case engine.InAlways:
			w.writeLine(indent, "  always, at the end:")
		}
	}
	w.depth, w.places[e.Depth], w.begun = e.Depth, e.Place, true
	w.writeLine(indent, w.taskLine(e, subjectOf(e)))
	for _, s := range w.detailLines(e) {
		w.writeLine(indent+beneath, s)
	}
}

// foldRescue writes one line for the tasks that run only if their phase fails.
func (w *planWriter) foldRescue(entries []runs.Entry) {
	n := slices.IndexFunc(entries, func(e runs.Entry) bool { return e.Place != engine.InRescue })
	if n < 0 {
		n = len(entries)
	}
	if changes := slices.ContainsFunc(entries[:n], func(e runs.Entry) bool { return willChange(&e) }); !changes || !w.begun {
		return
	}
	w.writeLine(strings.Repeat("    ", entries[0].Depth), w.faint("  if this phase fails: "+prose.Count(n, "more task")))
}

func (w *planWriter) writePhase(indent string, e *runs.Entry) {
	w.depth, w.places[e.Depth], w.begun = e.Depth, engine.InPhase, true
	w.cleans = e.Owed || e.Closes
	w.writeLine("", "")
	if e.Name == "" {
		return
	}
	name := "Phase " + e.Name
	switch {
	case e.Skipped:
		name += " (skipped)"
	case e.Recorded:
		name += " (done)"
	case e.Closes:
		name += " (its cleanup runs, then the run is closed)"
	case e.Owed:
		name += " (its cleanup is finished first, then it starts again)"
	case e.Perhaps:
		name += " (perhaps)"
	}
	w.writeLine(indent, w.bold(name))
}

func (w *planWriter) writeOutputs(outs []runs.PlannedOutput) {
	if len(outs) == 0 {
		return
	}
	w.writeLine("", "")
	for _, o := range outs {
		w.writeLine("", Output(o))
	}
}

func isNullOutput(o runs.PlannedOutput) bool {
	return !o.Sensitive && Value(o.Value, o.Waits) == "null"
}

// isEmptyOutput reports whether an output is an empty list or map.
func isEmptyOutput(o runs.PlannedOutput) bool {
	return !o.Sensitive && slices.Contains([]string{"[]", "{}"}, Value(o.Value, nil))
}

// Output is one output on one line.
func Output(o runs.PlannedOutput) string {
	value := "(sensitive)"
	switch {
	case o.Name == "inventory_hosts": // far too long for a line
		value = "(changes for the inventory are shown after the run)"
	case !o.Sensitive:
		value = Value(o.Value, o.Waits)
	}
	return "Output " + o.Name + " = " + value
}

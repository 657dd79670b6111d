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
	w.writeTitle(plan, last)
	listed := p.listedEntries(plan)
	due := slices.Clone(listed)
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
		case listed[i] && !due[i]: // it shares an earlier entry
		case listed[i]:
			if p.Brief {
				e.Details = mergeHostDetails(plan.Program, e.Details)
			}
			shared := p.shareEntry(plan.Program, plan.Entries[i:], due[i:])
			w.writeEntry(asOneTask(plan.Program, shared.rounds), shared.lines)
			if p.Verbose && o != nil {
				w.writeOutlook(e, o.Expected[i], o.Stops[i])
			}
		case e.Place == engine.InRescue && (i == 0 || plan.Entries[i-1].Place != engine.InRescue):
			w.foldRescue(plan.Entries[i:])
		}
	}
	if len(plan.Failed) > 0 {
		if p.Brief {
			w.text.WriteString(countUnlisted(plan.Entries, listed).describe())
		}
		return p.Wrap(w.text.String())
	}
	w.foldCall()
	w.writeOutputs(p.listShownOutputs(plan))
	w.writeGap()
	counts := Counts(plan.Counts)
	if n := countUnlisted(plan.Entries, listed).skipped; p.Brief && n > 0 {
		counts += fmt.Sprintf(" %d skipped.", n)
	}
	const hint = " --verbose lists all."
	takesLine := p.Brief && p.Width > 0 && len(counts+hint) > p.Width
	if slices.Contains(listed, false) && !takesLine {
		counts += hint
	}
	w.writeLine("", counts)
	if warning := warnOfEvenSize(plan); warning != "" {
		w.writeLine("", p.yellow("Warning:")+" "+warning)
	}
	if o != nil && p.Verbose && o.IfStopped != "" {
		w.writeLine("", "")
		w.writeLine("", strings.Join(breakLine(p.withoutSecrets(o.IfStopped), cmp.Or(p.Width, 100), 0), "\n"))
	}
	return p.Wrap(w.text.String())
}

func (w *planWriter) writeTitle(plan *runs.Plan, last string) {
	w.writeLine("", w.bold(cleanLine(Title(plan.Program)))+"  "+last)
	if read := plan.Program.Read; read != "" {
		w.writeLine("  ", readFromHosts(read))
	}
	for _, c := range plan.Program.Changes {
		w.writeLine("  ", Change(c))
	}
}

func (p Paint) listShownOutputs(plan *runs.Plan) []runs.PlannedOutput {
	outputs := plan.Outputs
	if plan.HasNothingToDo() && plan.Headline.Text != "" && !p.Verbose { // the headline says it better
		outputs = slices.DeleteFunc(slices.Clone(outputs), isEmptyOutput)
	}
	if !p.Verbose {
		outputs = slices.DeleteFunc(slices.Clone(outputs), isNullOutput)
	}
	if p.Brief {
		outputs = slices.DeleteFunc(outputs, isUnknownOutput)
	}
	return outputs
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
func (p Paint) listedEntries(plan *runs.Plan) []bool {
	all := p.Verbose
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
		case all, e.Open, e.Doubt != "", e.Others != "":
			listed[i] = true
		case i >= failing:
			listed[i] = !p.Brief || !isUneventful(e)
		case e.Kind != runs.TaskEntry:
			listed[i] = e.Owed || e.Closes || isOutlinedCall(*e)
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

// isUneventful reports whether an entry is skipped, or is a check that holds.
func isUneventful(e *runs.Entry) bool {
	return e.Skipped || (e.Role == engine.Assert && subjectOf(e) == "holds")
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
		followsFailure := e.Place == engine.InRescue && (e.Perhaps || e.Skipped) // the summary names a way back
		if !e.Recorded && !followsFailure {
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

// writeGap writes the blank line between two parts of a plan, unless the plan is brief.
func (w *planWriter) writeGap() {
	if !w.Brief {
		w.writeLine("", "")
	}
}

func (w *planWriter) writeEntry(e *runs.Entry, details []string) {
	indent := strings.Repeat("    ", e.Depth)
	if e.Kind == runs.PhaseEntry {
		w.writePhase(indent, e)
		return
	}
	if e.Depth < w.depth || !w.begun {
		w.writeGap()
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
	for _, s := range details {
		w.writeLine(indent+w.detailMargin(), s)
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
	if e.Name == "" {
		w.writeLine("", "")
		return
	}
	w.writeGap()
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
	w.writeGap()
	for _, o := range outs {
		w.writeLine("", Output(o))
	}
}

func isNullOutput(o runs.PlannedOutput) bool {
	return !o.Sensitive && Value(o.Value, o.Waits) == "null"
}

// isUnknownOutput reports whether the plan knows nothing of an output.
func isUnknownOutput(o runs.PlannedOutput) bool {
	return !o.Sensitive && Value(o.Value, o.Waits) == After(o.Waits)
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
		value = unescapeCommands(Value(o.Value, o.Waits))
	}
	return "Output " + o.Name + " = " + value
}

// unescapeCommands lets an operator paste the etcdplay commands in a quoted text. Control characters stay escaped.
func unescapeCommands(quoted string) string {
	unescape := strings.NewReplacer(`\\`, `\`, `\"`, `"`, "$${", "${", "%%{", "%{")
	parts := strings.Split(quoted, "`")
	for i := 1; i < len(parts)-1; i += 2 {
		if strings.HasPrefix(parts[i], "etcdplay ") {
			parts[i] = unescape.Replace(parts[i])
		}
	}
	return strings.Join(parts, "`")
}

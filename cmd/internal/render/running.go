package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/charmbracelet/x/ansi"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// In a plain output (a file, a pipe, a CI log), a waiting task has a line this often at first.
const plainEvery = 5 * time.Second

// messageWidth is how much of a long message is below a task's line. The end of the run
// shows a failure's message in full.
const messageWidth = 160

// Reporter shows a run while it happens: one line for each task that ends, and until then
// what it waits for. Event must get the events in order, one at a time; Tick may be called
// from another goroutine. A task that ends before the next Tick has no live line, so that a
// fast run does not flicker.
type Reporter struct {
	Screen *Screen
	// Numbers is the number of each task in the plan that was shown, by address.
	Numbers map[string]int
	// Role returns the role of a task type, for events that have only the type's name.
	Role func(typeName string) engine.Role
	// Fold shows a phase that has succeeded as one line, for a terminal.
	Fold bool
	// ShowNull also prints the outputs that are null.
	ShowNull bool
	// Below returns lines to show below the running task; it may be nil.
	Below func(now time.Time) []string
	// Findings writes diagnostics with their source.
	Findings func(engine.Diagnostics) string

	mu      sync.Mutex
	entries map[string]*runs.Entry // by address, of the tasks that run
	running []*live                // in the order of their start
	place   engine.Place
	part    string // calls and phase that the last line belongs to
	outputs []runs.PlannedOutput
	failed  []runs.Event      // ends of tasks that failed outside rescue and always
	ignored []string          // addresses of the tasks whose failure was ignored
	phase   string            // that the failure happened in
	undid   map[string]string // what rescue and always tasks have done, by address
	reached []string          // addresses of the tasks that this process has ended or replayed
	changes []change          // that the run has made; none of a phase whose rescue has changed something
	undoes  bool              // the rescue that runs has changed something
	folding folding

	abridged *abridged // nil if every task is listed
}

// Event shows one event.
func (r *Reporter) Event(ev runs.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.Screen
	r.releaseHeld(ev)
	switch ev.Kind {
	case runs.RunStart:
		r.forgetProcess()
		s.Print(s.Paint.Wrap(r.runTitle(ev)))
	case runs.PhaseStart:
		r.place = engine.InPhase
		r.beginFolding(ev)
		r.printHeading(ev, r.phaseHeading(ev))
		r.drawLive(ev.Time)
	case runs.TaskStart:
		r.startTask(ev)
	case runs.TaskProgress:
		r.showProgress(ev)
		r.drawLive(ev.Time)
	case runs.TaskEnd:
		r.endTask(ev)
	case runs.PhaseEnd:
		r.endPhase(ev)
	case runs.Finding:
		if ev.Status == runs.Rescued {
			r.changes = slices.DeleteFunc(r.changes, func(c change) bool { return c.address == ev.Address })
		}
		if ev.Status == runs.OK { // a playbook's message, which may have a command to copy
			s.Print(ev.Message + "\n")
			break
		}
		s.Tell(r.findingText(ev))
	case runs.Asked:
		if s.Live && r.Below != nil {
			break // the lines below have it, as long as it waits
		}
		s.Tell("The run waits for an answer: " + ev.Message + "\n")
	case runs.OutputsKnown:
		r.outputs = ev.Outputs
		if !r.ShowNull {
			r.outputs = slices.DeleteFunc(slices.Clone(r.outputs), isNullOutput)
		}
	case runs.Summary:
		r.printFolded()
		s.Show()
		s.Print(s.Paint.Wrap(r.summaryText(ev)) + s.Paint.carryOverText(ev.CarryOver))
		s.Tell(r.failureText(ev))
	}
}

func (r *Reporter) endPhase(ev runs.Event) {
	if ev.Status == runs.Rescued {
		r.phase = ev.Phase // also where the operator stopped it, and no task failed
		r.forgetRescued(ev.Address)
	}
	r.dropHeading(ev.Address)
	switch isFolded := r.foldPhase(ev); {
	case isFolded, ev.Status == runs.OK:
	case ev.Status != runs.Skipped:
		r.printHeadings()
		r.printOrFold(fmt.Sprintf("%sPhase %s: %s\n", indentOf(ev.Address), ev.Phase, r.phaseStatus(ev)))
	case r.abridged == nil:
		r.printOrFold(indentOf(ev.Address) + "  skipped\n")
	}
}

// forgetProcess forgets what an earlier process of the run has left.
func (r *Reporter) forgetProcess() {
	r.printFolded()
	r.Screen.Show()
	r.part, r.place = "/", engine.InPhase // no phase is called so
	r.entries, r.running, r.failed, r.undid, r.reached, r.changes, r.undoes = nil, nil, nil, nil, nil, nil, false
}

// Tick redraws the live line, for its clock.
func (r *Reporter) Tick(now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.drawLive(now)
}

func (r *Reporter) runTitle(ev runs.Event) string {
	text := r.Screen.Paint.bold("Run " + ev.RunID)
	if ev.Message != "" {
		text += ": " + ev.Message
	}
	return "\n" + text + "\n"
}

func (r *Reporter) phaseHeading(ev runs.Event) string {
	r.part = runs.CallPath(ev.Address) + ev.Phase
	return "\n" + indentOf(ev.Address) + r.Screen.Paint.bold("Phase "+ev.Phase) + "\n"
}

func (r *Reporter) findingText(ev runs.Event) string {
	if len(ev.Diagnostics) == 0 {
		return r.Screen.Warn.Wrap(ev.Message + "\n")
	}
	return r.Findings(ev.Diagnostics)
}

func (r *Reporter) phaseStatus(ev runs.Event) string {
	word := map[runs.Status]string{
		runs.Rescued:    "failed; its cleanup has run",
		runs.UnknownEnd: "left open: the effect of its last task is not known",
	}[ev.Status]
	if ev.Status == runs.Rescued && !slices.ContainsFunc(r.failed, func(end runs.Event) bool { return end.Status != runs.Interrupted }) {
		word = "stopped; its cleanup has run"
	}
	word = cmp.Or(word, string(ev.Status))
	if ev.Message != "" {
		word += " (" + ev.Message + ")"
	}
	return word
}

func (r *Reporter) startTask(ev runs.Event) {
	if r.entries == nil {
		r.entries = map[string]*runs.Entry{}
	}
	e := ev.Entry
	if e == nil {
		e = &runs.Entry{
			Kind: runs.TaskEntry, Address: ev.Address, Name: ev.Address[len(runs.CallPath(ev.Address)):],
			Type: ev.Type, Effect: ev.Effect, Host: ev.Host, Role: r.Role(ev.Type),
		}
		if e.Role == engine.Calls {
			e.Kind = runs.CallEntry
		}
	}
	r.entries[ev.Address] = e
	if e.Role == engine.Confirm { // the operator has to see what came before
		if ev.Status != runs.Skipped {
			r.printHeadings()
		}
		r.printFolded()
	}
	if e.Kind != runs.CallEntry {
		r.running = append(r.running, &live{entry: e, since: ev.Time, told: ev.Time})
		return
	}
	if ev.Status == runs.Skipped {
		return // one line at its end says so
	}
	// The playbook's own tasks follow, so its line is a heading above them.
	shown := *e
	shown.Number = r.Numbers[ev.Address]
	text := r.sectionHeading(ev) + indentOf(ev.Address) + r.Screen.Paint.taskLine(&shown, "") + "\n"
	if e.Summary != "" {
		text += indentOf(ev.Address) + r.Screen.Paint.detailMargin() + e.Summary + "\n"
	}
	r.printHeading(ev, text)
}

// sectionHeading returns what is between a task and the one before it: a blank line, the
// heading of a part of their phase, or nothing.
func (r *Reporter) sectionHeading(ev runs.Event) string {
	if runs.IsHook(ev.Address) { // it runs in the middle of a phase
		return ""
	}
	gap := ""
	if part := runs.CallPath(ev.Address) + ev.Phase; part != r.part {
		// Back from a called playbook, or a task outside any phase.
		r.part, gap = part, "\n"
	}
	if ev.Place == r.place {
		return gap
	}
	r.place = ev.Place
	switch ev.Place {
	case engine.InRescue:
		return gap + indentOf(ev.Address) + "  because this phase failed:\n"
	case engine.InAlways:
		return gap + indentOf(ev.Address) + "  always, at the end:\n"
	}
	return gap
}

func (r *Reporter) showProgress(ev runs.Event) {
	for _, l := range r.running {
		if l.entry == r.entries[ev.Address] {
			l.takeProgress(ev, r.Screen)
		}
	}
}

func (r *Reporter) endTask(ev runs.Event) {
	e := r.entries[ev.Address]
	if e == nil {
		r.startTask(ev)
		e = r.entries[ev.Address]
	}
	r.running = slices.DeleteFunc(r.running, func(l *live) bool { return l.entry == e })
	if r.folding.phase == "" {
		r.Screen.Show()
	}
	delete(r.entries, ev.Address)
	r.folding.countTask(e, ev)

	r.rememberFailure(e, ev)
	r.rememberChange(e, ev)
	if e.Place != engine.InPhase && ev.Status == runs.OK {
		if r.undid == nil {
			r.undid = map[string]string{}
		}
		r.undid[ev.Address] = e.Summary
	}
	r.dropHeading(ev.Address)
	if e.Kind == runs.CallEntry && ev.Status == runs.OK {
		return
	}
	shown := *e
	shown.Number = r.Numbers[ev.Address]
	shown.Perhaps, shown.Needed = false, ev.How != runs.Already
	shown.Skipped, shown.Recorded = ev.Status == runs.Skipped, ev.How == runs.Recorded
	ended := endedTask{&shown, ev, r.endLines(&shown, ev)}
	if r.abridged != nil {
		r.abridgeTask(ended)
	} else {
		r.printTask(ended)
	}
	if r.folding.phase != "" {
		r.drawLive(ev.Time)
	}
}

// printTask prints the lines of a task, below its headings.
func (r *Reporter) printTask(t endedTask) {
	r.printHeadings()
	p, margin := r.Screen.Paint, indentOf(t.end.Address)
	if runs.IsHook(t.end.Address) {
		margin, t.entry.Name = indentOf(strings.TrimPrefix(r.part, "/")), t.end.Address
	}
	var b strings.Builder
	b.WriteString(r.sectionHeading(t.end))
	b.WriteString(margin + p.taskLine(t.entry, r.describeEnd(t.entry, t.end)) + "\n")
	for _, line := range t.lines {
		b.WriteString(margin + p.detailMargin() + line + "\n")
	}
	r.printOrFold(b.String())
}

// describeEnd returns the end of a finished task's line: its subject and its result.
func (r *Reporter) describeEnd(e *runs.Entry, ev runs.Event) string {
	if e.Skipped {
		return ""
	}
	p := r.Screen.Paint
	what := subjectOf(e)
	switch {
	case e.Role != engine.Assert:
	case ev.Status == runs.OK:
		what = "holds"
	case ev.IsFailedCheck():
		what = "check failed"
	case what == "holds":
		what = "" // whether it holds is not what failed
	}
	var how string
	switch {
	case ev.How == runs.Ignored:
		how = p.yellow("failed, ignored")
	case ev.Status == runs.Failed || ev.Status == runs.Refused:
		how = p.red(strings.ToUpper(string(ev.Status)) + " after " + Span(ev.Elapsed))
	case ev.Status == runs.UnknownEnd:
		how = p.red("UNKNOWN after " + Span(ev.Elapsed))
	case ev.Status == runs.Interrupted:
		how = p.yellow("interrupted after " + Span(ev.Elapsed))
	case ev.How == runs.Recorded:
		return fmt.Sprintf("%-*s %s", r.subjectWidth(), what, p.faint("done before"))
	case ev.How == runs.Already:
		how = p.faint("unchanged, " + Span(ev.Elapsed))
	case ev.How == runs.LeftOut:
		how = p.yellow("left out")
	case ev.How == runs.Reconciled:
		how = p.green("found done, " + Span(ev.Elapsed))
	default:
		how = p.faint(Span(ev.Elapsed))
	}
	if ev.Attempt > 1 {
		how += p.faint(fmt.Sprintf(", attempt %d", ev.Attempt))
	}
	return fmt.Sprintf("%-*s %s", r.subjectWidth(), what, how)
}

// subjectWidth is the width of a subject, so that the time after it still fits a terminal.
func (r *Reporter) subjectWidth() int {
	const widest, before, after = 34, len(beneath) + nameWidth + 1, len(" 1m10s ")
	width := cmp.Or(r.Screen.Width, r.Screen.Paint.Width)
	if width == 0 {
		return widest
	}
	return max(0, min(widest, width-before-after))
}

// endLines returns the lines below a finished task's line.
func (r *Reporter) endLines(e *runs.Entry, ev runs.Event) []string {
	if e.Skipped || ev.How == runs.Recorded {
		return nil
	}
	var lines []string
	switch {
	case e.Role == engine.Assert && ev.Status != runs.OK && ev.Place != engine.InPhase:
		// The end of the run shows only the first failure.
		lines = append(lines, ev.Message)
	case e.Role == engine.Assert || e.Kind == runs.CallEntry:
	case ev.Status == runs.OK && strings.Contains(ev.Message, "`"): // a command must not be cut
		lines = append(lines, ev.Message)
	case ev.Message != "":
		lines = append(lines, ansi.Truncate(ev.Message, messageWidth, "…"))
	case e.Summary != "" && !e.ByModel && !e.Later:
		lines = append(lines, e.Summary)
	}
	if q := Quorum(ev.Before, ev.After); q != "" {
		lines = append(lines, q)
	}
	return lines
}

package render

import (
	"cmp"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// abridged is the state of a run that lists only what changes, fails or takes time.
type abridged struct {
	program  *engine.Program
	planned  map[string]runs.Entry // by address
	headings []heading             // that no listed task has followed yet
	held     []endedTask           // parallel rounds of one task, which are going to share a line
	unlisted unlisted
}

// heading is the line of a phase, or of a call of a playbook.
type heading struct{ address, text string }

// endedTask is a task as its line shows it, the event of its end, and the lines below it.
type endedTask struct {
	entry *runs.Entry
	end   runs.Event
	lines []string
}

// Abridge makes r count the tasks that quickly succeed without a change, instead of listing them. r also does not repeat
// the details of plan, so the caller must have shown that plan. Call it before the first event.
func (r *Reporter) Abridge(plan *runs.Plan) {
	r.abridged = &abridged{program: plan.Program, planned: map[string]runs.Entry{}}
	for _, e := range plan.Entries {
		r.abridged.planned[e.Address] = e
	}
}

// printHeading prints the heading that an event begins. An abridged run waits until there is something below it.
func (r *Reporter) printHeading(ev runs.Event, text string) {
	if r.abridged == nil {
		r.printOrFold(text)
		return
	}
	r.abridged.headings = append(r.abridged.headings, heading{ev.Address, strings.TrimPrefix(text, "\n")})
	isLive := r.folding.phase != "" && len(r.folding.lines) == 0
	if isLive || r.place != engine.InPhase {
		r.printHeadings()
	}
}

// printHeadings prints the headings that wait.
func (r *Reporter) printHeadings() {
	if r.abridged == nil {
		return
	}
	for _, h := range r.abridged.headings {
		r.printOrFold(h.text)
	}
	r.abridged.headings = nil
}

// dropHeading forgets the heading of a phase or a call that has ended, if it still waits.
func (r *Reporter) dropHeading(address string) {
	if a := r.abridged; a != nil {
		a.headings = slices.DeleteFunc(a.headings, func(h heading) bool { return h.address == address })
	}
}

// abridgeTask counts a task, holds it for the other rounds, or prints it.
func (r *Reporter) abridgeTask(t endedTask) {
	a := r.abridged
	planned := a.planned[t.end.Address]
	if t.isUneventful(&planned) {
		a.unlisted.add(t.entry)
		return
	}
	isShown := willChange(&planned) || (planned.Role == engine.Confirm && !planned.Skipped)
	if t.isPlainSuccess() && isShown {
		t.lines = lists.Without(t.lines, planned.Summary, Quorum(planned.Before, planned.After))
	}
	isParallel := planned.Parallel > 1 && !planned.Own && taskOfRound(t.end.Address, t.end.Host) != ""
	if !isParallel || !t.isPlainSuccess() {
		r.printHeld()
		r.printTask(t)
		return
	}
	if len(a.held) > 0 && !a.held[0].endsLike(t) {
		r.printHeld()
	}
	a.held = append(a.held, t)
}

// isPlainSuccess reports whether a task has succeeded at its first attempt, outside any cleanup.
func (t endedTask) isPlainSuccess() bool {
	isUnusual := t.end.How == runs.LeftOut || t.end.How == runs.Reconciled || t.end.Attempt > 1
	return t.end.Status == runs.OK && t.end.Place == engine.InPhase && !isUnusual
}

// isUneventful reports whether the end of a task tells an operator nothing.
func (t endedTask) isUneventful(planned *runs.Entry) bool {
	switch {
	case t.entry.Recorded:
		return true
	case t.entry.Skipped:
		isPromised := willChange(planned) && !planned.Perhaps
		return !isPromised
	case !t.isPlainSuccess(), t.end.Changed, t.end.Elapsed >= quick:
		return false
	case planned.Own, runs.IsHook(t.end.Address), t.entry.Role == engine.Confirm:
		return false
	case isChange(t.entry):
		return t.end.How == runs.Already && !willChange(planned) && !slices.ContainsFunc(t.lines, hasCaveat)
	}
	return len(t.lines) == 0
}

// hasCaveat reports whether a task says more than that it has nothing to do, as in "already configured, but etcd does not
// run with these settings yet".
func hasCaveat(line string) bool {
	return strings.Contains(line, "; ") || strings.Contains(line, ", but ")
}

func (t endedTask) endsLike(other endedTask) bool {
	return t.end.How == other.end.How && slices.Equal(t.lines, other.lines)
}

// releaseHeld prints the held rounds before an event that is not about their task, or if another round is much slower.
func (r *Reporter) releaseHeld(ev runs.Event) {
	if r.abridged == nil || len(r.abridged.held) == 0 {
		return
	}
	first := r.abridged.held[0].end
	isSameTask := strings.HasPrefix(ev.Address, taskOfRound(first.Address, first.Host)+"[")
	if !isSameTask || ev.Time.Sub(first.Time) >= plainEvery {
		r.printHeld()
	}
}

// printHeld prints one line for the held rounds, with the time of the slowest.
func (r *Reporter) printHeld() {
	held := r.abridged.held
	if len(held) == 0 {
		return
	}
	r.abridged.held = nil
	slices.SortFunc(held, func(a, b endedTask) int { return cmp.Compare(a.entry.Number, b.entry.Number) })
	slowest := slices.MaxFunc(held, func(a, b endedTask) int { return cmp.Compare(a.end.Elapsed, b.end.Elapsed) })
	slowest.entry = asOneTask(r.abridged.program, lists.Map(held, func(t endedTask) *runs.Entry { return t.entry }))
	r.printTask(slowest)
}

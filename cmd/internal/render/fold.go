package render

import (
	"fmt"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// folding is the running phase of a run on a terminal. Its lines are live, and become one
// line once the phase has succeeded. If it fails, or asks, they are printed in full.
type folding struct {
	phase     string // "" if no phase is being folded
	began     time.Time
	lines     []string
	actions   Deeds // of the tasks that were done
	others    otherChanges
	unchanged int
}

// printOrFold prints text, or adds it to the phase that is being folded.
func (r *Reporter) printOrFold(text string) {
	if r.folding.phase == "" {
		r.Screen.Print(r.Screen.Paint.Wrap(text))
		return
	}
	live := Paint{Width: r.Screen.width() - 1, screen: r.Screen} // see Screen.fitLine
	r.folding.lines = append(r.folding.lines, strings.Split(strings.TrimSuffix(live.Wrap(text), "\n"), "\n")...)
}

// beginFolding begins to fold a phase. The phases of a called playbook belong to the one that
// calls it.
func (r *Reporter) beginFolding(ev runs.Event) {
	if r.Fold && r.folding.phase == "" && runs.CallPath(ev.Address) == "" {
		r.folding = folding{phase: ev.Phase, began: ev.Time}
	}
}

// printFolded prints the lines of the phase that is being folded, if there is one.
func (r *Reporter) printFolded() {
	lines := r.folding.lines
	r.folding = folding{}
	if len(lines) > 0 {
		r.Screen.Show()
		r.Screen.Print(strings.Join(lines, "\n") + "\n")
	}
}

// countTask notes a task that has ended in the phase that is being folded.
func (f *folding) countTask(e *runs.Entry, ev runs.Event) {
	switch {
	case f.phase == "" || e.Kind != runs.TaskEntry || ev.Status != runs.OK:
	case !ev.Changed:
		f.unchanged++
	default:
		f.others.add(e)
		f.actions.Add(e.Action, e.Own)
	}
}

// foldPhase ends the phase that is being folded: with one line if it has succeeded, else
// with all of its lines. It reports whether the phase's end is shown by that.
func (r *Reporter) foldPhase(ev runs.Event) bool {
	f := &r.folding
	if f.phase == "" || runs.CallPath(ev.Address) != "" {
		return false
	}
	if ev.Status != runs.OK && ev.Status != runs.Skipped {
		r.printFolded()
		return false
	}
	what := strings.Join(f.actions.Describe(), ", ")
	switch {
	case ev.Status == runs.Skipped:
		what = "skipped"
	case what == "" && len(f.others.all) > 0:
		what = strings.Join(listWords(f.others.all), ", ")
	case what == "":
		what = prose.Count(f.unchanged, "read") + " and checks"
		if f.unchanged == 1 {
			what = "1 read or check"
		}
	}
	p := r.Screen.Paint
	const margin = 28
	line := fmt.Sprintf("%-19s %s", "Phase "+f.phase, p.faint(fmt.Sprintf("%6s", Span(ev.Time.Sub(f.began)))))
	width := max(r.Screen.width()-margin, 20)
	what = strings.Join(breakLine(p.withoutSecrets(what), width, 0), "\n"+strings.Repeat(" ", margin))
	r.folding = folding{}
	r.Screen.Show()
	r.Screen.Print(p.bold(line) + "  " + what + "\n")
	return true
}

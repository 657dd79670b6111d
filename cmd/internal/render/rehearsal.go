package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/charmbracelet/x/ansi"

	"github.com/etcdplay/etcdplay/cmd/internal/rehearsal"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// Rehearsal shows what a rehearsal has found: how long the changes took, what to do if the run stops,
// and last what would fail.
func (p Paint) Rehearsal(r *rehearsal.Result) string {
	var parts []string
	if len(r.Steps) > 0 {
		parts = append(parts, p.rehearsedSteps(r))
	}
	if len(r.Stops) > 0 {
		parts = append(parts, p.rehearsedStops(r.Stops))
	}
	if text := Outside(r.LeftOut, r.RanOutside); text != "" {
		parts = append(parts, p.Wrap(text))
	}
	for _, f := range r.Findings {
		parts = append(parts, p.rehearsedFinding(f))
	}
	switch {
	case r.Fails() && len(r.LeftOut) > 0:
		parts = append(parts, p.Wrap("A task that is left out has empty results, which can be the cause. A playbook can test run.rehearsal.\n"))
	case len(r.LeftOut) > 0:
		parts = append(parts, p.green("Nothing was found that would fail, in the steps that were run.")+"\n")
	case !r.Fails():
		parts = append(parts, p.green("Nothing was found that would fail.")+"\n")
	}
	return "\n" + strings.Join(parts, "\n")
}

// Outside lists the tasks that a run in a sandbox has left out, and those that ran outside of it.
func Outside(leftOut, ran []rehearsal.Outside) string {
	var b strings.Builder
	list := func(heading string, tasks []rehearsal.Outside) {
		if len(tasks) > 0 {
			b.WriteString(heading + "\n")
		}
		for _, t := range tasks {
			b.WriteString("  " + cleanLine(t.String()) + "\n")
		}
	}
	list("Left out, since a sandbox cannot isolate them. These tasks were not run:", leftOut)
	list("Really run on this machine, as in_rehearsal asks:", ran)
	return b.String()
}

func (p Paint) rehearsedFinding(f rehearsal.Finding) string {
	where := strings.Join(slices.DeleteFunc([]string{f.Host, f.Task}, func(s string) bool { return s == "" }), ", ")
	if where != "" {
		where += ": "
	}
	kind := p.red("Would fail:")
	if f.Note {
		kind = "Note:"
	}
	text := kind + " " + where + f.Text + "\n"
	if f.Help != "" {
		text += "  " + f.Help + "\n"
	}
	return p.Wrap(text)
}

// rehearsedSteps lists the steps that changed something; with --verbose all.
func (p Paint) rehearsedSteps(r *rehearsal.Result) string {
	rows := [][]string{{"STEP", "HOST", "TOOK", "NONE MAY FAIL FOR", "NO WRITES FOR"}}
	for _, s := range r.Steps {
		if s.Changed || p.Verbose {
			rows = append(rows, []string{s.Address, cmp.Or(s.Host, "-"), seconds(s.Seconds), secondsOrDash(s.Exposed), secondsOrDash(s.Stall)})
		}
	}
	return p.fitColumns(append(rows, []string{"the whole run", "", seconds(r.Seconds), secondsOrDash(r.Exposed), secondsOrDash(r.Stall)}))
}

func (p Paint) rehearsedStops(stops []rehearsal.Stop) string {
	rows := [][]string{{"IF THE RUN STOPS AT", "AND A MEMBER DIES", "DO", "WHICH TAKES"}}
	var notes []string
	for _, s := range stops {
		do := strings.Join(s.Commands, ", then ")
		switch {
		case s.Status == runs.Skipped:
			do = "not known"
			notes = append(notes, fmt.Sprintf("\nWhat to do after a stop at %s is not known:\n  %s\n", s.Address, s.Message))
		case s.Status != runs.OK:
			tried := cmp.Or(do, "etcdplay resume")
			do = "see below"
			notes = append(notes, fmt.Sprintf("\n%s After a stop at %s, this is not enough: %s\n  %s\n", p.red("Would fail:"), s.Address, tried, s.Message))
		case s.Message != "":
			notes = append(notes, fmt.Sprintf("\nAfter a stop at %s, the first command failed:\n  %s\n", s.Address, s.Message))
		}
		rows = append(rows, []string{s.Address, cmp.Or(s.Killed, "none to spare"), do, secondsOrDash(s.Seconds)})
	}
	return p.fitColumns(rows) + p.Wrap(strings.Join(notes, ""))
}

// fitColumns is columns for the terminal. Columns that do not fit follow in a further table, with the first one again.
func (p Paint) fitColumns(rows [][]string) string {
	pick := func(from, to int) (part [][]string) {
		for _, cells := range rows {
			part = append(part, slices.Concat(cells[:1], cells[from:to]))
		}
		return part
	}
	all := len(rows[0])
	for n := all; p.Width > 0 && n >= 2; n-- {
		switch text := columns(pick(1, n)); {
		case slices.ContainsFunc(strings.Split(text, "\n"), func(line string) bool { return ansi.StringWidth(line) > p.Width }):
		case n == all:
			return text
		default:
			return text + "\n" + p.fitColumns(pick(n, all))
		}
	}
	return columns(rows)
}

// columns aligns rows of cells.
func columns(rows [][]string) string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for _, cells := range rows {
		fmt.Fprintln(w, strings.Join(cells, "\t"))
	}
	// A strings.Builder never fails.
	_ = w.Flush()
	return b.String()
}

func seconds(s float64) string { return Span(time.Duration(s * float64(time.Second))) }

// secondsOrDash leaves out what is no longer than the time between some writes.
func secondsOrDash(s float64) string {
	if s < 0.15 {
		return "-"
	}
	return seconds(s)
}

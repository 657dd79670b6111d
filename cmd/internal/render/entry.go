package render

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rogpeppe/go-internal/diff"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// The columns of a task's line are marker, number, effect and name. Further lines about the
// task are indented by beneath, or by briefBeneath, which leaves room for a path in 80 columns.
const (
	nameWidth    = 28
	beneath      = "                 "
	briefBeneath = "      "
)

// detailMargin returns the indentation of the lines below a task's line.
func (p Paint) detailMargin() string {
	if p.Brief {
		return briefBeneath
	}
	return beneath
}

// markerOf returns the sign at the beginning of a task's line.
func markerOf(e *runs.Entry) string {
	switch {
	case e.Kind == runs.CallEntry && !e.Skipped:
		return ">"
	case e.Skipped || e.Recorded:
		return "."
	case e.Open:
		return "!"
	case e.Role == engine.Confirm:
		return "?"
	case hasNothingToChange(e):
		return "="
	}
	switch e.Effect {
	case engine.Change:
		return "~"
	case engine.Destroy:
		return "-"
	}
	return "="
}

// hasNothingToChange reports whether a change finds the state as wanted, so that the run will
// be held to that. For rescue, always and tasks that perhaps run, the state is not known yet.
func hasNothingToChange(e *runs.Entry) bool {
	return isChange(e) && !e.Needed && !e.Perhaps && e.Place == engine.InPhase && e.Role == engine.Plain
}

// isChange reports whether the entry is a task that is there to change something.
func isChange(e *runs.Entry) bool {
	return e.Kind == runs.TaskEntry && (e.Effect == engine.Change || e.Effect == engine.Destroy)
}

// effectWord returns the word for a task's effect in plans and runs.
func effectWord(e *runs.Entry) string {
	switch {
	case e.Kind == runs.CallEntry && !e.Skipped:
		return "playbook"
	case e.Skipped:
		return "skip"
	case e.Recorded:
		return "done"
	case e.Role == engine.Confirm:
		return "ask"
	case e.Role == engine.Assert:
		return "check"
	case e.Effect == engine.Destroy && !hasNothingToChange(e):
		return "DESTROY"
	}
	return string(e.Effect)
}

// subjectOf returns the end of a task's line: its type and host, or whether a check holds.
func subjectOf(e *runs.Entry) string {
	switch {
	case e.Kind == runs.CallEntry || e.Skipped:
		return ""
	case e.Role == engine.Assert:
		switch {
		case e.Recorded:
			return "held"
		case e.Doubt != "":
			return "fails now"
		}
		return cmp.Or(e.Summary, "holds")
	}
	return e.Type + prose.OnHost(e.Host)
}

// taskLine returns the line of a task. last is its end.
func (p Paint) taskLine(e *runs.Entry, last string) string {
	name := e.Name
	if e.Perhaps {
		name += " (perhaps)"
	}
	number := "  "
	if e.Number > 0 {
		number = fmt.Sprintf("%2d", e.Number)
	}
	colour := func(text string) string { return p.colourByEffect(e.Effect, text) }
	switch {
	case e.Skipped || e.Recorded:
		colour = p.faint
	case hasNothingToChange(e):
		colour = func(text string) string { return text }
	}
	line := fmt.Sprintf("  %s %s  %s %s %s", colour(markerOf(e)), number, colour(fmt.Sprintf("%-8s", effectWord(e))),
		fmt.Sprintf("%-*s", nameWidth, name), last)
	return strings.TrimRight(line, " ")
}

// detailLines returns the lines below the task's line, without indentation.
func (p Paint) detailLines(e *runs.Entry) []string {
	switch {
	case e.Others != "":
		return []string{"not changed: " + e.Others}
	case e.Skipped || e.Recorded:
		return nil
	}
	var lines []string
	if e.Open && e.Closes {
		lines = append(lines, "was started, but its result is not recorded")
	} else if e.Open {
		lines = append(lines, "was started, but its result is not recorded: checks first whether it took effect,", "and asks if that cannot be seen")
	}
	if e.Doubt != "" && e.Verdict.Err() == nil { // else the rules are below
		lines = append(lines, "would fail now: "+e.Doubt)
	}
	if e.Summary != "" && e.Role != engine.Assert {
		lines = append(lines, sourceOf(e)+e.Summary)
	}
	lines = append(lines, outlineLines(e)...)
	if e.LeftOut != "" {
		lines = append(lines, "left out of the rehearsal: it "+e.LeftOut)
	}
	if e.Diff != nil {
		if e.Diff.Action != "" && e.Diff.Action != e.Summary {
			lines = append(lines, e.Diff.Action)
		}
		if e.Diff.Path != "" {
			lines = p.appendPath(lines, e.Diff.Path)
		}
	}
	lines = append(lines, formatDetails(e.Details)...)
	if e.Diff != nil {
		lines = append(lines, p.diffLines(e.Diff)...)
	}
	for _, d := range e.Diffs {
		lines = p.appendPath(lines, d.Path)
		lines = append(lines, p.diffLines(&d)...)
	}
	if q := Quorum(e.Before, e.After); q != "" {
		lines = append(lines, q)
	}
	for _, c := range e.Verdict.Checks {
		if !c.Holds {
			lines = append(lines, p.red("refused by "+c.ID+": "+c.Text))
		}
	}
	if !p.Verbose && !e.Open {
		return lines
	}
	for _, name := range slices.Sorted(maps.Keys(e.Lists)) {
		for _, item := range e.Lists[name] {
			lines = append(lines, cleanLine("  "+name+" "+item))
		}
	}
	if len(e.Waits) > 0 {
		lines = append(lines, "waits for "+strings.Join(waitsInPlaybook(e), ", "))
	}
	return append(lines, e.Checks...)
}

// appendPath adds the path of a file that changes. In a brief plan, it follows a lone verb: "update /etc/default/etcd".
func (p Paint) appendPath(lines []string, path string) []string {
	if p.Brief && len(lines) == 1 && !strings.Contains(lines[0], " ") {
		return []string{lines[0] + " " + path}
	}
	return append(lines, "  path = "+path)
}

// sourceOf says where a read's answer comes from, if not from the live cluster.
func sourceOf(e *runs.Entry) string {
	switch {
	case e.ByModel:
		return "after the planned changes: "
	case e.Later && e.Doubt == "":
		return "known during the run: "
	}
	return ""
}

func formatDetails(ds []engine.Detail) []string {
	width := 0
	for _, d := range ds {
		width = max(width, len(d.Name))
	}
	return lists.Map(ds, func(d engine.Detail) string { return fmt.Sprintf("  %-*s = %s", width, d.Name, d.Value) })
}

// ChangedLines returns the lines in which two texts differ, whatever their line ends are.
func (p Paint) ChangedLines(before, after []byte) string {
	ends := strings.NewReplacer("\r\n", "\n", "\r", "\n")
	return strings.Join(p.diffLines(&engine.Diff{Exists: true, Before: ends.Replace(string(before)), After: ends.Replace(string(after))}), "\n") + "\n"
}

// diffLines returns only the lines of the file that change.
func (p Paint) diffLines(d *engine.Diff) []string {
	shown, _ := d.Changes()
	var lines []string
	text := string(diff.Diff("before", []byte(shown.Before), "after", []byte(shown.After)))
	_, text, _ = strings.Cut(text, "\n+++ after\n")
	for line := range strings.Lines(text) {
		line = cleanCells(strings.TrimSuffix(line, "\n"))
		switch {
		case strings.HasPrefix(line, "-"):
			lines = append(lines, "  "+p.red("- "+line[1:]))
		case strings.HasPrefix(line, "+"):
			lines = append(lines, "  "+p.green("+ "+line[1:]))
		}
	}
	return lines
}

// waitsInPlaybook returns the tasks that the entry waits for, with addresses relative to its
// own playbook.
func waitsInPlaybook(e *runs.Entry) []string {
	to := runs.CallPath(e.Address)
	return lists.Map(e.Waits, func(w string) string { return strings.TrimPrefix(w, to) })
}

// indentOf returns the margin for an address: one step for each call.
func indentOf(address string) string {
	depth := 0
	for to := runs.CallPath(address); to != ""; to = runs.CallPath(strings.TrimSuffix(to, "/")) {
		depth++
	}
	return strings.Repeat("    ", depth)
}

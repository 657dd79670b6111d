package render

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mitchellh/go-wordwrap"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/check"
)

// checkMargin is the column in which the text of a finding begins.
const checkMargin = "          "

// alwaysShown has the codes of the notes that are printed without --verbose.
var alwaysShown = map[string]bool{
	"run-open":         true, // the work is half done, however well the cluster serves
	"run-elsewhere":    true, // the same, on another machine
	"not-in-inventory": true, // playbooks would not manage the member
}

// Check returns the report for people: the verdict, then what is wrong, worst first. width is
// that of the terminal, 0 if there is none. With Verbose it also has the notes and a table of
// the members.
func (p Paint) Check(r check.Report, width int) string {
	var b strings.Builder
	verdict := r.Verdict
	if width > 0 {
		verdict = wordwrap.WrapString(verdict, uint(max(width-1, 20)))
	}
	for line := range strings.SplitSeq(verdict, "\n") {
		b.WriteString(p.bold(p.colourByLevel(r.Level, line)) + "\n")
	}
	if r.LeftOut != "" {
		b.WriteString(p.faint(wrapToScreen(r.LeftOut, width, 0)) + "\n")
	}
	notes := 0
	for _, f := range r.Findings {
		showsNotes := p.Verbose || r.Speed != nil
		if f.Level <= check.Note && !showsNotes && !alwaysShown[f.Code] {
			notes++
			continue
		}
		b.WriteString("\n" + p.finding(f, width))
	}
	if notes > 0 {
		hidden := "note"
		if notes < len(r.Findings) {
			b.WriteString("\n")
		}
		if notes < lists.Count(r.Findings, func(f check.Finding) bool { return f.Level <= check.Note }) {
			hidden = "more note"
		}
		b.WriteString(p.faint(prose.Count(notes, hidden)+", shown with --verbose.") + "\n")
	}
	if r.Speed != nil {
		b.WriteString("\n" + p.speedTable(*r.Speed, width))
	} else if p.Verbose && len(r.Cluster.Members) > 0 {
		b.WriteString("\n" + p.memberTable(r) + "\n" + p.usageTable(r))
	}
	return b.String()
}

// finding returns one finding: what and why, what to do, and the commands for it, which are
// never wrapped.
func (p Paint) finding(f check.Finding, width int) string {
	wrap := func(text string) string {
		lines := wrapToScreen(prose.OneLine(text), width, len(checkMargin))
		return strings.ReplaceAll(lines, "\n", "\n"+checkMargin)
	}
	label := f.Level.String()
	if f.Level > check.Note {
		label = strings.ToUpper(label)
	}
	var text strings.Builder
	text.WriteString(p.colourByLevel(f.Level, fmt.Sprintf("%-*s", len(checkMargin), label)) + wrap(findingText(f)) + "\n")
	for _, clue := range f.Clues {
		text.WriteString(checkMargin + wrap(clue) + "\n")
	}
	if f.Cure != "" {
		text.WriteString(checkMargin + wrap(f.Cure) + "\n")
	}
	for _, command := range f.Commands {
		text.WriteString(checkMargin + "  " + p.cyan(command) + "\n")
	}
	for i, r := range f.Remedies {
		if !slices.Contains(f.Commands, r.Command) {
			intro := "If that does not help:"
			if r.Manual {
				intro = "Alternatively:"
			} else if i == 0 || r.Waits {
				intro = "Then:"
			}
			text.WriteString(checkMargin + intro + "\n" + checkMargin + "  " + p.cyan(r.Command) + "\n")
		}
		text.WriteString(checkMargin + p.faint(wrap(r.Cost)) + "\n")
	}
	if p.Verbose {
		for _, reason := range f.Reasons {
			text.WriteString(checkMargin + p.faint(wrap(reason)) + "\n")
		}
	}
	return text.String()
}

// findingText says in one sentence what is wrong with which member.
func findingText(f check.Finding) string {
	if f.About == "" || f.About == "cluster" || strings.Contains(f.Cause, f.About) {
		return f.Cause
	}
	return f.About + ": " + f.Cause
}

func (p Paint) colourByLevel(l check.Level, text string) string {
	switch l {
	case check.Critical:
		return p.red(text)
	case check.Warning:
		return p.yellow(text)
	}
	return p.green(text)
}

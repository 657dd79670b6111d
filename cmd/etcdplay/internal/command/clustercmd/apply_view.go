package clustercmd

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/mitchellh/go-wordwrap"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/command/clustercmd/drift"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/command/clustercmd/steps"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/check"
)

// differenceMargin is the column of a difference's text, after its subject.
const differenceMargin = 13

func printDifferences(ui *console.Console, cluster string, all []drift.Difference) {
	var text strings.Builder
	text.WriteString("The inventory differs from cluster " + cluster + ":\n")
	var records []render.Record
	for _, d := range all {
		d.History, d.Advice = ui.Selection().Complete(d.History), ui.Selection().Complete(d.Advice)
		text.WriteString("\n" + formatDifference(d, ui.Screen.Width))
		records = append(records, differenceRecord(d))
	}
	ui.Result(text.String(), records...)
}

// formatDifference wraps sentences for a terminal of this width, which is 0 for a pipe. Commands are never wrapped.
func formatDifference(d drift.Difference, width int) string {
	var lines []string
	for _, sentence := range lists.Without(append(append([]string{}, d.Lines...), d.History, d.Advice), "") {
		if width > 0 {
			sentence = wordwrap.WrapString(sentence, uint(max(min(width, 100)-differenceMargin-1, 20)))
		}
		lines = append(lines, strings.Split(sentence, "\n")...)
	}
	if d.Job != nil {
		lines = append(lines, "apply runs: "+d.Job.Command)
		for _, q := range d.Job.Doubts {
			lines = append(lines, "Only if your inventory is current. You have to type: "+q.Typed)
		}
	}
	for _, command := range d.Commands {
		lines = append(lines, "  "+command)
	}
	return fmt.Sprintf("%-*s", differenceMargin, "  "+d.Subject) + strings.Join(lines, "\n"+strings.Repeat(" ", differenceMargin)) + "\n"
}

func differenceRecord(d drift.Difference) render.Record {
	action, job := "manual", cmp.Or(d.Job, &drift.Job{})
	commands, confirm := append([]string{}, d.Commands...), []string{}
	switch {
	case d.Job != nil:
		action, commands = "job", []string{job.Command}
	case d.IsNote:
		action = "none"
	}
	for _, q := range job.Doubts {
		confirm = append(confirm, q.Typed)
	}
	return render.Record{Message: strings.Join(d.Lines, " "), Type: "inventory_difference", Data: map[string]any{
		"subject": d.Subject, "action": action, "playbook": job.Playbook, "vars": append([]string{}, job.Vars...),
		"commands": commands, "confirm": confirm, "advice": d.Advice, "history": d.History,
	}}
}

func stepRecord(s *steps.Step) render.Record {
	return render.Record{Message: s.Remedy.Command, Type: "apply_step", Data: map[string]any{
		"number": s.Number, "playbook": s.Remedy.Playbook, "vars": append([]string{}, s.Remedy.Vars...),
	}}
}

// printCauses prints the findings because of which apply is refused, also those that check would hide as notes.
func printCauses(ui *console.Console, r check.Report) {
	causes := r
	causes.LeftOut, causes.Findings = "", nil
	for _, f := range r.Findings {
		f.Level = max(f.Level, check.Warning)
		causes.Findings = append(causes.Findings, f)
	}
	ui.Result(checkText(ui, causes), render.CheckRecords(r)...)
}

// offerApply ends a check of a cluster for which apply has jobs.
func offerApply(ui *console.Console, f drift.Facts) {
	var text strings.Builder
	for _, d := range drift.Compare(f).Differences {
		if d.Job != nil {
			text.WriteString(formatDifference(drift.Difference{Subject: d.Subject, Lines: d.Lines}, ui.Screen.Width))
		}
	}
	if text.String() != "" {
		ui.Result("\nThe inventory differs from the cluster:\n" + text.String() + "If the inventory is right, this makes the cluster match it:\n  " + f.Selection.Command("apply") + "\n")
	}
}

// applyEnd is how apply has ended, unless it was refused or a job has failed.
type applyEnd struct {
	Jobs      int                // that have run
	Left      []drift.Difference // without notes
	IsPlanned bool               // a dry run has planned a job

	cluster string
	unread  []string // see drift.Comparison
	hasNote bool     // the inventory has an outdated version

	excludesHTTP bool // only a host shows a listener that its member does not advertise
}

func (e applyEnd) describe() (result, sentence string) {
	var done string
	if e.Jobs > 0 {
		done = "Applied in " + prose.Count(e.Jobs, "job") + ". "
	}
	switch {
	case e.IsPlanned:
		return "planned", "That would be the first job. Any further job is planned when the job before it has ended."
	case len(e.Left) > 0:
		left := lists.Union(lists.Map(e.Left, func(d drift.Difference) string { return string(d.Subject) }))
		return "manual", done + "Manual action needed for: " + strings.Join(left, ", ") + ". The list above says what to do."
	}
	if e.hasNote {
		return "matches", cmp.Or(done, "No changes. ") + "Apart from its later version, cluster " + e.cluster + " matches the inventory."
	}
	return "matches", cmp.Or(done, "No changes. ") + "Cluster " + e.cluster + " matches the inventory."
}

func (e applyEnd) describeUnread() string {
	if len(e.unread) == 0 {
		return ""
	}
	what := "the data directory"
	if e.excludesHTTP {
		what += " and listeners with http"
	}
	return " Not compared: " + what + " on " + prose.List(e.unread) + ", where etcdplay cannot log in."
}

func (e applyEnd) text(p render.Paint, isFirst bool) string {
	_, sentence := e.describe()
	sentence += e.describeUnread()
	if isFirst {
		return p.Wrap(sentence) + "\n"
	}
	return "\n" + p.Wrap(sentence) + "\n"
}

func (e applyEnd) record() render.Record {
	result, sentence := e.describe()
	r := render.Record{Message: sentence + e.describeUnread(), Type: "apply_end", Data: map[string]any{
		"result": result, "jobs": e.Jobs, "differences": len(e.Left), "unread": append([]string{}, e.unread...),
	}}
	if result == "manual" {
		r.Level = "warn"
	}
	return r
}

package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/runs"
)

const (
	summaryMargin = 15 // the column in which the text of a fact begins
	// afterSummary is how many rows stay free for what follows: the plan's hash, a blank line and the question.
	afterSummary = 3
)

// Lead returns the first sentence of a plan's summary, without its full stop: the playbook's headline, or else
// the number of changes.
func Lead(plan *runs.Plan) string {
	c := plan.Counts
	switch {
	case plan.HasNothingToDo() && plan.Headline.Text == "":
		return "no changes"
	case plan.HasNothingToDo():
		return "nothing to do: " + plan.Headline.Text
	case plan.Headline.Text != "":
		return plan.Headline.Text
	case c.Changes+c.Destructive > 0 && slices.ContainsFunc(plan.Entries, isOutlinedCall):
		return prose.Count(c.Changes+c.Destructive, "change") + ", and more whose number is known during the run"
	case c.Destructive > 0:
		return fmt.Sprintf("%s, %d of them destructive", prose.Count(c.Changes+c.Destructive, "change"), c.Destructive)
	case c.Changes == 0:
		return "changes that are known during the run"
	}
	return prose.Count(c.Changes, "change")
}

// Summary returns the end of a plan: all that one has to know to answer the question below it. On a terminal it
// is shortened until it fits the screen with that question. o may be nil.
func (p Paint) Summary(plan *runs.Plan, o *planfile.Outlook) string {
	plan = cleanPlan(plan)
	lead := plan.Program.Name
	if name := plan.Program.Cluster.Name; name != "" {
		lead += " on cluster " + name
	}
	title := breakLine(p.withoutSecrets(cleanLine(lead+": "+Lead(plan)+".")), p.Width, 0)
	rows := max(p.Height, 24) - afterSummary
	facts := p.breakFacts(summaryFacts(plan, o, false))
	isTooLong := func() bool { return p.Width > 0 && countRows(slices.Concat(title, factLines(facts)), p.Width) > rows }
	if isTooLong() {
		facts = p.breakFacts(summaryFacts(plan, o, true))
	}
	for isTooLong() && cutLongest(facts) {
	}
	var b strings.Builder
	for _, line := range title {
		b.WriteString("\n" + p.bold(line))
	}
	for _, line := range factLines(facts) {
		b.WriteString("\n" + line)
	}
	return b.String() + "\n"
}

// summaryFacts adds the duration and the warnings to the facts of a plan. The warnings are far above it.
func summaryFacts(plan *runs.Plan, o *planfile.Outlook, isBrief bool) []Fact {
	facts := describePlan(plan, isBrief)
	if len(plan.Later) > 0 && len(plan.Failed) == 0 {
		facts = append(facts, Fact{"Checks", plan.Later})
	}
	if o != nil && o.Total.Tasks > 0 && plan.ChangesSomething() {
		facts = append(facts, Fact{"Takes", []string{Duration(o.Total)}})
	}
	if e, why := plan.FirstObstacle(); e != nil && len(plan.Failed) == 0 {
		unless := "unless this changes"
		if e.Perhaps {
			unless = "if it runs"
		}
		facts = append(facts, Fact{"Would fail", []string{cleanLine(fmt.Sprintf("at %s, %s: %s", e.Address, unless, why))}})
	}
	var risks []string
	if runsOnThisMachine(plan) {
		risks = append(risks, "a sandbox does not isolate commands: they run on this machine")
	}
	if slices.ContainsFunc(plan.Program.Changes, func(c engine.SiteChange) bool { return c.Kind == "skipped" }) {
		risks = append(risks, "the hooks of the inventory are skipped")
	}
	if len(risks) > 0 {
		facts = append(facts, Fact{"Careful", risks})
	}
	warnings := lists.Map(listWarnings(plan), func(title string) string { return title + " (see above the tasks)" })
	if len(warnings) > 0 {
		facts = append(facts, Fact{"Warning", warnings})
	}
	return facts
}

// listWarnings returns the titles of a plan's warnings, each once.
func listWarnings(plan *runs.Plan) (titles []string) {
	for _, d := range plan.Notes {
		title, _, _ := strings.Cut(d.Summary, ": ") // in a saved plan, the detail follows
		titles = lists.AppendNew(titles, cleanLine(title))
	}
	return titles
}

// breakFacts returns the facts with one text for each line.
func (p Paint) breakFacts(facts []Fact) []Fact {
	width := 0
	if p.Width > 0 {
		width = max(p.Width-summaryMargin, 20)
	}
	for i, f := range facts {
		facts[i].Texts = nil
		for _, text := range f.Texts {
			facts[i].Texts = append(facts[i].Texts, breakLine(p.withoutSecrets(text), width, 2)...)
		}
	}
	return facts
}

// cutLongest removes a line from the fact that has the most, and reports whether there was one to remove.
func cutLongest(facts []Fact) bool {
	if len(facts) == 0 {
		return false
	}
	longest := slices.MaxFunc(facts, func(a, b Fact) int { return cmp.Compare(len(a.Texts), len(b.Texts)) })
	n := len(longest.Texts)
	if n <= 2 {
		return false
	}
	i := slices.IndexFunc(facts, func(f Fact) bool { return f.Label == longest.Label })
	facts[i].Texts = append(longest.Texts[:n-2], "… and more: see the tasks above")
	return true
}

func factLines(facts []Fact) (lines []string) {
	for _, f := range facts {
		for _, text := range f.Texts {
			lines = append(lines, fmt.Sprintf("  %-*s%s", summaryMargin-2, f.Label, text))
			f.Label = ""
		}
	}
	return lines
}

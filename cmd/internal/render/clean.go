package render

import (
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// cleanLine returns text that is part of a line, without characters that would control the
// terminal or end the line. What a plan says comes from hosts, and a saved one from other people.
func cleanLine(text string) string {
	return strings.ReplaceAll(diag.Clean(text), "\n", "␊")
}

// cleanPlan returns the plan with all texts that Paint.Plan shows as cleanLine returns them. The
// content of files is cleaned by diffLines.
func cleanPlan(plan *runs.Plan) *runs.Plan {
	c := *plan
	c.Headline = runs.Headline{Text: cleanLine(c.Headline.Text), WayBack: cleanLine(c.Headline.WayBack), Loses: cleanLine(c.Headline.Loses)}
	c.Entries = slices.Clone(plan.Entries)
	for i := range c.Entries {
		e := &c.Entries[i]
		for _, text := range []*string{&e.Name, &e.Type, &e.Host, &e.Summary, &e.Action.Do, &e.Action.Whom, &e.Also, &e.Doubt, &e.Others} {
			*text = cleanLine(*text)
		}
		e.Details = slices.Clone(e.Details)
		for n, d := range e.Details {
			e.Details[n] = engine.Detail{Name: cleanLine(d.Name), Value: cleanLine(d.Value)}
		}
		if e.Diff != nil {
			e.Diff = new(cleanDiff(*e.Diff))
		}
		e.Diffs = lists.Map(e.Diffs, cleanDiff)
	}
	return &c
}

func cleanDiff(d engine.Diff) engine.Diff {
	d.Path, d.Action = cleanLine(d.Path), cleanLine(d.Action)
	return d
}

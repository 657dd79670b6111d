package render

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// Origin says who made a saved plan, for which cluster, and from which inventory and values.
// Defaults are left out.
func (p Paint) Origin(plan *planfile.Plan) string {
	var b strings.Builder
	line := func(label, text string) { fmt.Fprintf(&b, "%-10s %s\n", label, cleanLine(text)) }
	b.WriteString("\n")
	line("Made by", plan.Run.User+" with etcdplay "+plan.Etcdplay)
	inventory := plan.Invocation.Inventory
	if !filepath.IsAbs(inventory) {
		inventory = filepath.Join(plan.Invocation.Dir, inventory)
	}
	line("Inventory", inventory)
	for _, in := range plan.Inputs {
		if in.Source == "default" {
			continue
		}
		value := "(sensitive)"
		if v, err := in.Value.Decode(); err == nil && !in.Sensitive {
			value = Value(v, nil)
		}
		line("Variable", fmt.Sprintf("%s = %s  (%s)", in.Name, value, in.Source))
	}
	return p.Wrap(b.String())
}

// mostDifferences is how many Differences shows: the first ones tell the cause.
const mostDifferences = 20

// Differences returns in which points a saved plan differs from the present, both sides of each.
func (p Paint) Differences(ds []planfile.Difference) string {
	var b strings.Builder
	for i, d := range ds {
		if i == mostDifferences && !p.Verbose {
			fmt.Fprintf(&b, "and %s; --verbose shows all\n", prose.Count(len(ds)-i, "more difference"))
			break
		}
		b.WriteString(p.bold(cleanLine(d.What)) + "\n")
		if !strings.Contains(d.Then+d.Now, "\n") {
			b.WriteString("  planned  " + diag.Clean(d.Then) + "\n  now      " + diag.Clean(d.Now) + "\n")
			continue
		}
		for _, line := range p.diffLines(&engine.Diff{Before: d.Then, After: d.Now, Exists: true}) {
			b.WriteString(line + "\n")
		}
	}
	return b.String()
}

package playbookcmd

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/report"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl"
)

func graphCommand(ui *console.Console) *cobra.Command {
	var dot bool
	cmd := &cobra.Command{
		Use:   "graph PLAYBOOK",
		Short: "show the phases and tasks of a playbook, and their dependencies",
		Long: `Lists the phases and tasks of a playbook in the order in which they run, each
task with the tasks whose results it uses.`,
		Args:              console.Takes(1, 1, "one playbook"),
		ValidArgsFunction: console.CompletePlaybooks,
		RunE: func(_ *cobra.Command, args []string) error {
			pb, _, err := ui.Site.LoadPlaybook(args[0])
			if err != nil {
				return err
			}
			nodes := pb.Graph()
			if dot {
				ui.PrintText("graph", pb.Header.Name, graphDot(pb.Header.Name, nodes))
				return nil
			}
			var records []render.Record
			for _, n := range nodes {
				records = append(records, render.Record{Message: n.Name, Type: "node", Phase: n.Phase, Place: string(n.Place), Task: "task." + n.Name, TaskType: n.Type, Data: n})
			}
			ui.Result(graphText(nodes), records...)
			return nil
		},
	}
	cmd.Flags().BoolVar(&dot, "dot", false, "print a graph in the DOT language of Graphviz")
	return cmd
}

// graphText returns a line for each task, under the same headings as in a plan.
func graphText(nodes []hcl.Node) string {
	var b strings.Builder
	var last hcl.Node
	for i, n := range nodes {
		if i > 0 && n.Phase != last.Phase {
			fmt.Fprintln(&b)
		}
		if n.Phase != "" && (i == 0 || n.Phase != last.Phase) {
			fmt.Fprintf(&b, "Phase %s\n", n.Phase)
		}
		if n.Place != last.Place || n.Phase != last.Phase {
			switch n.Place {
			case engine.InRescue:
				fmt.Fprintln(&b, "  if this phase fails:")
			case engine.InAlways:
				fmt.Fprintln(&b, "  always, at the end:")
			}
		}
		line := fmt.Sprintf("  %s\t%s\t", n.Name, n.Type)
		var what []string
		if n.Calls != "" {
			what = append(what, "calls "+n.Calls)
		}
		if len(n.Uses) > 0 {
			what = append(what, "uses "+strings.Join(n.Uses, ", "))
		}
		fmt.Fprintln(&b, line+strings.Join(what, "; "))
		last = n
	}
	lines := strings.Split(report.Table(b.String()), "\n")
	for i := range lines {
		lines[i] = strings.TrimRight(lines[i], " ")
	}
	return strings.Join(lines, "\n")
}

// graphDot returns a graph: bold arrows are the order, dashed ones the use of results.
func graphDot(name string, nodes []hcl.Node) string {
	var b strings.Builder
	fmt.Fprintf(&b, "digraph %q {\n  rankdir = TB\n  node [shape = box, style = rounded]\n", name)
	for i := 0; i < len(nodes); {
		phase := nodes[i].Phase
		indent := "  "
		if phase != "" {
			fmt.Fprintf(&b, "  subgraph %q {\n    label = %q\n", "cluster_"+phase, phase)
			indent = "    "
		}
		for ; i < len(nodes) && nodes[i].Phase == phase; i++ {
			style := ""
			if nodes[i].Place != engine.InPhase {
				style = ", style = dotted"
			}
			fmt.Fprintf(&b, "%s%q [label = \"%s\\n%s\"%s]\n", indent, nodes[i].Name, nodes[i].Name, nodes[i].Type, style)
		}
		if phase != "" {
			b.WriteString("  }\n")
		}
	}
	before := ""
	for _, n := range nodes {
		if n.Place == engine.InPhase {
			if before != "" {
				fmt.Fprintf(&b, "  %q -> %q [style = bold]\n", before, n.Name)
			}
			before = n.Name
		}
		for _, u := range n.Uses {
			fmt.Fprintf(&b, "  %q -> %q [style = dashed, constraint = false]\n", u, n.Name)
		}
	}
	b.WriteString("}\n")
	return b.String()
}

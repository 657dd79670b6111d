// Package playbookcmd has the commands that help to write and to understand playbooks. They contact no host.
package playbookcmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/render"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl"
)

// Commands returns them in the order of the help text.
func Commands(ui *console.Console) []*cobra.Command {
	return []*cobra.Command{
		sudoersCommand(ui), validateCommand(ui), fmtCommand(ui), showCommand(ui), varsCommand(ui), graphCommand(ui), clctCommand(ui),
		explainCommand(ui), schemaCommand(ui),
	}
}

func validateCommand(ui *console.Console) *cobra.Command {
	return &cobra.Command{
		Use:   "validate PLAYBOOK…",
		Short: "check playbooks, without an inventory or hosts",
		Long: `Checks everything that can be checked without an inventory and without hosts,
and prints all errors at once. For a site playbook it also lists the changes to
the playbook that it extends.`,
		Args:              console.Takes(1, -1, "at least one playbook"),
		ValidArgsFunction: console.CompletePlaybooks,
		RunE: func(_ *cobra.Command, args []string) error {
			code := runs.ExitOK
			for _, ref := range args {
				pb, path, err := ui.Site.LoadPlaybook(ref)
				if err != nil {
					code = max(code, ui.ReportError(err))
					continue
				}
				text := fmt.Sprintf("%s is valid: %s.", path, hcl.Summary(pb))
				lines, data := text+"\n", map[string]any{"playbook": path}
				for _, c := range pb.Changes() {
					lines += "  " + render.Change(c) + "\n"
					data["changes"] = pb.Changes()
				}
				ui.Result(lines, render.Record{Message: text, Type: "valid", Data: data})
			}
			return exit.With(code)
		},
	}
}

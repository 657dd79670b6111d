package playbookcmd

import (
	"fmt"
	"io/fs"
	"strings"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/render"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/playbooks"
)

func showCommand(ui *console.Console) *cobra.Command {
	var resolved bool
	cmd := &cobra.Command{
		Use:   "show PLAYBOOK",
		Short: "print a playbook, or the result of a site playbook",
		Long: `Prints the text of a playbook. With --resolved, a site playbook and the
playbooks that it extends are printed as one playbook, with a comment at each
change of the site playbook: a preset, an override, an added or dropped task.

It also prints a template that comes with the program, such as
templates/etcd-member.conf.tmpl.`,
		Args:              console.Takes(1, 1, "one playbook"),
		ValidArgsFunction: console.CompletePlaybooks,
		RunE: func(_ *cobra.Command, args []string) error {
			if text, err := fs.ReadFile(playbooks.FS, args[0]); err == nil && strings.HasPrefix(args[0], "templates/") {
				ui.PrintFile(string(text), render.Record{Message: args[0], Type: "template", Data: map[string]any{"text": string(text)}})
				return nil
			}
			pb, path, err := ui.Site.LoadPlaybook(args[0])
			if err != nil {
				return err
			}
			text := pb.File.Source
			data := map[string]any{"playbook": path}
			if resolved {
				out, dir, ds := pb.Resolve()
				ui.Findings(ds, pb.Sources())
				text, data["relative_to"] = out, dir
				if changes := pb.Changes(); len(changes) > 0 {
					data["changes"] = changes
				}
			}
			data["text"] = string(text)
			ui.PrintFile(strings.TrimSuffix(string(text), "\n")+"\n", render.Record{Message: fmt.Sprintf("%s: %s", path, hcl.Summary(pb)), Type: "playbook", Data: data})
			return nil
		},
	}
	cmd.Flags().BoolVar(&resolved, "resolved", false, "merge a site playbook with the playbooks that it extends")
	return cmd
}

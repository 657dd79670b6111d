package playbookcmd

import (
	"bytes"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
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

Fragments are then written out too, also for a playbook with errors. The errors
follow on stderr.

It also prints a template or a fragment that comes with the program, such as
templates/etcd-member.conf.tmpl or join/rescue.

With interface/NAME, it lists the variables, phases, tasks, outputs and locals
of a shipped playbook that an extension can rely on.`,
		Args:              console.Takes(1, 1, "one playbook"),
		ValidArgsFunction: console.CompletePlaybooks,
		RunE: func(_ *cobra.Command, args []string) error {
			if kind, text := readPart(ui.Site, args[0]); kind != "" {
				ui.PrintFile(string(text), render.Record{Message: args[0], Type: kind, Data: map[string]any{"text": string(text)}})
				return nil
			}
			pb, path, err := ui.Site.LoadPlaybook(args[0])
			if err != nil {
				if resolved {
					printResolvedWithErrors(ui, args[0])
				}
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
	cmd.Flags().BoolVar(&resolved, "resolved", false, "merge a site playbook with the playbooks that it extends, and write out fragments")
	return cmd
}

// printResolvedWithErrors prints an invalid playbook with its fragments, if they can be read. The errors of
// a copy advise that, because they may have to be fixed in the text of a shipped fragment.
func printResolvedWithErrors(ui *console.Console, ref string) {
	path, read, err := ui.Site.FindPlaybook(ref)
	if err != nil {
		return // the caller reports it
	}
	pb, _ := hcl.Load(path, hcl.Options{Types: ui.Site.Types(), ToolVersion: site.Version(), ReadFile: read, Shipped: playbooks.FS}) // and these too
	text, dir, ds := pb.Resolve()
	if ds.HasErrors() || bytes.Equal(text, pb.File.Source) {
		return
	}
	data := map[string]any{"playbook": path, "relative_to": dir, "text": string(text)}
	ui.PrintFile(string(text), render.Record{Message: path + " has errors.", Type: "playbook", Data: data})
}

// readPart returns the template, interface or fragment that ref names; kind is "" if it names none of them.
func readPart(s site.Site, ref string) (kind string, text []byte) {
	name := strings.TrimPrefix(strings.TrimPrefix(ref, "etcdplay:"), site.ShippedDir)
	if text, err := fs.ReadFile(playbooks.FS, name); err == nil && strings.HasPrefix(name, "templates/") {
		return "template", text
	}
	if text := readInterface(s, name); text != nil {
		return "interface", text
	}
	text, err := site.ReadFile(ref)
	if err != nil {
		ref = "fragments/" + strings.TrimSuffix(strings.TrimPrefix(name, "fragments/"), ".hcl") + ".hcl"
		text, err = fs.ReadFile(playbooks.FS, ref)
	}
	if err == nil && isFragment(ref, text) {
		return "fragment", text
	}
	return "", nil
}

// readInterface returns the promised names for a ref such as "interface/scale", or nil for any other ref.
func readInterface(s site.Site, ref string) []byte {
	name, isInterface := strings.CutPrefix(ref, "interface/")
	if !isInterface || !slices.Contains(site.ListShippedNames(), name) {
		return nil
	}
	pb, _ := hcl.Load(name+".hcl", hcl.Options{Types: s.Types(), ReadFile: playbooks.FS.ReadFile}) // shipped playbooks are valid
	return []byte(strings.Join(pb.ListPromisedNames(), "\n") + "\n")
}

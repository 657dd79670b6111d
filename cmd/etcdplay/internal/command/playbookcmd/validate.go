// Package playbookcmd has the commands that help to write and to understand playbooks. They contact no host. It
// must not know how a run is carried out.
package playbookcmd

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl"
)

// Commands returns them in the order of the help text.
func Commands(ui *console.Console) []*cobra.Command {
	return []*cobra.Command{
		sudoersCommand(ui), validateCommand(ui), fmtCommand(ui), showCommand(ui), varsCommand(ui), graphCommand(ui), clctCommand(ui),
		explainCommand(ui), schemaCommand(ui), lspCommand(ui),
	}
}

func validateCommand(ui *console.Console) *cobra.Command {
	return &cobra.Command{
		Use:   "validate PLAYBOOK|INVENTORY|DIR…",
		Short: "check playbooks and inventories, without hosts",
		Long: `Checks everything that can be checked without hosts, and prints all errors at
once. For a site playbook it also lists the changes to the playbook that it
extends. An inventory is checked with all its clusters.

A directory means all *.hcl files in it and below it, except hidden ones. For a
fragment or a file with values of variables, only the syntax is checked.`,
		Example: `  etcdplay validate restart.hcl
  etcdplay validate .`,
		Args:              console.Takes(1, -1, "at least one playbook, inventory or directory"),
		ValidArgsFunction: console.CompletePlaybooks,
		RunE: func(_ *cobra.Command, args []string) error {
			code, seen := runs.ExitOK, map[string]bool{}
			for _, arg := range args {
				if !site.IsFolder(arg) || slices.Contains(site.ListShippedNames(), arg) {
					code = max(code, ui.ReportError(validateFile(ui, arg)))
					continue
				}
				paths, err := site.ListFiles(arg, ".hcl")
				code = max(code, ui.ReportError(err))
				for _, path := range paths {
					if path = wholeInventoryOf(path); !seen[path] {
						seen[path], code = true, max(code, ui.ReportError(validateFound(ui, path)))
					}
				}
			}
			return exit.With(code)
		},
	}
}

// validateFound checks a file of a folder, which may also have values of variables.
func validateFound(ui *console.Console, path string) error {
	if src, err := site.ReadFile(path); err == nil && len(blockTypesOf(src)) == 0 {
		return validateSyntax(ui, path, src, "values", "has no blocks, like a file of values")
	}
	return validateFile(ui, path)
}

// validateSyntax checks a file that has a meaning only together with a playbook.
func validateSyntax(ui *console.Console, path string, src []byte, kind, what string) error {
	_, ds := hcl.Format(path, src)
	if err := exit.CheckFindings(ds, map[string][]byte{path: src}); err != nil {
		return err
	}
	text := path + " " + what + ". Its syntax is valid."
	ui.Result(text+"\n", render.Record{Message: text, Type: "valid", Data: map[string]any{kind: path}})
	return nil
}

// isFragment reports whether a file is below a folder fragments, and is neither a playbook nor an inventory.
func isFragment(path string, src []byte) bool {
	whole, _ := filepath.Abs(path) // without a working folder, no file was read
	return strings.Contains(filepath.ToSlash(whole), "/fragments/") && !isInventory(path) && !slices.Contains(blockTypesOf(src), "playbook")
}

func validateFile(ui *console.Console, ref string) error {
	if src, err := site.ReadFile(ref); err == nil && isFragment(ref, src) {
		return validateSyntax(ui, ref, src, "fragment", "is a fragment, which is checked with the playbooks that include it")
	}
	if isInventory(ref) {
		return validateInventory(ui, ref)
	}
	pb, path, err := ui.Site.LoadPlaybook(ref)
	if err != nil {
		return err
	}
	text := fmt.Sprintf("%s is valid: %s.", path, hcl.Summary(pb))
	lines, data := text+"\n", map[string]any{"playbook": path}
	for _, c := range pb.Changes() {
		lines += "  " + render.Change(c) + "\n"
		data["changes"] = pb.Changes()
	}
	ui.Result(lines, render.Record{Message: text, Type: "valid", Data: data})
	return nil
}

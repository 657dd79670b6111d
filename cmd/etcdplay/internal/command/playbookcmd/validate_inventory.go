package playbookcmd

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl/inventory"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// blockTypesOf returns the types of a file's blocks, as far as it can be parsed.
func blockTypesOf(src []byte) (types []string) {
	file, _ := hclsyntax.ParseConfig(src, "", hcl.InitialPos) // whoever loads the file reports its errors
	for _, b := range file.Body.(*hclsyntax.Body).Blocks {
		types = append(types, b.Type)
	}
	return types
}

// isInventory reports whether a path is a file of an inventory, or the folder of its clusters.
func isInventory(path string) bool {
	src, err := site.ReadFile(path)
	if err != nil {
		return site.IsFolder(path) && filepath.Ext(path) == ".d"
	}
	types := blockTypesOf(src)
	return !slices.Contains(types, "playbook") && (slices.Contains(types, "inventory") || slices.Contains(types, "cluster"))
}

// wholeInventoryOf returns the inventory that a cluster's file belongs to; for any other file its own path.
func wholeInventoryOf(path string) string {
	main, _ := inventory.MainOf(path)
	if main == "" || !isInventory(path) {
		return path
	}
	if _, err := os.Stat(main); err != nil {
		return filepath.Dir(path)
	}
	return main
}

// validateInventory checks the main file, and the file of each cluster with it.
func validateInventory(ui *console.Console, given string) error {
	path := site.ResolveInventory(given)
	whole, err := site.OpenWholeInventory(path)
	if err != nil {
		return err
	}
	ui.Findings(whole.Warnings, map[string][]byte{whole.Main.Path: whole.Main.Text})
	names, machines := whole.ListClusters(), inventory.Machines{}
	if len(names) == 0 {
		_, _, err := site.ReadCluster(path, "") // it says what is missing
		return err
	}
	code := runs.ExitOK
	for _, name := range names {
		code = max(code, ui.ReportError(validateCluster(ui, whole, name, machines)))
	}
	if code != runs.ExitOK {
		return exit.With(code)
	}
	text := fmt.Sprintf("%s is valid: an inventory of %d clusters.", given, len(names))
	if len(names) == 1 {
		text = fmt.Sprintf("%s is valid: the inventory of cluster %s.", given, names[0])
	}
	ui.Result(text+"\n", render.Record{Message: text, Type: "valid", Data: map[string]any{"inventory": given, "clusters": names}})
	return nil
}

// validateCluster checks one cluster, and that none of its machines is in a cluster before it.
func validateCluster(ui *console.Console, whole *site.WholeInventory, name string, machines inventory.Machines) error {
	sources := map[string][]byte{}
	inv, warnings, err := whole.LoadCluster(name, sources)
	if err != nil {
		return err
	}
	ui.Findings(slices.DeleteFunc(warnings, func(d engine.Diagnostic) bool { return d.Subject != nil && d.Subject.File == whole.Main.Path }), sources)
	cluster, err := inv.Choose(name)
	if err != nil {
		return engine.Tag(err, runs.ErrInput)
	}
	isFirst := len(machines) == 0
	if err := exit.CheckFindings(machines.Add(inv, cluster), sources); err != nil {
		return err
	}
	if !isFirst { // what the main file has is checked
		inv.Hooks = slices.DeleteFunc(inv.Hooks, func(h *syntax.Hook) bool { return h.File.Name == whole.Main.Path })
		maps.DeleteFunc(inv.Playbooks, func(_ string, p inventory.OwnPlaybook) bool { return p.Range.File == whole.Main.Path })
	}
	if err := ui.Site.CheckOwnPlaybooks(inv); err != nil {
		return err
	}
	_, err = ui.Site.LoadHooks(inv, nil, sources)
	return err
}

package playbookcmd

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mitchellh/go-wordwrap"
	"github.com/spf13/cobra"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/console"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/exit"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

func varsCommand(ui *console.Console) *cobra.Command {
	var t site.Target
	cmd := &cobra.Command{
		Use:   "vars PLAYBOOK",
		Short: "list the variables of a playbook, with their values and sources",
		Long: `Lists the variables of a playbook with the value that each would have in a run,
and the source of that value. Each source overrides those before it: the
default, the presets of a site playbook, --vars-file, ETCDPLAY_VAR_name in the
environment, --var. Only values that name hosts need an inventory. Sensitive
values are not shown.`,
		Args:              console.Takes(1, 1, "one playbook"),
		ValidArgsFunction: console.CompletePlaybooks,
		RunE: func(_ *cobra.Command, args []string) error {
			pb, _, err := ui.Site.LoadPlaybook(args[0])
			if err != nil {
				return err
			}
			inputs, err := variableValues(ui, pb, args[0], t)
			if err != nil {
				return err
			}
			for _, v := range pb.Variables() {
				i := slices.IndexFunc(inputs, func(in engine.Input) bool { return in.Name == v.Name })
				in := engine.Input{Name: v.Name, Sensitive: v.Sensitive}
				if i >= 0 {
					in = inputs[i]
				}
				ui.Result(variableText(v, in), render.Record{Message: v.Name, Type: "variable", Data: variableRecord(v, in)})
			}
			return nil
		},
	}
	ui.AddTargetFlags(cmd, &t)
	return cmd
}

// variableValues returns the values that the playbook's variables would have in a run. An
// inventory is used if there is one, but required only if the flags ask for it.
func variableValues(ui *console.Console, pb *hcl.Playbook, ref string, t site.Target) ([]engine.Input, error) {
	values := hcl.Values{Files: t.VarsFiles, Env: ui.Site.Environ, Vars: t.Vars, Cluster: t.Cluster}
	var inv *inventory.Inventory
	sources := map[string][]byte{}
	wanted := t.Inventory != "" || t.Cluster != ""
	if path, err := ui.Site.FindInventory(&t, ref); err == nil {
		var ds engine.Diagnostics
		inv, ds, err = site.ReadInventory(path, t.Cluster, sources)
		if _, isUnchosen := errors.AsType[*exit.UsageError](err); err != nil && (wanted || !isUnchosen) {
			return nil, err
		}
		ui.Findings(ds, sources)
	} else if wanted {
		return nil, err
	}
	if inv != nil {
		if c, err := inv.Choose(t.Cluster); err == nil {
			values.Files = site.ExpandVarsFiles(t.VarsFiles, c.Name)
		} else if !wanted {
			inv = nil
		}
	}
	inputs, ds := pb.Inputs(inv, values)
	maps.Copy(sources, pb.Sources())
	if err := exit.CheckFindings(ds, sources); err != nil {
		return nil, err
	}
	ui.Findings(ds, sources)
	return inputs, nil
}

func variableRecord(v hcl.Variable, in engine.Input) map[string]any {
	m := map[string]any{
		"name": v.Name, "type": v.Type, "description": v.Description, "required": v.Default == cty.NilVal,
		"sensitive": v.Sensitive, "nullable": v.Nullable,
	}
	if v.Deprecated != "" {
		m["deprecated"] = v.Deprecated
	}
	if v.Default != cty.NilVal {
		m["default"] = render.Outputs([]runs.PlannedOutput{{Name: "default", Value: v.Default, Sensitive: v.Sensitive}})["default"].Value
	}
	if in.Value != cty.NilVal {
		m["source"] = in.Source
		m["value"] = render.Outputs([]runs.PlannedOutput{{Name: "value", Value: in.Value, Sensitive: in.Sensitive}})["value"].Value
	}
	return m
}

// variableText describes a variable: its value, the source of that, its type and its
// description.
func variableText(v hcl.Variable, in engine.Input) string {
	var b strings.Builder
	switch {
	case in.Value == cty.NilVal:
		fmt.Fprintf(&b, "%s has no value; set it with --var %s=...\n", v.Name, v.Name)
	case in.Sensitive:
		fmt.Fprintf(&b, "%s = (sensitive)  (%s)\n", v.Name, in.Source)
	default:
		fmt.Fprintf(&b, "%s = %s  (%s)\n", v.Name, render.Value(in.Value, nil), in.Source)
	}
	b.WriteString("    " + v.Type)
	if v.Sensitive {
		b.WriteString(", sensitive")
	}
	b.WriteString("\n")
	for _, text := range []string{v.Description, v.Deprecated} {
		for line := range strings.Lines(wordwrap.WrapString(strings.TrimSpace(text), 74)) {
			b.WriteString("    " + strings.TrimRight(line, "\n") + "\n")
		}
	}
	return b.String()
}

package evaluate

import (
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

// ListTargets returns the units and the paths that a change names, in its known arguments or in its diffs. c is the
// cluster on the task's host.
func ListTargets(t *engine.Type, args cty.Value, c engine.Cluster, planned engine.Planned) (units, paths []string) {
	for _, a := range t.Args {
		v := args.GetAttr(a.Name)
		switch {
		case a.Kind == engine.UnitName:
			units = append(units, ListKnownTexts(v)...)
		case a.Name == "data_dir" && v.IsNull():
			paths = append(paths, c.DataDir)
		case a.Kind == engine.AbsPath:
			paths = append(paths, ListKnownTexts(v)...)
		}
	}
	if planned.Diff != nil {
		paths = append(paths, planned.Diff.Path)
	}
	for _, d := range planned.Diffs {
		paths = append(paths, d.Path)
	}
	return units, paths
}

// ListKnownTexts returns the known strings in an unmarked value, at any depth.
func ListKnownTexts(v cty.Value) (texts []string) {
	switch {
	case !v.IsKnown() || v.IsNull():
	case v.Type() == cty.String:
		texts = append(texts, v.AsString())
	case v.CanIterateElements():
		for _, element := range v.Elements() {
			texts = append(texts, ListKnownTexts(element)...)
		}
	}
	return texts
}

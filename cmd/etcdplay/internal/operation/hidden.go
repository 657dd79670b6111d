package operation

import (
	"maps"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl"
)

// Where etcdplay itself names a variable or an output of a shipped playbook, it means that one, also if
// a site's extension hides it.

// toShippedVariables returns values, each NAME=VALUE, under the names that the shipped variables have in pb.
func toShippedVariables(pb *hcl.Playbook, values []string) (list []string) {
	for _, v := range values {
		name, value, _ := strings.Cut(v, "=")
		list = append(list, site.ShippedVariable(pb, name)+"="+value)
	}
	return list
}

// withShippedOutputs returns the outputs of a run, with the hidden ones in the place of those that hide
// them. A site's inventory_… stays: such a name is meant for etcdplay.
func withShippedOutputs(p *engine.Program, outputs map[string]cty.Value) map[string]cty.Value {
	all := maps.Clone(outputs)
	for _, o := range p.Outputs {
		name, shipped := site.ShippedName(o.Name, o.Range.File)
		if v, has := outputs[o.Name]; has && shipped && !strings.HasPrefix(name, "inventory_") {
			all[name] = v
		}
	}
	return all
}

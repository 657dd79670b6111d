package operation

import (
	"encoding/json"
	"strings"

	"github.com/zclconf/go-cty/cty"
	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/secret"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/eval"
)

// listRecordedVars returns the values of --var of a past run. Masking may have damaged a name or a value, in which a secret
// happens to occur. The run's inputs are intact, so such an assignment is made again from them.
func listRecordedVars(r *runs.Record, pb *hcl.Playbook) []string {
	vars := lists.Filter(r.Invocation.Vars, func(v string) bool { return !strings.Contains(v, secret.Masked) })
	if len(vars) == len(r.Invocation.Vars) {
		return vars
	}
	for _, in := range r.Inputs {
		variable := pb.Variable(in.Name)
		wasRecorded := in.Source == "--var" && !in.Sensitive
		if !wasRecorded || variable == nil || findValue(vars, in.Name) >= 0 {
			continue
		}
		if variable.Type == cty.String && in.Value.Type() == cty.String && !in.Value.IsNull() {
			vars = append(vars, in.Name+"="+in.Value.AsString())
		} else {
			vars = append(vars, in.Name+"="+formatExpression(in.Value, variable.Type))
		}
	}
	return vars
}

var templateEscapes = strings.NewReplacer("${", "$${", "%{", "%%{")

// formatExpression returns a recorded value as an expression for a variable of the given type.
func formatExpression(v cty.Value, ty cty.Type) string {
	isSequence := (ty.IsListType() || ty.IsSetType()) && v.CanIterateElements()
	isHost := ty.Equals(eval.HostType) && v.Type().IsObjectType() && v.Type().HasAttribute("name")
	switch {
	case v.IsNull():
		return "null"
	case isHost:
		return "host[" + formatExpression(v.GetAttr("name"), cty.String) + "]"
	case isSequence:
		elements := lists.Map(v.AsValueSlice(), func(e cty.Value) string { return formatExpression(e, ty.ElementType()) })
		return "[" + strings.Join(elements, ", ") + "]"
	}
	text, _ := json.Marshal(ctyjson.SimpleJSONValue{Value: v}) // the value was read from JSON
	return templateEscapes.Replace(string(text))
}

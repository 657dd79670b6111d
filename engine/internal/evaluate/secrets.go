package evaluate

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/secret"
)

// MarkWithheld returns the results of a round as they may be stored: with marks on those in engine.Task.Withheld.
// Expressions get the results without these marks, because a playbook may take a password and a user name from one
// output, and put the user name on a command line.
func MarkWithheld(t *engine.Task, results cty.Value) cty.Value {
	if len(t.Withheld) == 0 {
		return results
	}
	attrs := Attributes(results)
	for name, v := range attrs {
		isEmpty := v.IsNull() || v.RawEquals(cty.StringVal(""))
		mayHaveText := !isEmpty && v.Type() != cty.Bool && v.Type() != cty.Number
		if mayHaveText && name != "status" && slices.Contains(t.Withheld, name) {
			attrs[name] = v.Mark(engine.Sensitive)
		}
	}
	return cty.ObjectVal(attrs)
}

// ListInnerSecrets returns the parts of a command's output or of a response that look like secrets, such as an
// access_token in JSON. Once an expression has decoded such a part, nothing else would show that it is a secret.
func ListInnerSecrets(t *engine.Task, results cty.Value) (found []string) {
	if !t.Type.Opaque {
		return nil
	}
	plain, _ := results.UnmarkDeep()
	for _, v := range cty.DeepValues(plain) {
		if v.Type() != cty.String || !v.IsKnown() || v.IsNull() {
			continue
		}
		for _, text := range secret.FindInFile(v.AsString()) {
			text = strings.Trim(text, `"', `)
			found = append(found, text)
			var decoded string
			if json.Unmarshal([]byte(`"`+text+`"`), &decoded) == nil && decoded != text {
				found = append(found, decoded)
			}
		}
	}
	return found
}

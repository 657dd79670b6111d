package hcl

import (
	"bytes"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/check"
)

// AsksForText reports whether the playbook, or one that it calls, has a question whose answer has to be
// typed.
func (p *Playbook) AsksForText() bool {
	return slices.ContainsFunc(p.Tasks, func(t *check.Task) bool {
		callee := p.callees[t.Task]
		return t.Type.Role == engine.Confirm && t.Arg("typed") != nil || callee != nil && callee.AsksForText()
	})
}

// FindSecret returns where the files of the playbook have a sensitive value in their text: as a default,
// as a preset, or in quotes after sensitive. It returns "" if they have none.
func (p *Playbook) FindSecret() string {
	for _, v := range p.Playbook.Variables {
		if v.Sensitive && !isEmptyValue(v.Default) {
			return "the default of var." + v.Name + " in " + v.Variable.Default.NameRange.Filename
		}
	}
	for _, callee := range p.callees {
		if where := callee.FindSecret(); where != "" {
			return where
		}
	}
	for file := range p.folders {
		if bytes.Count(file.Source, []byte(`sensitive("`)) > bytes.Count(file.Source, []byte(`sensitive("${`)) {
			return `sensitive("…") in ` + file.Name
		}
	}
	return ""
}

func isEmptyValue(v cty.Value) bool {
	if v == cty.NilVal {
		return true
	}
	v, _ = v.UnmarkDeep()
	return v.IsNull() || v.RawEquals(cty.StringVal("")) || v.CanIterateElements() && v.LengthInt() == 0
}

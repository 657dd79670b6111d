package eval

import (
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

// Sensitive is the mark of values that must not be shown. The engine uses the
// same.
const Sensitive = engine.Sensitive

// IsSensitive reports whether v or any part of it is sensitive.
func IsSensitive(v cty.Value) bool {
	return v != cty.NilVal && v.HasMarkDeep(Sensitive)
}

// MarkSensitive marks v as a whole.
func MarkSensitive(v cty.Value) cty.Value { return v.Mark(Sensitive) }

// Reveal returns v without any marks, for code that needs the value itself.
func Reveal(v cty.Value) cty.Value {
	if v == cty.NilVal {
		return v
	}
	v, _ = v.UnmarkDeep()
	return v
}

package eval

import (
	"slices"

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

// minSecret is the length in bytes from which a sensitive string is removed
// from output. Shorter ones occur in ordinary text, and removing them would
// garble it.
const minSecret = 4

// Secrets lists the known sensitive strings in v, including keys of maps, each
// once. They must be removed from every text that is shown. Strings of fewer
// than four bytes are left out.
func Secrets(v cty.Value) []string {
	var found []string
	collectSecrets(v, false, &found)
	slices.Sort(found)
	return slices.Compact(found)
}

func collectSecrets(v cty.Value, inside bool, found *[]string) {
	if v == cty.NilVal {
		return
	}
	inside = inside || v.HasMark(Sensitive)
	v, _ = v.Unmark()
	if !v.IsKnown() || v.IsNull() {
		return
	}
	switch ty := v.Type(); {
	case ty == cty.String:
		if s := v.AsString(); inside && len(s) >= minSecret {
			*found = append(*found, s)
		}
	case v.CanIterateElements():
		for k, e := range v.Elements() {
			if inside && ty.IsMapType() {
				collectSecrets(k, true, found)
			}
			collectSecrets(e, inside, found)
		}
	}
}

package history

import (
	"testing"

	"github.com/zclconf/go-cty/cty"
)

// TestExtendValue gives values of a journal the types of a later release, in which objects have
// more attributes.
func TestExtendValue(t *testing.T) {
	old := cty.Object(map[string]cty.Type{"id": cty.String})
	later := cty.Object(map[string]cty.Type{"id": cty.String, "version": cty.String})
	member := cty.ObjectVal(map[string]cty.Value{"id": cty.StringVal("a1")})
	extended := cty.ObjectVal(map[string]cty.Value{"id": cty.StringVal("a1"), "version": cty.NullVal(cty.String)})
	for name, c := range map[string]struct {
		v, want cty.Value // cty.NilVal: refused
		ty      cty.Type
	}{
		"same":              {member, member, old},
		"object":            {member, extended, later},
		"list":              {cty.ListVal([]cty.Value{member}), cty.ListVal([]cty.Value{extended}), cty.List(later)},
		"empty list":        {cty.ListValEmpty(old), cty.ListValEmpty(later), cty.List(later)},
		"null":              {cty.NullVal(old), cty.NullVal(later), later},
		"sensitive":         {member.Mark("secret"), extended.Mark("secret"), later},
		"attribute is gone": {extended, cty.NilVal, old},
		"another type":      {cty.StringVal("1"), cty.NilVal, cty.Number},
		"another element":   {cty.ListVal([]cty.Value{cty.StringVal("1")}), cty.NilVal, cty.List(cty.Number)},
	} {
		got, ok := extendValue(c.v, c.ty)
		if want := c.want != cty.NilVal; ok != want || want && !got.RawEquals(c.want) {
			t.Errorf("%s: got %#v, %t, want %#v", name, got, ok, c.want)
		}
	}
}

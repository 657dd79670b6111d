package eval

import (
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/hcl/diag"
)

func TestLookup(t *testing.T) {
	names := map[string]cty.Value{
		"later":  cty.UnknownVal(cty.String),
		"secret": MarkSensitive(cty.MapVal(map[string]cty.Value{"a": cty.StringVal("x")})),
	}
	for src, want := range map[string]string{
		`lookup({ a = 1 }, "a", 2)`:                    "1",
		`lookup({ a = false }, "a", true)`:             "false",
		`lookup({ a = null }, "a", "x")`:               `"x"`,
		`lookup({}, "a", null)`:                        "null",
		`lookup({ a = 1, b = later }, "a", 2)`:         "1",
		`lookup(convert({}, map(string)), "a", ["x"])`: `["x"]`,
		`lookup([1], "a", 2)`:                          "a map or an object is needed",
		`lookup(null, "a", 2)`:                         "must not be null",
	} {
		v, err := evaluate(t, src, names)
		if err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", src, err, want)
		} else if err == nil && diag.Value(v, "") != want {
			t.Errorf("%s: got %s, want %s", src, diag.Value(v, ""), want)
		}
	}
	for _, src := range []string{`lookup({ a = later }, "a", 2)`, `lookup({ a = 1 }, later, 2)`, `lookup(jsondecode(later), "a", 2)`} {
		if v, err := evaluate(t, src, names); err != nil || v.IsKnown() {
			t.Errorf("%s: got %#v, %v; want an unknown value", src, v, err)
		}
	}
	if v, err := evaluate(t, `lookup(secret, "a", "")`, names); err != nil || !IsSensitive(v) {
		t.Errorf("got %#v, %v; want a sensitive value", v, err)
	}
}

package eval

import (
	"maps"
	"testing"

	"github.com/zclconf/go-cty/cty"
)

type attributeValues = map[string]cty.Value

func hostCalled(name string) cty.Value {
	return cty.ObjectVal(attributeValues{"name": cty.StringVal(name)})
}

func callRestoreSource(t *testing.T, given attributeValues, isRehearsal bool) attributeValues {
	t.Helper()
	none := cty.NullVal(cty.String)
	choice := attributeValues{"snapshot": none, "at": none, "salvage": none, "snapshot_on": none, "snapshot_from_data_dir": cty.False}
	maps.Copy(choice, given)
	hosts := cty.MapVal(attributeValues{"a": cty.ObjectVal(attributeValues{"data_dir": cty.StringVal("/data")})})
	source, err := typedFunction(chooseSource, "choice", "hosts", "rehearsal").Call([]cty.Value{cty.ObjectVal(choice), hosts, cty.BoolVal(isRehearsal)})
	if err != nil {
		t.Fatal(err)
	}
	return source.AsValueMap()
}

func TestRestoreSource(t *testing.T) {
	text := cty.StringVal
	none := cty.NullVal(cty.String)
	later := cty.UnknownVal(cty.String).RefineNotNull()
	for name, c := range map[string]struct{ given, want attributeValues }{
		"nothing":          {nil, attributeValues{"kind": text("new"), "is_new": cty.True, "is_fetched": cty.False, "path": none}},
		"a member to save": {attributeValues{"snapshot_on": hostCalled("a")}, attributeValues{"kind": text("new"), "host": text("a")}},
		"a backup":         {attributeValues{"snapshot": text("2026-12-24")}, attributeValues{"kind": text("backup"), "backup": text("2026-12-24")}},
		"a moment":         {attributeValues{"at": text("7")}, attributeValues{"kind": text("moment"), "moment": text("7"), "backup": none}},
		"at:":              {attributeValues{"snapshot": text("at:7")}, attributeValues{"is_fetched": cty.True, "moment": text("7")}},
		"a built moment":   {attributeValues{"at": text("/7.db")}, attributeValues{"kind": text("file"), "path": text("/7.db")}},
		"a local file":     {attributeValues{"snapshot": text("/a:/b")}, attributeValues{"kind": text("file"), "host": none}},
		"a host's file":    {attributeValues{"snapshot": text("a:/b")}, attributeValues{"host": text("a"), "path": text("/b"), "is_member_data": cty.False}},
		"a member's data":  {attributeValues{"snapshot": text("a:/data/member")}, attributeValues{"is_member_data": cty.True}},
		"an unlisted host": {attributeValues{"snapshot": text("z:/b")}, attributeValues{"problem": text("The inventory has no host for z:/b. Write snapshot=HOST:/PATH with the name of a host block.")}},
		"a salvage":        {attributeValues{"salvage": hostCalled("a")}, attributeValues{"kind": text("salvage"), "salvaged_host": text("a")}},
		"a later survivor": {
			attributeValues{"snapshot": later, "snapshot_on": cty.DynamicVal, "snapshot_from_data_dir": cty.True},
			attributeValues{"is_new": cty.False, "moment": none, "salvaged_host": text("")},
		},
		"a later file": {
			attributeValues{"snapshot": later.Refine().StringPrefixFull("/backups/").NewValue()},
			attributeValues{"is_fetched": cty.False, "host": none},
		},
	} {
		got := callRestoreSource(t, c.given, true)
		for attribute, want := range c.want {
			if !got[attribute].RawEquals(want) {
				t.Errorf("%s: %s: got %#v, want %#v", name, attribute, got[attribute], want)
			}
		}
	}
}

// TestPlannedSourceIsTrue hides each variable of each choice. An attribute that a plan still knows must not change.
func TestPlannedSourceIsTrue(t *testing.T) {
	text := cty.StringVal
	choices := []attributeValues{{}}
	for name, values := range map[string][]cty.Value{
		"snapshot":               {cty.NullVal(cty.String), text("latest"), text("at:7"), text("/data"), text("a:/data"), text("z:/data")},
		"at":                     {cty.NullVal(cty.String), text("latest"), text("/data")},
		"salvage":                {cty.NullVal(HostType), hostCalled("a")},
		"snapshot_on":            {cty.NullVal(HostType), hostCalled("a")},
		"snapshot_from_data_dir": {cty.False, cty.True},
	} {
		var longer []attributeValues
		for _, choice := range choices {
			for _, value := range values {
				longer = append(longer, withAttribute(choice, name, value))
			}
		}
		choices = longer
	}
	for _, isRehearsal := range []bool{false, true} {
		for _, choice := range choices {
			checkPlannedSource(t, choice, isRehearsal)
		}
	}
}

func checkPlannedSource(t *testing.T, choice attributeValues, isRehearsal bool) {
	want := callRestoreSource(t, choice, isRehearsal)
	for name, value := range choice {
		for _, hidden := range listUnknownForms(value) {
			planned := withAttribute(choice, name, hidden)
			for attribute, got := range callRestoreSource(t, planned, isRehearsal) {
				if got.IsKnown() && !got.RawEquals(want[attribute]) {
					t.Fatalf("%#v: %s: the plan has %#v, and the run %#v", planned, attribute, got, want[attribute])
				}
			}
		}
	}
}

func withAttribute(values attributeValues, name string, value cty.Value) attributeValues {
	values = maps.Clone(values)
	values[name] = value
	return values
}

// listUnknownForms returns what a plan may know of a value: nothing, that it is not null, or its beginning.
func listUnknownForms(v cty.Value) []cty.Value {
	unknown := cty.UnknownVal(v.Type())
	switch {
	case v.IsNull():
		return []cty.Value{unknown}
	case v.Type() == cty.String:
		return []cty.Value{unknown, unknown.RefineNotNull(), unknown.Refine().NotNull().StringPrefixFull(v.AsString()[:3]).NewValue()}
	}
	return []cty.Value{unknown, unknown.RefineNotNull()}
}

func TestDescribeSource(t *testing.T) {
	for kind, want := range map[string]string{
		newSource:     "a new snapshot",
		backupSource:  "backup first, taken today",
		momentSource:  "revision 7, recorded today",
		fileSource:    "a:/b",
		salvageSource: "the salvaged data of a, at revision 9",
	} {
		if got := describeSource(describedSource{kind, "a:/b", "a"}, fetchedBackup{"first", 7, "today"}, 9); got != want {
			t.Errorf("%s: got %q, want %q", kind, got, want)
		}
	}
}

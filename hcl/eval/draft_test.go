package eval

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

func TestDraft(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"member": "# ${id}\n--name=${systemd::quote(name)}\n",
		"if":     "a \\\n%{ if id == \"x\" ~}\nb \\\n%{ endif ~}\nc\n",
		"for":    "%{ for u in urls ~}\n${u};\n%{ endfor ~}\nend",
	} {
		write(t, filepath.Join(dir, name), text)
	}
	templates := NewTemplates(nil)
	ctx := &hcl.EvalContext{Functions: Table(templates, dir), Variables: map[string]cty.Value{
		"id": cty.UnknownVal(cty.String), "n": cty.UnknownVal(cty.Number), "list": cty.UnknownVal(cty.List(cty.String)),
		"secret": cty.StringVal("s").Mark(Sensitive), "local": cty.ObjectVal(map[string]cty.Value{"text": cty.UnknownVal(cty.String)}),
	}}
	load := func(path string) (*Template, error) { return templates.Load(dir, path) }
	local := func(name string) cty.Value { return cty.StringVal(name + " " + engine.UnknownText) }
	for source, want := range map[string]string{
		`templatefile("member", { id = id, name = "a" })`:        "# ?\n--name=\"a\"\n",
		`chomp(templatefile("member", { id = "1", name = id }))`: "# 1\n--name=\"?\"",
		`templatefile("member", { id = id, name = secret })`:     "(sensitive)",
		`templatefile("if", { id = id })`:                        "a \\\n? \\\nc\n",
		`templatefile("for", { urls = ["a", id] })`:              "a;\n?;\nend",
		`templatefile("for", { urls = list })`:                   "?\nend",
		`"a ${n + 1} ${upper(id)} ${sha256("x${id}")}"`:          "a ? ? ?",
		`"a ${id == "x" ? "b" : "c"}"`:                           "a ?",
		`true ? "a ${id}" : "b"`:                                 "a ?",
		`join("\n", ["a", "b=${id}"])`:                           "a\nb=?",
		`"a ${join(",", list)}"`:                                 "a ?",
		`format("a %s", id)`:                                     "a ?",
		`"a ${format("%.3s", id)}"`:                              "a ?",
		`jsonencode({ a = 1, b = id })`:                          `{"a":1,"b":"?"}`,
		`"a ${local.text}"`:                                      "a text ?",
		`"${secret} ${id}"`:                                      "(sensitive)",
	} {
		x, found := hclsyntax.ParseExpression([]byte(source), "test", hcl.InitialPos)
		if found.HasErrors() {
			t.Fatal(found)
		}
		got := "(sensitive)"
		if v := Draft(x, ctx, load, local); !IsSensitive(v) {
			got = strings.ReplaceAll(v.AsString(), engine.UnknownText, "?")
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", source, got, want)
		}
	}
}

func TestSensitiveParts(t *testing.T) {
	dir := t.TempDir()
	write(t, filepath.Join(dir, "member"), "${id} ${name} --pin=${upper(pin)}\n%{ for p in [pin] }${lower(p)}%{ endfor }")
	templates := NewTemplates(nil)
	ctx := &hcl.EvalContext{Functions: Table(templates, dir), Variables: map[string]cty.Value{
		"id": cty.UnknownVal(cty.String), "secret": cty.StringVal("pin").Mark(Sensitive),
	}}
	load := func(path string) (*Template, error) { return templates.Load(dir, path) }
	local := func(name string) []string { return []string{"of " + name} }
	for source, want := range map[string][]string{
		`templatefile("member", { id = id, name = "a", pin = secret })`: {"PIN", "pin"},
		`"${id} ${upper("a")} ${upper(secret)}"`:                        {"PIN"},
		`local.text`:                                                    {"of text"},
	} {
		x, found := hclsyntax.ParseExpression([]byte(source), "test", hcl.InitialPos)
		if found.HasErrors() {
			t.Fatal(found)
		}
		got := slices.Compact(slices.Sorted(slices.Values(ListSensitiveParts(x, ctx, load, local))))
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", source, got, want)
		}
	}
}

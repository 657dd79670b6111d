package operation

import (
	"slices"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/tasks"
)

func TestMaskedVarsAreRecovered(t *testing.T) {
	pb, ds := hcl.Load("a.hcl", hcl.Options{Types: tasks.Types(), ReadFile: func(string) ([]byte, error) {
		return []byte(`playbook "a" { language = 1 }
variable "count" { type = number }
variable "etcd" { type = string }
variable "keys" { type = list(string) }
variable "new" { type = list(host) }
variable "set" { type = map(string) }
variable "word" { type = string }
task "exec" "use" { argv = var.keys }
`), nil
	}})
	if ds.HasErrors() {
		t.Fatal(ds)
	}
	host := cty.ObjectVal(map[string]cty.Value{"name": cty.StringVal("etcd-2")})
	r := &runs.Record{Inputs: []runs.RecordedInput{
		{Name: "count", Source: "--var", Value: cty.NumberIntVal(2)},
		{Name: "etcd", Source: "--var", Value: cty.StringVal("/bin/etcd")},
		{Name: "keys", Source: "--var", Value: cty.ListVal([]cty.Value{cty.StringVal("é")})},
		{Name: "new", Source: "--var", Value: cty.ListVal([]cty.Value{host})},
		{Name: "set", Source: "--var", Value: cty.MapVal(map[string]cty.Value{"a": cty.StringVal("${etcd}")})},
		{Name: "word", Source: "--var", Value: cty.NullVal(cty.String), Sensitive: true},
	}}
	r.Invocation.Vars = []string{"count=1+1", "(sensitive)=/bin/(sensitive)", "keys=(sensitive)", "new=(sensitive)-2", `set={a="$${(sensitive)}"}`}
	want := []string{"count=1+1", "etcd=/bin/etcd", `keys=["é"]`, `new=[host["etcd-2"]]`, `set={"a":"$${etcd}"}`}
	if got := (&Source{Past: r}).listVars(pb); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

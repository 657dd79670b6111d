package operation

import (
	"testing"

	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/hcl"
)

// TestPathsKeepTheirMeaning holds that path.playbook of a past run begins at the folder of that run.
func TestPathsKeepTheirMeaning(t *testing.T) {
	past := func(inv runs.Invocation) Source {
		r := &runs.Record{}
		r.Invocation = inv
		return Source{Past: r}
	}
	for name, test := range map[string]struct {
		value string
		src   Source
		want  string
	}{
		"new":          {"path.playbook", Source{}, "/now"},
		"without path": {"1", Source{}, ""},
		"past run":     {"path.playbook", past(runs.Invocation{Dir: "/then", AbsolutePaths: true}), "/then"},
	} {
		pb, ds := hcl.Load("a.hcl", hcl.Options{ReadFile: func(string) ([]byte, error) {
			return []byte("playbook \"a\" {\n  language = 1\n}\noutput \"o\" {\n  value = " + test.value + "\n}\n"), nil
		}})
		if ds.HasErrors() {
			t.Fatal(ds)
		}
		b := &Binding{playbook: pb, Invocation: runs.Invocation{Dir: "/now"}}
		if b.makePathsAbsolute(&test.src); b.values.Dir != test.want || b.Invocation.AbsolutePaths != (test.want != "") {
			t.Errorf("%s: got the folder %q and %+v, want %q", name, b.values.Dir, b.Invocation, test.want)
		}
	}
}

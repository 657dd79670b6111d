package hcl_test

import (
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/eval"
)

// TestTextValues gives values as people type them on a command line, and as a shell passes
// them on: without double quotes.
func TestTextValues(t *testing.T) {
	for _, tt := range []struct{ ty, text, want string }{
		{"list(string)", `["a","b"]`, `["a", "b"]`},
		{"list(string)", `[a,b]`, `["a", "b"]`},
		{"list(string)", `a, b`, `["a", "b"]`},
		{"list(string)", `1`, `["1"]`},
		{"list(string)", `http://10.0.0.1:2379,http://10.0.0.2:2379`, `["http://10.0.0.1:2379", "http://10.0.0.2:2379"]`},
		{"list(string)", `cluster.members[*].name`, `["demo-etcd-1", "demo-etcd-2", "demo-etcd-3"]`},
		{"list(string)", `[a b]`, `'["a b", "c"]'`},
		{"list(string)", `cluster.local`, `["cluster.local"]`},
		{"list(string)", `[host.example.com, cluster.example.com]`, `["host.example.com", "cluster.example.com"]`},
		{"list(string)", `cluster.name`, "Put it in brackets"},
		{"list(string)", `cluster.members[*].nmae`, "cannot be read"},
		{"list(number)", `1,2`, `[1, 2]`},
		{"list(number)", `one`, "Write for example 1,2."},
		{"list(host)", `demo-etcd-1, demo-etcd-2`, `[host["demo-etcd-1"], host["demo-etcd-2"]]`},
		{"list(host)", `[host[demo-etcd-1]]`, `[host["demo-etcd-1"]]`},
		{"list(host)", `[host["demo-etcd-1"], "demo-etcd-2"]`, `[host["demo-etcd-1"], host["demo-etcd-2"]]`},
		{"list(host)", `cluster.members`, `[host["demo-etcd-1"], host["demo-etcd-2"], host["demo-etcd-3"]]`},
		{"list(host)", `demo-etcd-1,demo-etcd-9`, `has no host "demo-etcd-9"`},
		{"host", `host["demo-etcd-1"]`, `host["demo-etcd-1"]`},
		{"host", `"demo-etcd-1"`, `host["demo-etcd-1"]`},
		{"host", `host["demo-etcd-9"]`, `has no host "demo-etcd-9"`},
		{"host", `demo-etcd-1,demo-etcd-9`, "names several hosts"},
		{"host", ``, "the value is empty"},
		{"map(string)", `{"a"="b,c"}`, `{ a = "b,c" }`},
		{"map(string)", `{a=1, b=true}`, `{ a = "1", b = "true" }`},
		{"map(string)", `a-b=8GiB`, `{ a-b = "8GiB" }`},
		{"map(string)", `{a = x y, c=, d=http://e:1?f=g}`, `{ a = "x y", c = "", d = "http://e:1?f=g" }`},
		{"map(string)", `log-outputs=b,/c,d=e`, `{ d = "e", log-outputs = "b,/c" }`},
		{"map(string)", `ETCD_CIPHER_SUITES=b, c`, `{ ETCD_CIPHER_SUITES = "b,c" }`},
		{"map(string)", `app=/a/,/b/`, "a value contains a comma"},
		{"map(string)", `app=/service/,`, "an entry is empty"},
		{"map(string)", `log-outputs=stderr,`, "an entry is empty"},
		{"map(string)", `{app=007123}`, "taken for a number"},
		{"map(string)", `{a=2026-12-24}`, "taken for a number"},
		{"map(string)", `app=007123,a=2026-12-24`, `{ a = "2026-12-24", app = "007123" }`},
		{"map(string)", `a=b c=d`, "another entry"},
		{"map(string)", `a=b;c=d`, "another entry"},
		{"map(string)", "a=b\nc=d", "line break"},
		{"map(string)", `a='b c'`, "quotes"},
		{"map(string)\n  sensitive = true", `a=blue, green,b=x`, `{ a = "blue, green", b = "x" }`},
		{"map(string)\n  sensitive = true", `a=blue ,b=x`, "the value cannot be read as a map of strings: a secret begins or ends with a space"},
		{"list(string)\n  sensitive = true", `a, b`, "may belong to it"},
		{"list(host)\n  needs_elements = true", ``, "the list is empty"},
		{"list(host)\n  needs_elements = true", `[]`, "the list is empty"},
		{"list(host)", ``, `[]`},
		{"string", "cafe\u0301", `"café"`}, // only an output has it
		{"map(string)", `feature-gates=A=true, B=false,metrics=basic`, `{ feature-gates = "A=true,B=false", metrics = "basic" }`},
		{"map(string)", `feature-gates=A=true,pre-vot=true`, `{ feature-gates = "A=true", pre-vot = "true" }`},
		{"map(string)", `auth-token=jwt,pub-key=/k,ttl=5m,pre-vote=true`, `{ auth-token = "jwt,pub-key=/k,ttl=5m", pre-vote = "true" }`},
		{"map(string)", `{a=b`, `Write for example a=b,c=d.`},
		{"map(string)", `a`, `Write for example a=b,c=d.`},
		{"map(string)", `a=b,a=c`, `Write for example a=b,c=d.`},
		{"map(string)", `{a="b}`, `Write for example a=b,c=d.`},
	} {
		p, found := loadText("playbook \"x\" {\n  language = 1\n}\nvariable \"v\" {\n  type = " + tt.ty + "\n}\noutput \"v\" {\n  value = var.v\n  sensitive = true\n}\n")
		if found.HasErrors() {
			t.Fatal(found)
		}
		prog, found := p.Bind(demoInventory(t), hcl.Values{Vars: []string{"v=" + tt.text}}, testRun())
		got := ""
		if prog != nil {
			got = diag.Value(eval.Reveal(prog.Inputs[0].Value), "")
		} else if len(found) == 1 {
			got = found[0].Detail
		}
		if got != tt.want && (prog != nil || !strings.Contains(got, tt.want)) {
			t.Errorf("%s, --var v=%s: got %s %v, want %s", tt.ty, tt.text, got, found, tt.want)
		}
	}
}

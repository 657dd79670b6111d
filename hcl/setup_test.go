package hcl_test

import (
	"sync"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/hcl/eval"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

func TestClusterIsThatOfTheHost(t *testing.T) {
	inv, found := inventory.Load("inventory.hcl", []byte(`inventory { language = 1 }
cluster "c" {
  members  = ["a", "b"]
  data_dir = "/var/lib/etcd"
}
host "a" { address = "10.0.0.1" }
host "b" {
  address = "10.0.0.2"
  member { data_dir = "/data/etcd" }
}
`))
	if found.HasErrors() {
		t.Fatal(found)
	}
	prog, found := mustLoad(t, `playbook "p" { language = 1 }
locals {
  above = dirname(cluster.data_dir)
  old   = "${local.above}/old-${run.user}"
}
task "stat" "it" {
  on_each = cluster.members
  path    = "${local.old}${cluster.data_dir}${cluster.on["b"].data_dir}"
}
`).Bind(inv, hcl.Values{}, engine.Identity{User: "me"})
	if found.HasErrors() {
		t.Fatal(found)
	}
	loop := &sync.Map{}
	for _, c := range []struct{ target, want cty.Value }{
		{eval.HostValue(prog.Hosts[0]), cty.StringVal("/var/lib/old-me/var/lib/etcd/data/etcd")},
		{eval.HostValue(prog.Hosts[1]), cty.StringVal("/data/old-me/data/etcd/data/etcd")},
		{cty.UnknownVal(eval.HostType), cty.UnknownVal(cty.String)},
	} {
		got, found := findTask(t, prog, "it").Args.Expr("path").Eval(&engine.Scope{Target: c.target, Kept: loop})
		if found.HasErrors() || got.IsKnown() != c.want.IsKnown() || got.IsKnown() && !got.RawEquals(c.want) {
			t.Errorf("got %#v, %v, want %#v", got, found, c.want)
		}
	}
}

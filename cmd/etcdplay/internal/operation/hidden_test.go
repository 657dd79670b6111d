package operation

import (
	"slices"
	"testing"
	"testing/fstest"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl"
	"github.com/etcdplay/etcdplay/playbooks"
	"github.com/etcdplay/etcdplay/tasks"
)

func TestAdvisedValuesReachHiddenVariables(t *testing.T) {
	const text = `playbook "ours" {
  language = 1
  extends "start-member" { version = "~> 1.0" }
}
variable "restart" { type = string }
variable "base_hosts" { type = string }
`
	pb, found := hcl.Load("ours.hcl", hcl.Options{Types: tasks.Types(), Shipped: playbooks.FS, ReadFile: fstest.MapFS{"ours.hcl": {Data: []byte(text)}}.ReadFile})
	if found.HasErrors() {
		t.Fatal(found)
	}
	got := toShippedVariables(pb, []string{"hosts=a", "restart=true"})
	if want := []string{"hosts=a", "base_restart=true"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestInventoryTakesHiddenOutputs(t *testing.T) {
	ours, shipped := engine.Range{File: "ours.hcl"}, engine.Range{File: hcl.Shipped + "/restore-v3.hcl"}
	p := &engine.Program{Outputs: []*engine.Output{
		{Name: "base_token", Range: shipped},
		{Name: "base_inventory_members", Range: shipped},
		{Name: "token", Range: ours},
		{Name: "inventory_members", Range: ours},
	}}
	got := readObserved(p, map[string]cty.Value{
		"base_token": cty.StringVal("of etcd"), "base_inventory_members": cty.ListVal([]cty.Value{cty.StringVal("a")}),
		"token": cty.StringVal("of a ticket"), "inventory_members": cty.ListVal([]cty.Value{cty.StringVal("b")}),
	})
	if got.Token != "of etcd" || !slices.Equal(got.Members, []string{"b"}) {
		t.Errorf("got the token %q and the members %q, want the shipped token and the site's members", got.Token, got.Members)
	}
}

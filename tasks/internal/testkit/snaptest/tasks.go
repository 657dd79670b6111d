package snaptest

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/engine/onhost"
)

// Main runs the tests. It also makes the test binary the program that serves these verbs on a host.
func Main(m *testing.M, verbs []onhost.Verb) {
	if len(os.Args) > 1 && os.Args[1] == onhost.Command {
		os.Exit(onhost.Serve(context.Background(), verbs, os.Args[2:], os.Stdin, os.Stdout, os.Stderr))
	}
	os.Exit(m.Run())
}

// RunID is the ID of the run in Hands.
const RunID = "20261122T095500Z-7f3a"

// Hands returns what a task needs to change this machine.
func Hands(t *testing.T, cluster engine.Cluster) engine.Hands {
	h := Here(t)
	return engine.Hands{Host: h, Look: engine.Look{
		Host: h, Cluster: cluster, RunID: RunID, Dial: Dialer,
		Say: func(string, ...any) {}, Progress: func(int64, int64) {},
	}}
}

// ApplyTask observes and applies a task, so that a test can use the task type of another package.
func ApplyTask(t *testing.T, typ *engine.Type, h engine.Hands, args map[string]cty.Value) (cty.Value, error) {
	t.Helper()
	ctx, all := Within(t, time.Minute), enginetest.Args(typ, args)
	s, err := typ.Observe(ctx, h.Look, all)
	if err != nil {
		t.Fatal(err)
	}
	return typ.Apply(ctx, h, all, s)
}

// Texts returns a list of strings as an argument of a task.
func Texts(ss ...string) cty.Value {
	var vs []cty.Value
	for _, s := range ss {
		vs = append(vs, cty.StringVal(s))
	}
	return cty.ListVal(vs)
}

// Peer is the peer URL of a member that is never started.
const Peer = "http://10.240.0.1:2380"

// RestoreArguments are right ones for a member of a new cluster of two.
func RestoreArguments(snapshot, dir string) map[string]cty.Value {
	return map[string]cty.Value{
		"snapshot": cty.StringVal(snapshot), "data_dir": cty.StringVal(dir), "name": cty.StringVal("m1"), "peer_urls": Texts(Peer),
		"initial_cluster": cty.StringVal("m1=" + Peer + ",m2=http://10.240.0.2:2380"), "initial_cluster_token": cty.StringVal("new-token"),
	}
}

package datamove

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox/sandboxtest"
	"github.com/etcdplay/etcdplay/engine/enginetest"
)

// TestMain lets the sandbox of the test run this binary.
func TestMain(m *testing.M) { sandboxtest.Main(m) }

// TestLaws prepares a directory, moves the data of a genuine member there, and moves it back.
func TestLaws(t *testing.T) {
	conntest.SkipSlow(t, "starts a sandbox")
	box, err := sandbox.Up(t.Context(), sandbox.Options{Dir: filepath.Join(t.TempDir(), "box"), Members: 1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := box.Down(context.Background(), false); err != nil {
			t.Error(err)
		}
	})
	host, err := box.Host(t.Context(), box.Hosts()[0].Name)
	if err != nil {
		t.Fatal(err)
	}
	if err := host.Units().Stop(t.Context(), box.Unit()); err != nil {
		t.Fatal(err)
	}
	// Each fingerprint reads all files, and etcd reserves 80 MB of zeros in them. It does not start again.
	files, _ := filepath.Glob(filepath.Join(box.HostRoot(host.Name()), box.DataDir(), "member/*/*")) // the pattern is right
	for _, file := range files {
		if err := os.Truncate(file, 32<<10); err != nil {
			t.Fatal(err)
		}
	}
	old, moved := cty.StringVal(box.DataDir()), cty.StringVal("/var/lib/etcd-moved")
	for _, step := range []struct {
		typ  *engine.Type
		args map[string]cty.Value
	}{
		{Prepare(), map[string]cty.Value{"to": moved}},
		{Move(), map[string]cty.Value{"from": old, "to": moved}},
		{Move(), map[string]cty.Value{"from": moved, "to": old}},
	} {
		c := enginetest.Case{
			Host: host, Cluster: engine.Cluster{Unit: box.Unit(), DataDir: box.DataDir()}, Args: step.args,
			Fingerprint: func(t testing.TB) string {
				return enginetest.Tree(t, filepath.Join(box.HostRoot(host.Name()), "var/lib"))
			},
		}
		enginetest.Run(t, step.typ, c)
		c.Already = true
		enginetest.Run(t, step.typ, c)
	}
}

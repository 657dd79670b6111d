package defrag

import (
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox/sandboxtest"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/survey"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

// TestMain lets hosts and sandboxes run this binary.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == onhost.Command {
		snaptest.Main(m, Verbs())
	}
	sandboxtest.Main(m)
}

// TestLaws takes a genuine member through the three task types.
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
	own := box.Hosts()[0]
	host, err := box.Host(t.Context(), own.Name)
	if err != nil {
		t.Fatal(err)
	}
	database := path.Join(box.DataDir(), rawformat.DatabaseFile)
	c := enginetest.Case{
		Host: host, Dial: snaptest.Dialer, Began: time.Now(),
		Cluster: engine.Cluster{
			API: 3, Scheme: "http", Unit: box.Unit(), DataDir: box.DataDir(), Members: []string{own.Name},
			Endpoints: []string{own.ClientURL()}, PeerURLs: map[string][]string{own.Name: {own.PeerURL()}},
		},
		Fingerprint: func(t testing.TB) string {
			files, err := host.ReadDir(t.Context(), path.Dir(database))
			if err != nil {
				t.Fatal(err)
			}
			return fmt.Sprint(lists.Map(files, func(f conn.Info) uint64 { return f.Inode })) // a running etcd changes their content
		},
	}
	look := engine.Look{Cluster: c.Cluster, Dial: c.Dial, Say: func(string, ...any) {}}
	id := survey.Cluster(t.Context(), look, c.Cluster.Endpoints).Members[0].ID

	c.Args = map[string]cty.Value{"id": cty.StringVal(id)}
	check := checkSpec()
	check.Observe = func(ctx context.Context, l engine.Look, a checkArgs) (checkResults, error) {
		l.At = func(context.Context, string) (conn.Reader, error) { return host, nil } // the suite has no inventory
		return observeCheck(ctx, l, a)
	}
	enginetest.Run(t, engine.Define(check), c)

	c.Args = map[string]cty.Value{"since": cty.StringVal(time.Now().Format(time.RFC3339)), "size_before": cty.NumberIntVal(1 << 20)}
	enginetest.Run(t, Done(), c)

	if err := host.Units().Stop(t.Context(), box.Unit()); err != nil {
		t.Fatal(err)
	}
	c.Fingerprint = func(t testing.TB) string {
		return enginetest.Tree(t, filepath.Join(box.HostRoot(own.Name), path.Dir(database)))
	}
	c.Args, c.AlwaysNeeded = map[string]cty.Value{"path": cty.StringVal(database)}, true
	enginetest.Run(t, File(), c)
}

// disk is a host with so many bytes free.
type disk struct {
	conn.Reader
	free uint64
}

func (d disk) Name() string                                      { return "a" }
func (d disk) FreeBytes(context.Context, string) (uint64, error) { return d.free, nil }

func TestCheckSpace(t *testing.T) {
	for name, c := range map[string]struct {
		free      uint64
		mayShrink bool
		want      string
	}{
		"enough":                       {2 << 30, false, ""},
		"no reserve":                   {1 << 30, false, "disk-space"},
		"a compaction comes first":     {1 << 30, true, "may be too full"},
		"too little for an empty copy": {1 << 20, true, "disk-space"},
	} {
		got := ""
		l := engine.Look{Warn: func(summary, _ string) { got = summary }}
		if err := checkSpace(t.Context(), l, disk{free: c.free}, "/db", 1<<30, c.mayShrink); err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestGuardOfFile(t *testing.T) {
	if guardFile("a", fileArgs{}, fileState{Runs: true}, nil).OK() {
		t.Error("the file of a running member may be defragmented")
	}
}

package keys

import (
	"context"
	"fmt"
	"iter"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox/sandboxtest"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/tasks/backup"
	"github.com/etcdplay/etcdplay/tasks/etcd"
	"github.com/etcdplay/etcdplay/tasks/internal/keyset"
)

func TestMain(m *testing.M) { sandboxtest.Main(m) }

// listKeys reads words such as a1: a key, its value, and ~ for a lease.
func listKeys(text string) iter.Seq2[keyset.Key, error] {
	return func(yield func(keyset.Key, error) bool) {
		for word := range strings.FieldsSeq(text) {
			if !yield(keyset.Key{Name: []byte(word[:1]), Value: []byte(word[1:2]), Leased: len(word) > 2}, nil) {
				return
			}
		}
	}
}

func TestCompareKeys(t *testing.T) {
	for overwrite, want := range map[bool]string{
		false: "a new, b missing1, c differing, d same, e leased, f leased, g new, h missing1",
		true:  "a new, b missing1, c differing1, d same, e leased, f leased, g new, h missing1",
	} {
		var got []string
		for e := range compareKeys(listKeys("b1 c1 d1 e1~ f1 h1"), listKeys("a2 c2 d1 f2~ g2"), overwrite) {
			got = append(got, fmt.Sprintf("%s %s%s", e.Name, e.State, e.Value))
		}
		if got := strings.Join(got, ", "); got != want {
			t.Errorf("overwrite %t: got %s, want %s", overwrite, got, want)
		}
	}
}

func TestShowKey(t *testing.T) {
	for key, want := range map[string]string{"/a/b": "/a/b", "": `""`, "a b": `"a b"`, "\x1b[2J\xff\n": `"\x1b[2J\xff\n"`, `"a"`: `"\"a\""`, "'a'": "'a'", "`": `"\x60"`} {
		if got := showKey([]byte(key)); got != want || string(parseKey(got)) != key {
			t.Errorf("%q: got %s, which reads as %q; want %s", key, got, parseKey(got), want)
		}
	}
}

func TestParseFrom(t *testing.T) {
	for from, want := range map[string]string{
		"": " 0", "12": " 12", "latest@7": "latest 7", "2026-12-24": "2026-12-24 0", "/a@b/c.db": "/a@b/c.db 0", "/c.db@3": "/c.db 3",
		"0": "", "-4": "", "c.db": "", "latest@": "", "99999999999999999999": "",
	} {
		if name, revision, err := parseFrom(from); (err != nil) != (want == "") || err == nil && fmt.Sprint(name, " ", revision) != want {
			t.Errorf("%q: got %q, %d, %v; want %q", from, name, revision, err, want)
		}
	}
}

func TestGuardQuota(t *testing.T) {
	for m, want := range map[etcd.MemberSpace]bool{
		{Size: 50, InUse: 50, Quota: 100}: true,
		{Size: 70, InUse: 70, Quota: 100}: false,
		{Size: 90, InUse: 10, Quota: 100}: true,
		{Size: 98, InUse: 10, Quota: 100}: false,
	} {
		if v := guardRestore("", restoreArgs{}, restoreState{Bytes: 30, Request: 5, Members: []etcd.MemberSpace{m}}, nil); v.OK() != want {
			t.Errorf("%+v: got %+v, want %t", m, v, want)
		}
	}
}

// checkOn returns a function that ends the test if a call has failed.
func checkOn(t *testing.T) func(any, error) {
	return func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestValuesStayUntilTheRunEnds(t *testing.T) {
	state, must, old := t.TempDir(), checkOn(t), time.Now().Add(-72*time.Hour)
	must(nil, os.MkdirAll(filepath.Join(state, "runs", "open"), 0o700))
	for _, run := range []string{"open", "planned"} {
		file := locateFile(engine.Look{StateDir: state, RunID: run}, "x")
		must(nil, os.MkdirAll(filepath.Dir(file), 0o700))
		must(nil, os.WriteFile(file, nil, 0o600))
		must(nil, os.Chtimes(file, old, old))
	}
	for i, ended := range []string{"another", "open"} {
		backup.RemoveFetched(state, ended)
		if left, _ := os.ReadDir(filepath.Join(state, "fetched")); len(left) != 1-i {
			t.Errorf("after the run %s: got %v, want %d files", ended, left, 1-i)
		}
	}
}

func TestRestore(t *testing.T) {
	if testing.Short() {
		t.Skip("starts etcd")
	}
	ctx, must := t.Context(), checkOn(t)
	box, err := sandbox.Up(ctx, sandbox.Options{Dir: filepath.Join(t.TempDir(), "box"), Members: 1})
	must(nil, err)
	t.Cleanup(func() { must(nil, box.Down(context.Background(), false)) })
	l := engine.Look{
		Cluster: engine.Cluster{Endpoints: []string{box.Hosts()[0].ClientURL()}}, StateDir: t.TempDir(), RunID: "20261122T095500Z-7f3a",
		Dial: func(ctx context.Context, addr string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", addr)
		},
		Say: func(string, ...any) {}, Progress: func(int64, int64) {},
	}
	c, err := clientv3.NewFromURLs(l.Cluster.Endpoints)
	must(nil, err)
	defer c.Close()
	read := func(prefix string) *clientv3.GetResponse {
		found, err := c.Get(ctx, prefix, clientv3.WithPrefix())
		must(nil, err)
		return found
	}
	// lose deletes 200 keys, gives the last three other values, and compares.
	lose := func(prefix string) restoreArgs {
		for i := range 200 {
			must(c.Put(ctx, fmt.Sprintf("%s%03d", prefix, i), "old"))
		}
		must(c.Delete(ctx, prefix, clientv3.WithPrefix()))
		for _, key := range []string{"197", "198", "199"} {
			must(c.Put(ctx, prefix+key, "wrong"))
		}
		found, err := observeCompare(ctx, l, compareArgs{Prefix: prefix, Overwrite: true})
		must(nil, err)
		return restoreArgs{found.ID, true}
	}

	laws := enginetest.Case{
		Cluster: l.Cluster, Dial: l.Dial, StateDir: l.StateDir,
		Args:        map[string]cty.Value{"comparison": cty.StringVal(lose("a").Comparison), "overwrite": cty.True},
		Fingerprint: func(testing.TB) string { return fmt.Sprint(read("a").Header.Revision) },
	}
	enginetest.Run(t, restoreType(), laws)
	laws.Args = map[string]cty.Value{"prefix": cty.StringVal("a")}
	enginetest.Run(t, compareType(), laws)

	// The run is interrupted after its first transaction. Clients write, and the history is compacted.
	a := lose("b")
	if _, err := observeRestore(ctx, l, restoreArgs{Comparison: a.Comparison}); err == nil {
		t.Error("keys would be overwritten without the argument overwrite")
	}
	short, cancel := context.WithCancel(ctx)
	defer cancel()
	h := engine.Hands{Look: l}
	h.Progress = func(int64, int64) { cancel() }
	if got, err := applyRestore(short, h, a, restoreState{}); err == nil || got.Restored != batchKeys {
		t.Fatalf("got %+v, %v; want an end after %d keys", got, err, batchKeys)
	}
	must(c.Txn(ctx).Then(clientv3.OpDelete("b000"), clientv3.OpPut("b150", "newer"), clientv3.OpPut("b151", "old"),
		clientv3.OpPut("b197", "newer"), clientv3.OpDelete("b198")).Commit())
	must(c.Compact(ctx, read("b").Header.Revision))
	if got, err := applyRestore(ctx, h, a, restoreState{}); err != nil || got != (progress{197, 3}) {
		t.Errorf("got %+v, %v; want 197 restored and 3 newer", got, err)
	}
	byValue := map[string][]string{}
	for _, kv := range read("b").Kvs {
		byValue[string(kv.Value)] = append(byValue[string(kv.Value)], string(kv.Key))
	}
	if len(byValue) != 2 || len(byValue["old"]) != 196 || !slices.Equal(byValue["newer"], []string{"b150", "b197"}) {
		t.Errorf("got %v, want all but b000 and b198, and newer values in b150 and b197", byValue)
	}
}

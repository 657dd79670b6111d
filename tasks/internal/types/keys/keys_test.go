package keys

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox/sandboxtest"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/data/keysource"
	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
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
		for e := range compareKeys(listKeys("b1 c1 d1 e1~ f1 h1"), listKeys("a2 c2 d1 f2~ g2"), overwrite, 0) {
			got = append(got, fmt.Sprintf("%s %s%s", e.Name, e.State, e.Value))
		}
		if got := strings.Join(got, ", "); got != want {
			t.Errorf("overwrite %t: got %s, want %s", overwrite, got, want)
		}
	}
}

func TestFindDoubt(t *testing.T) {
	own, other := keyset.Deletion{Revision: 5, Last: 5}, keyset.Deletion{Revision: 8, Last: 8}
	returned := func(d keyset.Deletion, revision int64) keyset.Deletion {
		d.Returned = revision
		return d
	}
	deletion, inBackup := []candidate{{deletion: &own}}, []candidate{{}}
	whole, compacted := &keysource.Timeline{History: &keyset.History{Oldest: 1}}, &keysource.Timeline{History: &keyset.History{Oldest: 3}}
	withGap := func(after int64) *keysource.Timeline {
		return &keysource.Timeline{History: &keyset.History{Oldest: 1, Gaps: []keyset.Span{{After: after, Last: after + 1}}}}
	}
	for name, c := range map[string]struct {
		findings
		isMixed bool
		want    string
	}{
		"one deletion":                     {findings: findings{candidates: deletion}},
		"only the backup":                  {findings: findings{candidates: inBackup, deletions: []keyset.Deletion{other}}},
		"a deletion and the backup":        {findings: findings{candidates: append(deletion, inBackup...)}, want: "2 possible causes"},
		"a series":                         {findings: findings{candidates: deletion}, isMixed: true, want: "one by one"},
		"an unread backup":                 {findings: findings{candidates: deletion, unread: os.ErrPermission, past: compacted}, want: "could not be read"},
		"which the whole history includes": {findings: findings{candidates: deletion, unread: os.ErrPermission, past: whole}},
		"a gap before the deletion":        {findings: findings{candidates: deletion, past: withGap(2)}},
		"a gap after the deletion":         {findings: findings{candidates: deletion, past: withGap(5)}, want: "gap after"},
		"keys that vanished in a gap":      {findings: findings{candidates: []candidate{{gap: &keyset.Span{}}}}, want: "in a gap"},
		"an unread lost history":           {findings: findings{candidates: deletion, isLostUnread: true}, want: "could not be read"},
		"a restore that was begun":         {findings: findings{candidates: deletion, deletions: []keyset.Deletion{returned(own, 9)}}},
		"an earlier restore":               {findings: findings{candidates: deletion, deletions: []keyset.Deletion{returned(other, 4)}, returns: []int64{4}}},
		"a later restore":                  {findings: findings{candidates: deletion, deletions: []keyset.Deletion{returned(other, 9)}}, want: "left out"},
		"a later restore from the backup":  {findings: findings{candidates: deletion, returns: []int64{9}}, want: "left out"},
		"the backup after a restore":       {findings: findings{candidates: inBackup, deletions: []keyset.Deletion{returned(other, 9)}}, want: "left out"},
	} {
		c.past = cmp.Or(c.past, whole)
		if got := c.findDoubt(!c.isMixed); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestDescribeOtherCluster(t *testing.T) {
	urls := []string{"http://192.0.2.1:2380"}
	live := world.Cluster{ID: "c1", Members: []world.Member{{ID: "a", Name: "one", PeerURLs: urls}}}
	file := func(id, name, sum string) *keysource.Source {
		return &keysource.Source{Name: keysource.Name{Kind: keysource.File, Text: "/s"}, Sum: sum, Members: []keysource.Member{{ID: id, Name: name, PeerURLs: urls}}}
	}
	stored := func(clusterID string) *keysource.Source {
		return &keysource.Source{Name: keysource.Name{Kind: keysource.Backup}, Backup: &backup.Backup{ClusterID: clusterID}}
	}
	for name, c := range map[string]struct {
		from    *keysource.Source
		isOther bool
	}{
		"the history":                    {&keysource.Source{}, false},
		"a snapshot with a member":       {file("a", "one", "5e"), false},
		"a snapshot of the same hosts":   {file("b", "one", "5e"), true},
		"data that a restore set aside":  {file("b", "one", ""), false},
		"the data of another cluster":    {file("b", "two", ""), true},
		"a backup":                       {stored("c1"), false},
		"a backup from before a restore": {stored("c0"), true},
	} {
		if got := describeOtherCluster(c.from, live); (got != "") != c.isOther {
			t.Errorf("%s: got %q, want a warning: %t", name, got, c.isOther)
		}
	}
}

func TestFindEncryption(t *testing.T) {
	for key, want := range map[string]string{
		"/registry/secrets/shop/a.b": "/registry/secrets/", "/registry/example.com/things/shop/a": "/registry/example.com/things/", "/a": "/", "a": "",
	} {
		if got := findEncryption([]byte(key), []byte("k8s:enc:aescbc:v1:key1:a:b")); got != (encryption{want, "aescbc:v1:key1"}) {
			t.Errorf("%s: got %+v, want %s and key1", key, got, want)
		}
	}
}

func TestGuardQuota(t *testing.T) {
	for m, want := range map[examine.MemberSpace]bool{
		{Size: 50, InUse: 50, Quota: 100}: true,
		{Size: 70, InUse: 70, Quota: 100}: false,
		{Size: 90, InUse: 10, Quota: 100}: true,
		{Size: 98, InUse: 10, Quota: 100}: false,
	} {
		if v := guardRestore("", restoreArgs{}, restoreState{Bytes: 30, Request: 5, Members: []examine.MemberSpace{m}}, nil); v.OK() != want {
			t.Errorf("%+v: got %+v, want %t", m, v, want)
		}
	}
	scattered := restoreState{Bytes: 30, Large: 30, Members: []examine.MemberSpace{{Size: 90, InUse: 10, Quota: 100}}}
	if v := guardRestore("", restoreArgs{}, scattered, nil); v.OK() || !strings.Contains(v.Checks[0].Help, "defrag") {
		t.Errorf("large values and free pages: got %+v, want a refusal that advises defrag", v)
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

// startCluster returns a cluster of one member, and a client. A quota of zero is the default.
func startCluster(t *testing.T, quota int64) (engine.Look, *clientv3.Client) {
	conntest.SkipSlow(t, "starts etcd")
	ctx, must := t.Context(), checkOn(t)
	box, err := sandbox.Up(ctx, sandbox.Options{Dir: filepath.Join(t.TempDir(), "box"), Members: 1, Quota: quota})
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
	t.Cleanup(func() { c.Close() })
	return l, c
}

// TestStopsBeforeTheQuota lets clients use up the room that the plan has seen.
func TestStopsBeforeTheQuota(t *testing.T) {
	l, c := startCluster(t, 8000000)
	ctx, must, value := t.Context(), checkOn(t), strings.Repeat("x", 60000)
	for i := range 50 {
		must(c.Put(ctx, fmt.Sprint("lost/", i), value))
	}
	must(c.Delete(ctx, "lost/", clientv3.WithPrefix()))
	found, err := observeCompare(ctx, l, compareArgs{Prefix: "lost/"})
	must(nil, err)
	for i := range 40 {
		must(c.Put(ctx, fmt.Sprint("other/", i), value))
	}
	got, err := applyRestore(ctx, engine.Hands{Look: l}, restoreArgs{Comparison: found.ID}, restoreState{})
	if !errors.Is(err, errNoRoom) || got.Restored == 0 {
		t.Errorf("got %+v, %v; want a stop after some keys", got, err)
	}
	must(c.Put(ctx, "client", "still writes"))
}

func TestRestore(t *testing.T) {
	l, c := startCluster(t, 0)
	ctx, must := t.Context(), checkOn(t)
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
		return restoreArgs{Comparison: found.ID, Overwrite: true}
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
	stop := make(chan struct{})
	h := engine.Hands{Look: l, Stop: stop}
	h.Progress = func(int64, int64) { close(stop) }
	if got, err := applyRestore(ctx, h, a, restoreState{}); !errors.Is(err, runs.ErrInterrupted) || got.Restored != batchKeys {
		t.Fatalf("got %+v, %v; want an end after %d keys", got, err, batchKeys)
	}
	must(c.Txn(ctx).Then(clientv3.OpDelete("b000"), clientv3.OpPut("b150", "newer"), clientv3.OpPut("b151", "old"),
		clientv3.OpPut("b197", "newer"), clientv3.OpDelete("b198")).Commit())
	must(c.Compact(ctx, read("b").Header.Revision))
	if got, err := applyRestore(ctx, engine.Hands{Look: l}, a, restoreState{}); err != nil || got.Restored != 197 || got.Newer != 3 {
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

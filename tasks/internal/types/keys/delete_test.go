package keys

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/enginetest"
)

func TestCheckDelete(t *testing.T) {
	for prefix, want := range map[string]string{
		"/service/a/": "", "a:": "", "": "all keys", "//": "all keys", "/service/pg": "also selects", "/service/é": "also selects", "/service/*/": "wildcards",
	} {
		err := checkDelete(deleteArgs{Prefix: prefix})
		if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %q", prefix, err, want)
		}
	}
}

func TestDeleteNeedsItsOwnConfirmation(t *testing.T) {
	for given, isAllowed := range map[string]bool{
		engine.Confirmation("delete /a/"): true, engine.Confirmation("delete /b/"): false, "delete /a/": false, "": false,
	} {
		if got := guardDelete("", deleteArgs{Prefix: "/a/", Confirmation: &given}, listing{Count: 1}, nil); got.OK() != isAllowed {
			t.Errorf("%q: got %v, want allowed = %t", given, got.Err(), isAllowed)
		}
	}
}

func TestListAndDelete(t *testing.T) {
	l, c := startCluster(t, 0)
	ctx, must := t.Context(), checkOn(t)
	readAll := func() (names []string, revision int64) {
		found, err := c.Get(ctx, "", clientv3.WithPrefix())
		must(nil, err)
		for _, kv := range found.Kvs {
			names = append(names, string(kv.Key))
		}
		return names, found.Header.Revision
	}
	for _, key := range []string{"/a", "/a/1", "/a/ä b", "/a/\xff", "/a0", "/b/1"} {
		must(c.Put(ctx, key, "x"))
	}
	found, err := readListing(ctx, l, "/a/")
	if got, want := *reportList(listArgs{}, found).Keys, []string{"/a/1", "/a/ä b", `"/a/\xff"`}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
	laws := enginetest.Case{
		Cluster: l.Cluster, Dial: l.Dial, Args: map[string]cty.Value{"prefix": cty.StringVal("/a/")},
		Fingerprint: func(testing.TB) string { return fmt.Sprint(readAll()) },
	}
	enginetest.Run(t, listType(), laws)
	laws.Args["confirmation"] = cty.StringVal(engine.Confirmation("delete /a/"))
	enginetest.Run(t, deleteType(), laws)

	// A client writes after the keys were counted.
	a := deleteArgs{Prefix: "/b/"}
	counted, err := readListing(ctx, l, a.Prefix)
	must(nil, err)
	must(c.Put(ctx, "/b/2", "x"))
	if _, err := applyDelete(ctx, engine.Hands{Look: l}, a, counted); err == nil {
		t.Error("a key was deleted that was not counted")
	}
	if got, _, err := settleDelete(ctx, l, a, counted); got != engine.NotDone || err != nil {
		t.Errorf("got %s, %v; want not done", got, err)
	}
	if got, _ := readAll(); !slices.Equal(got, []string{"/a", "/a0", "/b/1", "/b/2"}) {
		t.Errorf("got %q, want all but those below /a/", got)
	}

	// The names are all there, or none is.
	for i := range 3 {
		must(c.Put(ctx, fmt.Sprint("/c/", i, strings.Repeat("x", mostNameBytes/3)), ""))
	}
	many, err := readListing(ctx, l, "/c/")
	if got := reportList(listArgs{}, many); err != nil || got.Count != 3 || got.Keys != nil {
		t.Errorf("got %d keys, %v; want 3 and no names", got.Count, err)
	}
}

package retention

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/export/snapshot"
)

func TestSearchTakesOnlyOwnNames(t *testing.T) {
	b := newBench(t)
	id := b.id(1)
	b.record(1, past{input: "/etcd.dump-" + id + ".tar"})
	named := func(dir string, suffixes ...string) []snapshot.NamedAfterData {
		return lists.Map(suffixes, func(s string) snapshot.NamedAfterData {
			return snapshot.NamedAfterData{Dir: dir, Suffix: strings.ReplaceAll(s, "ID", id)}
		})
	}
	ours := slices.Concat(
		named("/etcd", "before-ID", "snapshot-ID.db", "restored-ID.etcdplay.ID.new", "dump-ID.tar", "half-made-ID-0123abcd", "undone-"+b.id(2)+"-by-ID", "restore-point-ID.json"),
		named("/etcd/member", "before-ID", "copy-ID", "moved-ID.2"),
	)
	copies := named("/etcd", "before-ID.keep", "keep-ID", "my-copy-before-ID", "before-ID.1", "keep.before-ID", "copy-ID", "before-ID.db", "dump-ID", "restored-ID.etcdplay.ID.new.keep")
	own := lists.Map(ours, snapshot.NamedAfterData.Path)
	search := Search{ListNamed: func(context.Context, string) (map[string][]snapshot.NamedAfterData, error) {
		return map[string][]snapshot.NamedAfterData{id: slices.Concat(copies, ours), b.id(2): named("/etcd", "before-"+b.id(2))}, nil
	}}
	r, _, err := ReadRun(b.state, id, types)
	b.must(err)
	b.must(search.Complete(t.Context(), r, "a"))
	if got := lists.Map(r.Left, func(l *Leftover) string { return l.Path }); !slices.Equal(got, own) {
		t.Errorf("got %q, want %q", got, own)
	}
}

func TestRecordStaysUntilSearched(t *testing.T) {
	for _, hostError := range []error{conn.ErrUnreachable, ErrNoHost, nil} {
		r := &Run{isOver: true, hostsToSearch: []string{"a"}}
		search := Search{ListNamed: func(context.Context, string) (map[string][]snapshot.NamedAfterData, error) { return nil, hostError }}
		before := r.mayGo()
		err := search.Complete(t.Context(), r)
		if isUnknown := hostError == conn.ErrUnreachable; before || r.mayGo() == isUnknown || (err != nil) != isUnknown {
			t.Errorf("with %v: the record may go before the search: %t, and after it: %t; error: %v", hostError, before, r.mayGo(), err)
		}
	}
}

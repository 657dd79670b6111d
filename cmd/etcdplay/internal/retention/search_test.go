package retention

import (
	"context"
	"slices"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
)

func TestSearchTakesOnlyOwnNames(t *testing.T) {
	b := newBench(t)
	id := b.id(1)
	b.record(1, past{input: "/etcd.dump-" + id + ".tar"})
	own := []string{"/etcd.before-" + id, "/etcd.snapshot-" + id + ".db", "/etcd.restored-" + id + ".etcdplay." + id + ".new", "/etcd.dump-" + id + ".tar"}
	search := Search{ListNamed: func(context.Context, string) (map[string][]string, error) {
		return map[string][]string{id: append([]string{"/etcd.before-" + id + ".keep"}, own...), b.id(2): {"/etcd.before-" + b.id(2)}}, nil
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
		search := Search{ListNamed: func(context.Context, string) (map[string][]string, error) { return nil, hostError }}
		before := r.mayGo()
		err := search.Complete(t.Context(), r)
		if isUnknown := hostError == conn.ErrUnreachable; before || r.mayGo() == isUnknown || (err != nil) != isUnknown {
			t.Errorf("with %v: the record may go before the search: %t, and after it: %t; error: %v", hostError, before, r.mayGo(), err)
		}
	}
}

package access

import (
	"slices"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/memo"
)

func TestOnlyTheSameCompactionCounts(t *testing.T) {
	h := &Hashes{By: map[string]memberHash{"a": {Hash: 1, Compact: 5}, "b": {Hash: 2, Compact: 5}, "c": {Hash: 3, Compact: 9}}}
	kept := h.KeepComparable()
	if !slices.Equal(kept.ListAnswered(), []string{"a", "b"}) || !slices.Equal(kept.Missing, []string{"c"}) {
		t.Errorf("got %+v, want the hashes of a and b, and c as missing", kept)
	}
	if !h.StandsAlone("a") || h.StandsAlone("c") {
		t.Error("want that a differs from b, and that c cannot be compared")
	}
}

func TestPlansShareHashes(t *testing.T) {
	a := &Cluster{}
	a.Look.Kept = &engine.Kept{}
	memo.Put(a.Look.Kept, "id", sharedHashes{hashes: &Hashes{By: map[string]memberHash{"a": {Hash: 1}, "b": {Hash: 2}, "c": {Hash: 1}}}})
	h, err := a.RecallHashes(t.Context(), world.Cluster{ID: "id", Members: []world.Member{{ID: "a"}, {ID: "c"}}})
	if err != nil || !h.AllEqual() {
		t.Errorf("got %+v and %v, want the equal hashes of a and c without a request", h, err)
	}
}

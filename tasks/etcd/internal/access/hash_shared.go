package access

import (
	"context"
	"errors"
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/memo"
)

// A check and the plans of one command share one comparison. So each member is hashed once, and a plan cannot see a
// difference that the check before it has missed.

// sharedHashes is remembered under the ID of its cluster.
type sharedHashes struct {
	hashes *Hashes
	err    error
}

// ShareHashes is CompareHashes, and keeps the result for RecallHashes.
func (a *Cluster) ShareHashes(ctx context.Context, c world.Cluster) (*Hashes, error) {
	h, err := a.CompareHashes(ctx, c)
	if !errors.Is(err, context.Canceled) {
		memo.Put(a.Look.Kept, c.ID, sharedHashes{h, err})
	}
	return h, err
}

// RecallHashes is ShareHashes, unless this command has already compared all voters of c.
func (a *Cluster) RecallHashes(ctx context.Context, c world.Cluster) (*Hashes, error) {
	shared, isKnown := memo.Get[sharedHashes](a.Look.Kept, c.ID)
	if !isKnown {
		return a.ShareHashes(ctx, c)
	}
	h := &Hashes{Revision: shared.hashes.Revision, By: map[string]memberHash{}}
	var err error
	for _, m := range c.Members {
		got, hasAnswered := shared.hashes.By[m.ID]
		switch {
		case m.Learner:
		case hasAnswered:
			h.By[m.ID] = got
		case slices.Contains(shared.hashes.Missing, m.ID):
			h.Missing = append(h.Missing, m.ID)
			err = shared.err
		default:
			return a.ShareHashes(ctx, c)
		}
	}
	return h, err
}

// KeepComparable returns the largest group of hashes with the same compaction. The other voters count as missing.
func (h *Hashes) KeepComparable() *Hashes {
	if h.IsComparable() {
		return h
	}
	hashed := lists.Filter(h.ListAnswered(), func(id string) bool { return !h.By[id].Behind })
	var largest []string
	for _, id := range hashed {
		group := lists.Filter(hashed, func(other string) bool { return h.By[other].Compact == h.By[id].Compact })
		if len(group) > max(len(largest), 1) {
			largest = group
		}
	}
	kept := &Hashes{Revision: h.Revision, By: map[string]memberHash{}, Missing: lists.Union(h.Missing, lists.Without(hashed, largest...))}
	for id, got := range h.By {
		if !slices.Contains(kept.Missing, id) {
			kept.By[id] = got
		}
	}
	return kept
}

// StandsAlone reports whether the hash of a voter differs from all hashes that it can be compared with.
func (h *Hashes) StandsAlone(id string) bool {
	own, hasAnswered := h.By[id]
	others := lists.Filter(h.ListAnswered(), func(other string) bool { return other != id && h.By[other].Compact == own.Compact })
	hasEqual := slices.ContainsFunc(others, func(other string) bool { return h.By[other] == own })
	return own.Behind || (hasAnswered && len(others) > 0 && !hasEqual)
}

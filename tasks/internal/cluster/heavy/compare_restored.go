package heavy

import (
	"context"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
)

// restoredDigest is kept by member ID until the first comparison, since a later restart may load other data.
type restoredDigest string

// NoteRestored says that a member is about to start on restored data with this digest, which may be "". If all voters
// have the same, their first comparison only counts the keys.
func NoteRestored(l engine.Look, memberID, digest string) {
	memo.Put(l.Kept, memberID, restoredDigest(digest))
}

// compareRestored proves that the members have loaded the data that was compared on their hosts. In any doubt, and if
// clients would notice the count, it leaves the verdict to a comparison of all data.
func (k *comparer) compareRestored(ctx context.Context) (h *Comparison, isProven bool) {
	digests := lists.Map(k.readable, func(m world.Member) restoredDigest {
		digest, _ := memo.Get[restoredDigest](k.Look.Kept, m.ID)
		NoteRestored(k.Look, m.ID, "")
		return digest
	})
	if len(slices.Compact(digests)) != 1 || digests[0] == "" {
		return nil, false
	}
	countsSlowly := func(m world.Member) bool { return findCost(m.InUse, k.loads()[m.ID]).pauseOfCount() > shortPause }
	if slices.ContainsFunc(k.readable, countsSlowly) {
		return nil, false
	}
	h = k.newComparison()
	h.Method = OfRestore
	var counts []int64
	for _, m := range k.readable { // in turn, because a member applies no write while it counts
		page, err := k.askMember(m)(ctx, &pb.RangeRequest{Key: []byte(EveryKey), RangeEnd: []byte(EveryKey), CountOnly: true, Revision: h.Revision})
		if err != nil { // also if it lacks the revision
			return nil, false
		}
		counts = append(counts, page.Count)
		h.add(m.ID, Sum{})
	}
	return h, len(slices.Compact(counts)) == 1
}

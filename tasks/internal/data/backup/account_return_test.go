package backup

import (
	"context"
	"slices"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

func newLoss() sources.Break {
	return sources.Break{ClusterID: "a", Revision: 100, Time: minute(20), FoundRevision: 1, Found: minute(30)}
}

// returnData adds a backup at minute 100 of a cluster that continues the sources with these revisions.
func (p *past) returnData(continued ...int64) *past {
	all := EndBreaks(p.list(), Sighting{ClusterID: "a", Revision: 150, Time: minute(100)}, func(s sources.Source, _ int64) Evidence {
		if slices.Contains(continued, s.Revision) {
			return Confirmed
		}
		return Contradicted
	})
	return p.backUp("a", 100, 150, all.Breaks...)
}

func TestReturnedData(t *testing.T) {
	emptied := func(until int, last int64) *past {
		return newPast().record("a", segment.LostWrites, 30, until, 1, last)
	}
	for name, c := range map[string]struct {
		past              *past
		revision          int64 // of the source that is chosen
		isLoss, hasWrites bool
	}{
		"only a higher revision":            {emptied(40, 120).returnData(120), 100, true, false},
		"no writes":                         {newPast().backUp("a", 30, 1, newLoss()).returnData(100), 150, false, false},
		"a rollback without writes":         {newPast().backUp("a", 30, 60, newLoss()).returnData(100, 60), 150, false, false},
		"a backup was stored since":         {newPast().backUp("a", 30, 1, newLoss()).backUp("a", 50, 120, newLoss()).returnData(100, 120), 150, false, false},
		"the recording goes on":             {emptied(110, 160).returnData(100), 160, false, false},
		"more writes than before":           {emptied(40, 900).returnData(100), 150, false, true},
		"the return begins a chain":         {emptied(40, 900).record("a", segment.LostWrites, 50, 110, 100, 160).returnData(100), 160, false, true},
		"the recorder sees the return late": {emptied(40, 900).returnData(100).record("a", segment.LostWrites, 110, 120, 155, 160), 160, false, true},
		"emptied again":                     {emptied(40, 900).returnData(100).record("a", segment.LostWrites, 110, 120, 1, 5), 150, true, true},
		"emptied again while the recorder was stopped": {
			newPast().backUp("a", 30, 1, newLoss()).returnData(100).record("a", segment.LostWrites, 110, 120, 300, 400), 150, true, false,
		},
		"another destination has more": {emptied(40, 1).returnData(100).backUp("a", 25, 130), 130, true, false},
	} {
		all := c.past.list()
		isLoss, hasWrites := all.FindLoss("a") != nil, slices.ContainsFunc(all.Breaks, sources.Break.HasInterimWrites)
		if got := all.Choose("a").Revision; got != c.revision || isLoss != c.isLoss || hasWrites != c.hasWrites {
			t.Errorf("%s: got revision %d, a loss: %t, writes in between: %t, want %+v", name, got, isLoss, hasWrites, c)
		}
	}
}

func TestInterimDoesNotOutrankReturnedData(t *testing.T) {
	a := NewAccount([]Contents{newPast().backUp("a", 30, 900, newLoss()).returnData(100).Contents}, minute(1000))
	member := sources.Source{Kind: sources.Members, ClusterID: "a", Revision: 160}
	for _, s := range a.Sources {
		if got := sources.Compare(member, s, sources.Evidence{History: a.List}); got.Relation != sources.Contains {
			t.Errorf("%s: got %+v, want that the member is preferred", s.Title, got)
		}
	}
}

func TestInterimOutlivesRetention(t *testing.T) {
	for _, isAccepted := range []bool{false, true} {
		p := newPast().record("a", segment.LostWrites, 30, 40, 1, 900).returnData(100)
		slices.Reverse(p.Backups)
		p.Backups[0].Breaks[0].IsAccepted = isAccepted
		p.record("a", segment.Compacted, 50000, 50010, 200, 210)
		slices.SortFunc(p.Backups, CompareAge)
		expired := lists.Map(ListExpired(p.Backups, p.Backups[0], engine.BackupKeep{Hourly: 1}), func(b Backup) string { return b.Name })
		listing := placeListing{now: minute(50010), backups: p.Backups, Segments: lists.Map(p.Copies, func(c SegmentCopy) segment.Name { return c.Name })}
		losesSegment := slices.Contains(listing.ListExpiredSegments(expired, nil), p.Copies[1].Name)
		if slices.Contains(expired, "b30") != isAccepted || losesSegment != isAccepted || !slices.Contains(expired, "b10") {
			t.Errorf("accepted: %t; %q expire, and the segment in between: %t", isAccepted, expired, losesSegment)
		}
	}
}

// replay returns the changes of a history such as "a1", "a": a put of the value 1, and a deletion.
func replay(writes ...string) (changes []*mvccpb.KeyValue) {
	last := map[byte]*mvccpb.KeyValue{}
	for i, write := range writes {
		kv := &mvccpb.KeyValue{Key: []byte(write[:1]), Value: []byte(write[1:]), ModRevision: int64(i + 2)}
		switch before := last[write[0]]; {
		case len(kv.Value) == 0:
		case before.GetVersion() == 0:
			kv.CreateRevision, kv.Version = kv.ModRevision, 1
		default:
			kv.CreateRevision, kv.Version = before.CreateRevision, before.Version+1
		}
		last[write[0]] = kv
		changes = append(changes, kv)
	}
	return changes
}

func TestWitness(t *testing.T) {
	var w witness
	for _, change := range replay("a1", "b1", "c1", "a") {
		w.add(change)
	}
	for name, c := range map[string]struct {
		live            []*mvccpb.KeyValue
		want, compacted Evidence
	}{
		"continued":                   {replay("a1", "b1", "c1", "a", "b2"), Confirmed, Confirmed},
		"the last put is overwritten": {replay("a1", "b1", "c1", "a", "c2"), Confirmed, inconclusive},
		"another value":               {replay("a1", "b2", "c1", "a", "d1"), Contradicted, Contradicted},
		"the deletion is lost":        {replay("a1", "b1", "c1", "d1", "d2"), Contradicted, Contradicted},
		"the last put is lost":        {replay("a1", "b1", "d1", "a", "d2"), Contradicted, inconclusive},
		"other keys":                  {replay("x1", "x2", "x3", "x4", "c1"), Contradicted, traceless},
	} {
		for compaction, want := range map[int64]Evidence{0: c.want, 6: c.compacted} {
			got := w.judge(5, 1, func(key []byte, revision int64) (*mvccpb.KeyValue, error) {
				if revision > 0 && revision < compaction {
					return nil, rpctypes.ErrCompacted
				}
				past := lists.Filter(c.live, func(kv *mvccpb.KeyValue) bool {
					return kv.Key[0] == key[0] && (revision == 0 || kv.ModRevision <= revision)
				})
				if len(past) == 0 || isDeletion(past[len(past)-1]) {
					return nil, nil
				}
				return past[len(past)-1], nil
			})
			if got != want {
				t.Errorf("%s, compacted at %d: got %d, want %d", name, compaction, got, want)
			}
		}
	}
	if got := w.judge(5, 1, func([]byte, int64) (*mvccpb.KeyValue, error) { return nil, context.DeadlineExceeded }); got != inconclusive {
		t.Errorf("without answers: got %d, want no conclusion", got)
	}
}

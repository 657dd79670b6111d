package recorder

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

func TestRecordsEverything(t *testing.T) {
	r := newRig(t)
	r.start()
	ctx := t.Context()
	lease, err := r.client.Grant(ctx, 600)
	r.must(nil, err)
	r.put("leased", clientv3.WithLease(lease.ID))
	r.must(r.client.Txn(ctx).Then(clientv3.OpPut("a/1", ""), clientv3.OpDelete("tick"), clientv3.OpPut("a/\x00\xff", "b")).Commit())
	r.awaitRecorded()
	if err := Run(ctx, r.options()); !errors.Is(err, ErrBusy) {
		t.Errorf("a second recorder: got %v, want %v", err, ErrBusy)
	}

	// What is written while it is stopped comes in one large answer.
	r.stop()
	for i := range 6 {
		r.must(r.client.Put(ctx, fmt.Sprint("large/", i), strings.Repeat("x", 1<<20)))
	}
	r.must(r.client.Delete(ctx, "a/", clientv3.WithPrefix()))
	r.must(r.client.Revoke(ctx, lease.ID))
	r.start()
	found := r.expectCauses(segment.Started)
	r.expectHistory()

	r.must(r.client.Compact(ctx, found.Last))
	r.await("the compaction and a hash are recorded", func() bool {
		records, _ := r.readRecords()
		return len(records[segment.CompactionKind]) > 0 && len(records[segment.HashKind]) > 0
	})
	records, _ := r.readRecords()
	if got, _ := segment.Decode[segment.Compaction](records[segment.CompactionKind][0]); got.Revision != found.Last {
		t.Errorf("got the compaction %+v, want revision %d", got, found.Last)
	}
	if got, _ := segment.Decode[segment.Lease](records[segment.LeaseKind][0]); got != (segment.Lease{ID: int64(lease.ID), TTL: 600}) {
		t.Errorf("got the lease %+v, want %d with 600 s", got, lease.ID)
	}
	r.await("parts are merged", func() bool { return r.ranges()[0].Segments[0].LastPart > 1 })
	if found = r.expectCauses(segment.Started); len(found.Bases) != 1 {
		t.Errorf("got the backups %v, want one", found.Bases)
	}
}

func TestCompactionWhileStopped(t *testing.T) {
	r := newRig(t)
	r.start()
	r.must(r.client.Delete(t.Context(), "tick"))
	r.await("the deletion is recorded", func() bool { return r.ranges()[0].Last == 3 })
	r.stop()
	r.must(r.client.Compact(t.Context(), 3, clientv3.WithCompactPhysical())) // of what is recorded
	r.start()
	r.expectCauses(segment.Started)

	r.stop()
	r.must(r.client.Compact(t.Context(), r.put("unseen")))
	r.start()
	r.expectCauses(segment.Started, segment.Compacted)
	r.awaitEvent(Problem, "has a gap after revision 4")
	r.expectHistory()
}

// TestOtherHistory gives the recorder the position of a history with the same ID and revisions, as after a restore by hand.
func TestOtherHistory(t *testing.T) {
	for name, change := range map[string]func(*position){
		"other events":     func(p *position) { p.Events = fingerprint{All: "other"} },
		"a lower revision": func(p *position) { p.Last += 100 },
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.start()
			r.stop()
			s, err := openSpool(r.dir, nil)
			r.must(nil, err)
			r.must(nil, s.update(nil, change))
			s.close()
			last := r.ranges()[0].Last
			r.put("after")
			r.start()
			r.expectCauses(segment.Started, segment.LostWrites)
			if got := r.ranges()[0].Last; got != last {
				t.Errorf("the old chain went on from revision %d to %d", last, got)
			}
		})
	}
}

func TestOtherCluster(t *testing.T) {
	r := newRig(t)
	r.start()
	r.stop()
	r.startCluster()
	r.put("another")
	r.start()
	r.expectCauses(segment.Started, segment.OtherCluster)
}

func TestDestinationAway(t *testing.T) {
	r := newRig(t)
	r.start()
	r.isAway.Store(true)
	r.put("meanwhile")
	r.awaitEvent(Problem, "segments are not being stored in memory")
	r.stop()
	r.isAway.Store(false)
	r.start()
	r.expectCauses(segment.Started)
	r.expectHistory()

	// It comes back empty.
	r.isAway.Store(true)
	r.mu.Lock()
	clear(r.files)
	r.bases, r.events = nil, nil
	r.mu.Unlock()
	r.awaitEvent(Problem, "segments are not being stored in memory")
	r.isAway.Store(false)
	r.awaitEvent(Recovered, "stored in memory again")
	r.awaitRecorded()
}

// TestCrashBeforeThePosition leaves a part that the position does not include.
func TestCrashBeforeThePosition(t *testing.T) {
	r := newRig(t)
	r.start()
	r.stop()
	s, err := openSpool(r.dir, nil)
	r.must(nil, err)
	p := s.read()
	s.close()
	h := segment.Header{Chain: p.Chain, Number: p.Part + 1, After: p.Last, Last: p.Last + 50, From: p.Until, Until: p.Until}
	content, err := segment.Seal(h, nil, nil)
	r.must(nil, err)
	r.must(nil, os.WriteFile(filepath.Join(s.locate("memory"), h.Name().String()), content, 0o600))
	r.start()
	r.expectCauses(segment.Started)
	r.expectHistory()
}

func TestUsersChange(t *testing.T) {
	r := newRig(t)
	r.start()
	r.await("the users are known", func() bool {
		text, _ := os.ReadFile(filepath.Join(r.dir, positionFile))
		return strings.Contains(string(text), `"users":"revision`)
	})
	r.must(r.client.RoleAdd(t.Context(), "app"))
	r.await("a second backup is taken", func() bool { return len(r.ranges()[0].Bases) == 2 })
}

func TestClockJumps(t *testing.T) {
	r := newRig(t)
	r.start()
	r.skew.Store(int64(time.Hour))
	r.awaitEvent(Problem, "has jumped by 1h0m0s")
	r.awaitRecorded()
	r.stop()
	r.skew.Store(0)
	r.start()
	var got []time.Duration
	for _, jump := range r.expectCauses(segment.Started).Jumps {
		got = append(got, jump.To.Sub(jump.From).Round(time.Hour))
	}
	if want := []time.Duration{time.Hour, -time.Hour}; !slices.Equal(got, want) {
		t.Errorf("got the jumps %v, want %v", got, want)
	}
	r.expectHistory()
}

func TestWatchThatSkipsARevision(t *testing.T) {
	f := following{recorder: &recorder{clock: newClock(time.Now)}, part: segment.NewWriter(), isProven: true, next: position{Last: 4}}
	err := errors.Join(f.takeRevision(newRevision(5)), f.takeRevision(newRevision(5)), f.takeRevision(newRevision(7)))
	if !errors.As(err, new(breach)) || f.next.Last != 5 {
		t.Errorf("got %v at revision %d, want a breach after 5", err, f.next.Last)
	}
}

// TestNeedIsUnknownWithoutAListing guards against a notice that a backup was taken, when only its destination has gone.
func TestNeedIsUnknownWithoutAListing(t *testing.T) {
	away := Destination{List: func(context.Context) ([]segment.Name, []segment.Base, error) { return nil, nil, os.ErrDeadlineExceeded }}
	b := newBackups(&recorder{Destinations: []Destination{away}, spool: &spool{dir: t.TempDir()}})
	if why, isKnown := b.findNeed(t.Context(), position{Part: 1}); isKnown {
		t.Errorf("got the need %q, want it to be unknown", why)
	}
}

func TestFindBreach(t *testing.T) {
	p := position{ClusterID: "c", ID: "1", Last: 10}
	for now, want := range map[probe]segment.Cause{
		{revision: 10, oldest: 10}:             "",
		{revision: 11, oldest: 11}:             segment.Compacted,
		{revision: 9, oldest: 1}:               segment.OtherHistory,
		{revision: 10 + mostBehind, oldest: 1}: "",
		{revision: 11 + mostBehind, oldest: 1}: segment.Behind,
	} {
		var got segment.Cause
		if found := findBreach(p, "c", now); found != nil {
			got = found.cause
		}
		if got != want {
			t.Errorf("%+v: got %q, want %q", now, got, want)
		}
	}
}

func TestRemovedMembersAreNotRecorded(t *testing.T) {
	recovered := func(context.Context) []world.Witness {
		return []world.Witness{{ClusterID: "c", MemberIDs: []string{"4"}, Index: 1e13}}
	}
	r := &recorder{Destinations: []Destination{{}, {ReadWitnesses: recovered}}}
	members := []world.Member{{ID: "1", Health: world.Unhealthy}, {ID: "2", Health: world.Healthy, Applied: 9}, {ID: "3", Health: world.Healthy}}
	if r.checkNotRemoved(t.Context(), world.Cluster{Known: true, ID: "c", Members: members}) == nil {
		t.Error("the removed members are recorded")
	}
}

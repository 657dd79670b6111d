package heavy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

func withCluster(t *testing.T, name string, test func(*testing.T, *fakeCluster)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { test(t, newFakeCluster(t)) })
	})
}

func (c *fakeCluster) evict() {
	for _, m := range c.members {
		m.evict()
	}
}

func (c *fakeCluster) compareEqual(t *testing.T) *Comparison {
	t.Helper()
	h, err := c.Compare(t.Context(), c.surveyed)
	if err != nil || !h.AllEqual() {
		t.Fatalf("got %+v and %v, want the same data on all members", h, err)
	}
	return h
}

// The followers are 2 and 3.
func TestOnlyQuickHashesAreSent(t *testing.T) {
	for name, test := range map[string]struct {
		change func(c *fakeCluster)
		hashed []uint64
		ofKeys bool
	}{
		"cached":                {change: func(*fakeCluster) {}, hashed: []uint64{2, 3, 1}},
		"evicted":               {change: (*fakeCluster).evict, ofKeys: true},
		"an evicted leader":     {change: func(c *fakeCluster) { c.members[0].evict() }, ofKeys: true},
		"a twentieth evicted":   {change: func(c *fakeCluster) { c.members[2].load.Mapped -= fakeBytes / 20 }, ofKeys: true},
		"millions of keys":      {change: func(c *fakeCluster) { c.members[0].load.Keys = 4e6 }, ofKeys: true},
		"a long history":        {change: func(c *fakeCluster) { c.members[0].load.Revisions = 3e7 }, ofKeys: true},
		"no metrics":            {change: func(c *fakeCluster) { c.members[1].load = Load{} }, ofKeys: true},
		"a starved leader":      {change: func(c *fakeCluster) { c.members[0].rangeTime = time.Second / 2 }, ofKeys: true},
		"another client's hash": {change: func(c *fakeCluster) { c.members[2].load.Hashing = true }, ofKeys: true},
		"a wrong estimate":      {change: func(c *fakeCluster) { c.members[1].hashTime = 20 * time.Second }, hashed: []uint64{2}, ofKeys: true},
		"a hash without an end": {change: func(c *fakeCluster) { c.members[1].hashTime = time.Hour }, hashed: []uint64{2}, ofKeys: true},
		"a lost connection": {
			change: func(c *fakeCluster) { c.members[1].hashErr = status.Error(codes.Unavailable, lostConnection) },
			hashed: []uint64{2}, ofKeys: true,
		},
	} {
		withCluster(t, name, func(t *testing.T, c *fakeCluster) {
			test.change(c)
			h := c.compareEqual(t)
			if !slices.Equal(c.hashed, test.hashed) || c.mostHashing > 1 || h.OfKeys != test.ofKeys {
				t.Errorf("got hashes of %v, %d at once, and of keys: %t; want %v, and %t", c.hashed, c.mostHashing, h.OfKeys, test.hashed, test.ofKeys)
			}
		})
	}
}

func TestTinyMembersNeedNoEstimate(t *testing.T) {
	withCluster(t, "no metrics", func(t *testing.T, c *fakeCluster) {
		for i, m := range c.members {
			m.load, m.hashTime = Load{}, 0
			c.surveyed.Members[i].InUse = Tiny
		}
		if c.compareEqual(t); len(c.hashed) != 3 || c.members[1].counted > 1 {
			t.Errorf("got hashes of %v after counting %d keys, want all three without a probe", c.hashed, c.members[1].counted)
		}
	})
}

func TestDifferenceIsFound(t *testing.T) {
	for damage, change := range damages {
		for odd := range 3 {
			for _, isEvicted := range []bool{false, true} {
				withCluster(t, fmt.Sprint(damage, "/member ", odd+1, "/evicted ", isEvicted), func(t *testing.T, c *fakeCluster) {
					if isEvicted {
						c.evict()
					}
					c.members[odd].data.keys = change(c.members[odd].data.keys)
					h, err := c.Compare(t.Context(), c.surveyed)
					if want := []string{fmt.Sprint(odd + 1)}; err != nil || !slices.Equal(h.Outliers(), want) || h.OfKeys != isEvicted {
						t.Errorf("got %+v and %v, want that only %s differs", h, err, want)
					}
				})
			}
		}
	}
}

// Such a member can have the same keys as the others had at its revision.
func TestKeysShowLostWrites(t *testing.T) {
	for odd := range 3 {
		withCluster(t, fmt.Sprint(odd+1), func(t *testing.T, c *fakeCluster) {
			c.evict()
			c.members[odd].revision--
			h, err := c.Compare(t.Context(), c.surveyed)
			if id := fmt.Sprint(odd + 1); err != nil || !h.By[id].Behind || len(h.Agreeing()) != 2 {
				t.Errorf("got %+v and %v, want that %s is behind, and that the others agree", h, err, id)
			}
		})
	}
}

func TestLeaderCountsOnlyPages(t *testing.T) {
	withCluster(t, "", func(t *testing.T, c *fakeCluster) {
		c.evict()
		for _, m := range c.members {
			m.data = newRangeServer(drawNames("nested", 4*mostCounted), 1)
		}
		if c.compareEqual(t); c.members[0].counted > cautiousKeys {
			t.Errorf("the leader has counted %d keys for one request, want at most %d", c.members[0].counted, cautiousKeys)
		}
	})
}

// refuseEach refuses every nth range after the first ones.
func refuseEach(n, after int, err error) func(*pb.RangeRequest) error {
	count := 0
	return func(*pb.RangeRequest) error {
		if count++; count > after && count%n == 0 {
			return err
		}
		return nil
	}
}

func TestKeysOutlastTrouble(t *testing.T) {
	for name, err := range map[string]error{"compactions": rpctypes.ErrGRPCCompacted, "elections": rpctypes.ErrGRPCLeaderChanged, "stale reads": rpctypes.ErrGRPCFutureRev} {
		withCluster(t, name, func(t *testing.T, c *fakeCluster) {
			c.evict()
			c.members[2].refuse = refuseEach(2, 0, err)
			c.compareEqual(t)
		})
	}
}

func TestUnfinishedKeysAreMissing(t *testing.T) {
	for name, test := range map[string]struct {
		failing []int
		err     error
		missing []string
	}{
		"the guide fails":     {[]int{1}, rpctypes.ErrGRPCStopped, []string{"2"}},
		"the leader fails":    {[]int{0}, rpctypes.ErrGRPCStopped, []string{"1"}},
		"two fail":            {[]int{0, 2}, rpctypes.ErrGRPCStopped, []string{"1", "3"}},
		"endless compactions": {[]int{0}, rpctypes.ErrGRPCCompacted, []string{"1", "2", "3"}},
	} {
		withCluster(t, name, func(t *testing.T, c *fakeCluster) {
			c.evict()
			for _, i := range test.failing {
				c.members[i].refuse = refuseEach(1, 3, test.err)
			}
			h, err := c.Compare(t.Context(), c.surveyed)
			if err == nil || h.AllEqual() || !slices.Equal(h.Missing, test.missing) {
				t.Errorf("got %+v and %v, want an error, and %q as missing", h, err, test.missing)
			}
		})
	}
}

func TestHopelessComparisonEndsEarly(t *testing.T) {
	withCluster(t, "", func(t *testing.T, c *fakeCluster) {
		c.evict()
		c.members[1].rangeTime = 2 * time.Second
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		begun := time.Now()
		h, err := c.Compare(ctx, c.surveyed)
		if err == nil || len(h.Missing) != 3 || time.Since(begun) > 5*time.Second {
			t.Errorf("got %+v and %v after %s, want no result, and most of the time left", h, err, time.Since(begun))
		}
	})
}

// A task that waits for equal data compares again and again.
func TestTaskGetsTimeForFirstComparisons(t *testing.T) {
	withCluster(t, "", func(t *testing.T, c *fakeCluster) {
		c.evict()
		c.members[0].data.keys = c.members[0].data.keys[1:]
		c.Look.Task, c.Look.Extend = "task.proof", func(time.Duration) { c.extended++ }
		for try := 1; try <= 5; try++ {
			c.extended = 0
			if _, err := c.Compare(t.Context(), c.surveyed); err != nil || (c.extended > 0) != (try <= 3) {
				t.Errorf("comparison %d: got more time %d times, and %v", try, c.extended, err)
			}
		}
	})
}

func TestEqualComparisonIsNotRepeated(t *testing.T) {
	down := func(c *fakeCluster, health world.Health) { c.surveyed.Members[2].Health = health }
	for name, test := range map[string]struct {
		before, between func(c *fakeCluster)
		hashes          int // of the second comparison
	}{
		"nothing has changed": {},
		"another run of the command": {
			before:  func(c *fakeCluster) { c.Look.Kept.Command = &engine.Kept{} },
			between: func(c *fakeCluster) { c.Look.Kept = &engine.Kept{Command: c.Look.Kept.Command} },
		},
		"a member has failed": {between: func(c *fakeCluster) { down(c, world.Unhealthy) }},
		"another command":     {between: func(c *fakeCluster) { c.Look.Kept = &engine.Kept{} }, hashes: 3},
		"a restart":           {between: func(c *fakeCluster) { c.members[0].load.Started++ }, hashes: 3},
		"a member has come": {
			before:  func(c *fakeCluster) { down(c, world.Unhealthy) },
			between: func(c *fakeCluster) { down(c, world.Healthy) }, hashes: 3,
		},
		"a difference": {before: func(c *fakeCluster) { c.members[1].data.keys = nil }, hashes: 3},
	} {
		withCluster(t, name, func(t *testing.T, c *fakeCluster) {
			var results []*Comparison
			for _, change := range []func(*fakeCluster){test.before, test.between} {
				if change != nil {
					change(c)
				}
				c.hashed = nil
				h, err := c.Compare(t.Context(), c.surveyed)
				if err != nil {
					t.Fatal(err)
				}
				results = append(results, h)
			}
			isDown := c.surveyed.Members[2].Health != world.Healthy
			if last := results[1]; len(c.hashed) != test.hashes || (len(last.Missing) > 0) != isDown {
				t.Errorf("got %+v by %d hashes, want %d", last, len(c.hashed), test.hashes)
			}
		})
	}
}

func TestPlansRecallAnyComparison(t *testing.T) {
	withCluster(t, "", func(t *testing.T, c *fakeCluster) {
		c.members[1].data.keys = nil
		if _, err := c.Compare(t.Context(), c.surveyed); err != nil {
			t.Fatal(err)
		}
		c.hashed = nil
		c.surveyed.Members = slices.Delete(c.surveyed.Members, 1, 2)
		h, err := c.Recall(t.Context(), c.surveyed)
		if err != nil || !h.AllEqual() || len(c.hashed) > 0 {
			t.Errorf("got %+v and %v by %d hashes, want the equal hashes of 1 and 3 without a request", h, err, len(c.hashed))
		}
	})
}

func TestLongHashesAreLeftOut(t *testing.T) {
	withCluster(t, "", func(t *testing.T, c *fakeCluster) {
		c.members[1].evict()
		h, err := c.CompareIfQuick(t.Context(), c.surveyed)
		_, errEvicted := c.HashIfQuick(t.Context(), c.surveyed, c.surveyed.Members[1], 0)
		_, errCached := c.HashIfQuick(t.Context(), c.surveyed, c.surveyed.Members[2], 0)
		if h != nil || err != nil || !errors.Is(errEvicted, ErrLongPause) || errCached != nil || !slices.Equal(c.hashed, []uint64{3}) {
			t.Errorf("got %+v, %v, %v and %v by hashes of %v; want only the hash of 3", h, err, errEvicted, errCached, c.hashed)
		}
	})
}

func TestAnnouncedHashesWaitForEachOther(t *testing.T) {
	withCluster(t, "", func(t *testing.T, c *fakeCluster) {
		if pause := c.EstimatePause(t.Context(), c.surveyed); pause != 0 {
			t.Errorf("got the pause %s for cached members, want none", pause)
		}
		c.evict()
		if pause := c.EstimatePause(t.Context(), c.surveyed); pause < c.members[0].hashTime {
			t.Errorf("got the pause %s, want at least that of the hash", pause)
		}
		c.compareEqual(t) // of the keys, which is not enough
		abandoned, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if h, err := c.CompareHashes(abandoned, c.surveyed); err == nil || h.AllEqual() {
			t.Errorf("got %+v and %v, want an unfinished comparison", h, err)
		}
		h, err := c.CompareHashes(t.Context(), c.surveyed)
		if err != nil || !h.AllEqual() || h.OfKeys || c.mostHashing > 1 || !slices.Equal(c.hashed, []uint64{2, 2, 3, 1}) {
			t.Errorf("got %+v and %v by hashes of %v, %d at once", h, err, c.hashed, c.mostHashing)
		}
	})
}

package heavy

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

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

// slowProbe gives an estimate between shortPause and survivedPause.
const slowProbe = 220 * time.Millisecond

func delayProbes(times ...time.Duration) func(*fakeCluster) {
	return func(c *fakeCluster) { c.members[0].probeTimes = times }
}

// The followers are 2 and 3.
func TestOnlyQuickHashesAreSent(t *testing.T) {
	for name, test := range map[string]struct {
		change      func(c *fakeCluster)
		hashed      []uint64
		ofSnapshots bool
	}{
		"cached":                 {change: func(*fakeCluster) {}, hashed: []uint64{2, 3, 1}},
		"evicted":                {change: (*fakeCluster).evict, ofSnapshots: true},
		"an evicted leader":      {change: func(c *fakeCluster) { c.members[0].evict() }, ofSnapshots: true},
		"a twentieth evicted":    {change: func(c *fakeCluster) { c.members[2].load.Mapped -= fakeBytes / 20 }, ofSnapshots: true},
		"millions of keys":       {change: func(c *fakeCluster) { c.members[0].load.Keys = 4e6 }, ofSnapshots: true},
		"a long history":         {change: func(c *fakeCluster) { c.members[0].load.Revisions = 3e7 }, ofSnapshots: true},
		"no metrics":             {change: func(c *fakeCluster) { c.members[1].load = Load{} }, ofSnapshots: true},
		"a starved leader":       {change: delayProbes(time.Second / 2), ofSnapshots: true},
		"a slow leader":          {change: delayProbes(slowProbe, slowProbe, slowProbe), ofSnapshots: true},
		"a stall before a probe": {change: func(c *fakeCluster) { c.members[0].stall = time.Second }, ofSnapshots: true},
		"two delayed probes":     {change: delayProbes(slowProbe, slowProbe), hashed: []uint64{2, 3, 1}},
		"another client's hash":  {change: func(c *fakeCluster) { c.members[2].load.Hashing = true }, ofSnapshots: true},
		"a wrong estimate":       {change: func(c *fakeCluster) { c.members[1].hashTime = 20 * time.Second }, hashed: []uint64{2}, ofSnapshots: true},
		"a hash without an end":  {change: func(c *fakeCluster) { c.members[1].hashTime = time.Hour }, hashed: []uint64{2}, ofSnapshots: true},
		"a lost connection": {
			change: func(c *fakeCluster) { c.members[1].hashErr = status.Error(codes.Unavailable, lostConnection) },
			hashed: []uint64{2}, ofSnapshots: true,
		},
	} {
		withCluster(t, name, func(t *testing.T, c *fakeCluster) {
			test.change(c)
			h := c.compareEqual(t)
			if !slices.Equal(c.hashed, test.hashed) || c.mostHashing > 1 || (h.Method == OfSnapshots) != test.ofSnapshots {
				t.Errorf("got hashes of %v, %d at once, by %s; want %v, and snapshots: %t", c.hashed, c.mostHashing, h.Method, test.hashed, test.ofSnapshots)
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
		if c.compareEqual(t); len(c.hashed) != 3 || c.members[1].probes > 0 {
			t.Errorf("got hashes of %v after %d probes, want all three without a probe", c.hashed, c.members[1].probes)
		}
	})
}

func TestRestoredMembersAreOnlyCounted(t *testing.T) {
	for name, test := range map[string]struct {
		digests [3]string
		keys    int64
		want    Method
	}{
		"equal digests":          {[3]string{"a", "a", "a"}, 5e6, OfRestore},
		"one without a digest":   {[3]string{"a", "", "a"}, 5e6, OfSnapshots},
		"another digest":         {[3]string{"a", "a", "b"}, 5e6, OfSnapshots},
		"too many keys to count": {[3]string{"a", "a", "a"}, 2e7, OfSnapshots},
	} {
		withCluster(t, name, func(t *testing.T, c *fakeCluster) {
			for i, m := range c.members {
				m.load.Keys = test.keys
				NoteRestored(c.Look, c.surveyed.Members[i].ID, test.digests[i])
			}
			if h := c.compareEqual(t); h.Method != test.want {
				t.Errorf("got a comparison by %s, want %s", h.Method, test.want)
			}
		})
	}
}

func TestSavedMemberSendsNoSnapshot(t *testing.T) {
	withCluster(t, "evicted", func(t *testing.T, c *fakeCluster) {
		c.evict()
		saved := c.members[1]
		c.Saved = &Saved{MemberID: "2", Path: filepath.Join(t.TempDir(), "snapshot"), Revision: saved.revision}
		if err := os.WriteFile(c.Saved.Path, saved.writeSnapshot(), 0o600); err != nil {
			t.Fatal(err)
		}
		saved.snapshotErr = errors.New("the member was asked again")
		c.compareEqual(t)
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
					c.members[odd].rows = change(c.members[odd].rows)
					h, err := c.Compare(t.Context(), c.surveyed)
					if want := []string{fmt.Sprint(odd + 1)}; err != nil || !slices.Equal(h.Outliers(), want) || (h.Method == OfSnapshots) != isEvicted {
						t.Errorf("got %+v and %v, want that only %s differs", h, err, want)
					}
				})
			}
		}
	}
}

// A member that has joined has the damage of the leader.
func TestDamageIsNoMajority(t *testing.T) {
	damageFirst := func(c *fakeCluster, count int) {
		c.evict()
		for _, m := range c.members[:count] {
			damages["a row that cannot be decoded"](m.rows)
		}
	}
	withCluster(t, "two of three", func(t *testing.T, c *fakeCluster) {
		damageFirst(c, 2)
		h, err := c.Compare(t.Context(), c.surveyed)
		if err != nil || !slices.Equal(h.Outliers(), []string{"1", "2"}) || !slices.Equal(h.Agreeing(), []string{"3"}) || h.HasEqual("1") {
			t.Errorf("got %+v and %v, want that only 3 has the right data", h, err)
		}
	})
	withCluster(t, "all", func(t *testing.T, c *fakeCluster) {
		damageFirst(c, 3)
		for range 2 { // nothing equal is remembered
			h, err := c.Compare(t.Context(), c.surveyed)
			if err == nil || len(h.Missing) != 3 || h.Digests["1"].Damage == nil {
				t.Errorf("got %+v and %v, want the damage, and no comparison", h, err)
			}
		}
	})
}

func TestCompactionRepeatsTheSnapshots(t *testing.T) {
	withCluster(t, "", func(t *testing.T, c *fakeCluster) {
		c.evict()
		c.members[1].snapshotTime = time.Second
		time.AfterFunc(time.Second/2, func() {
			for _, m := range c.members {
				m.revision, m.rows = 1200, makeHistory(1200)
				m.compact(1100, 2000)
			}
		})
		if h := c.compareEqual(t); h.Revision != 1200 || len(c.hashed) > 0 {
			t.Errorf("got %+v by %d hashes, want snapshots at revision 1200", h, len(c.hashed))
		}
	})
}

func TestSnapshotsShowLostWrites(t *testing.T) {
	for odd := range 3 {
		withCluster(t, fmt.Sprint(odd+1), func(t *testing.T, c *fakeCluster) {
			c.evict()
			m := c.members[odd]
			m.revision, m.rows = m.revision-1, m.rows[:len(m.rows)-1]
			h, err := c.Compare(t.Context(), c.surveyed)
			if id := fmt.Sprint(odd + 1); err != nil || !h.By[id].Behind || len(h.Agreeing()) != 2 {
				t.Errorf("got %+v and %v, want that %s is behind, and that the others agree", h, err, id)
			}
		})
	}
}

// Clients write and compact between two snapshots.
func TestSnapshotsOfDifferentMoments(t *testing.T) {
	for damage, change := range damages {
		withCluster(t, damage, func(t *testing.T, c *fakeCluster) {
			c.evict()
			advance := func() {
				c.members[2].revision, c.members[2].rows = 1200, makeHistory(1200)
				c.members[2].compact(400, 200)
				c.members[0].revision, c.members[0].rows = 1500, makeHistory(1500)
			}
			advance()
			c.members[0].compact(500, 1000)
			c.compareEqual(t)

			c.Look.Kept = &engine.Kept{}
			advance()
			c.members[0].rows = change(c.members[0].rows)
			c.members[0].compact(500, 1000)
			if h, err := c.Compare(t.Context(), c.surveyed); err != nil || !slices.Equal(h.Outliers(), []string{"1"}) {
				t.Errorf("got %+v and %v, want that only 1 differs", h, err)
			}
		})
	}
}

func TestUnfinishedSnapshotsAreMissing(t *testing.T) {
	for name, test := range map[string]struct {
		change       func(c *fakeCluster)
		missing      []string
		isImpossible bool
	}{
		"a follower fails": {change: func(c *fakeCluster) { c.members[1].snapshotErr = rpctypes.ErrGRPCStopped }, missing: []string{"2"}},
		"the leader fails": {change: func(c *fakeCluster) { c.members[0].snapshotErr = rpctypes.ErrGRPCStopped }, missing: []string{"1"}},
		"a late compaction": {
			change: func(c *fakeCluster) {
				c.members[0].revision, c.members[0].rows = 1200, makeHistory(1200)
				c.members[0].compact(1100, 2000)
			},
			missing: []string{"1"}, isImpossible: true,
		},
		"no temporary directory": {change: (*fakeCluster).removeScratch, missing: []string{"1", "2", "3"}, isImpossible: true},
	} {
		withCluster(t, name, func(t *testing.T, c *fakeCluster) {
			c.evict()
			test.change(c)
			h, err := c.Compare(t.Context(), c.surveyed)
			if err == nil || errors.Is(err, ErrNoHarmlessWay) != test.isImpossible || !slices.Equal(h.Missing, test.missing) || len(c.hashed) > 0 {
				t.Errorf("got %+v and %v by %d hashes, want an error, %q as missing, and no hash", h, err, len(c.hashed), test.missing)
			}
		})
	}
}

func (c *fakeCluster) removeScratch() { c.members[0].t.Setenv("TMPDIR", "/no/such/directory") }

func TestDamagedRowsAreNotRead(t *testing.T) {
	withCluster(t, "one of three", func(t *testing.T, c *fakeCluster) {
		damages["a row that cannot be decoded"](c.members[0].rows)
		damaged, intact := c.CheckRows(t.Context(), c.surveyed.Members[0]), c.CheckRows(t.Context(), c.surveyed.Members[1])
		if damaged == nil || intact != nil {
			t.Errorf("got %v and %v, want an error only for the damaged member", damaged, intact)
		}
	})
}

func TestHopelessComparisonEndsEarly(t *testing.T) {
	withCluster(t, "", func(t *testing.T, c *fakeCluster) {
		c.evict()
		c.members[1].snapshotTime = time.Minute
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
		c.members[0].rows = c.members[0].rows[1:]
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
		"a difference": {before: func(c *fakeCluster) { c.members[1].rows = nil }, hashes: 3},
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

// The third member joins after the others were found equal. The leader must not be read again unless somebody differs.
func TestNewMemberIsComparedAtThePresentRevision(t *testing.T) {
	for name, outliers := range map[string][]string{"equal": nil, "a later row differs": {"3"}} {
		withCluster(t, name, func(t *testing.T, c *fakeCluster) {
			c.evict()
			c.surveyed.Members[2].Learner = true
			if h, err := c.Compare(t.Context(), c.surveyed); err != nil || !h.AllEqual() {
				t.Fatalf("got %+v and %v", h, err)
			}
			for i, m := range c.members {
				m.revision, m.rows = 1200, makeHistory(1200)
				c.surveyed.Members[i].Revision, c.surveyed.Members[i].Learner = 1200, false
			}
			if outliers == nil {
				c.members[0].snapshotErr = errors.New("the leader was read again")
			} else {
				c.members[2].rows[1198] = newPut(1200, "key/0", "other")
			}
			if h, err := c.Compare(t.Context(), c.surveyed); err != nil || len(h.Missing) > 0 || !slices.Equal(h.Outliers(), outliers) {
				t.Errorf("got %+v and %v, want the outliers %v", h, err, outliers)
			}
		})
	}
}

func TestOneWitnessFollowsEqualHashes(t *testing.T) {
	withCluster(t, "the leader is spared", func(t *testing.T, c *fakeCluster) {
		c.surveyed.Members[2].Learner = true
		if h, err := c.Compare(t.Context(), c.surveyed); err != nil || h.Method != OfHashKV {
			t.Fatalf("got %+v and %v", h, err)
		}
		c.evict()
		c.surveyed.Members[2].Learner, c.members[0].snapshotErr = false, errors.New("the leader was read")
		if h, err := c.Compare(t.Context(), c.surveyed); err != nil || !h.AllEqual() {
			t.Errorf("got %+v and %v", h, err)
		}
	})
}

func TestPlansRecallAnyComparison(t *testing.T) {
	withCluster(t, "", func(t *testing.T, c *fakeCluster) {
		c.members[1].rows = nil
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

func TestPauseIsAnnounced(t *testing.T) {
	for name, test := range map[string]struct {
		isEvicted, lacksRoom bool
		hashed               []uint64
	}{
		"quick hashes":         {lacksRoom: true, hashed: []uint64{2, 3, 1}},
		"room for snapshots":   {isEvicted: true},
		"no harmless way left": {isEvicted: true, lacksRoom: true, hashed: []uint64{2, 3, 1}},
	} {
		withCluster(t, name, func(t *testing.T, c *fakeCluster) {
			if test.isEvicted {
				c.evict()
			}
			if test.lacksRoom {
				c.removeScratch()
			}
			isAnnounced := false
			c.Look.Warn = func(string, string) { isAnnounced = true }
			err := c.AnnouncePause(t.Context(), c.surveyed)
			if err != nil || isAnnounced != (test.isEvicted && test.lacksRoom) || len(c.hashed) > 0 {
				t.Errorf("the plan has announced a pause: %t, after %d hashes, with %v", isAnnounced, len(c.hashed), err)
			}
			h, err := c.CompareForChange(t.Context(), c.surveyed)
			if err != nil || !h.AllEqual() || c.mostHashing > 1 || !slices.Equal(c.hashed, test.hashed) {
				t.Errorf("got %+v and %v by hashes of %v, %d at once; want %v", h, err, c.hashed, c.mostHashing, test.hashed)
			}
		})
	}
}

func TestUnannouncedPauseWaitsForTheNextPlan(t *testing.T) {
	withCluster(t, "", func(t *testing.T, c *fakeCluster) {
		c.evict()
		for _, isResumed := range []bool{false, true} {
			if err := c.AnnouncePause(t.Context(), c.surveyed); err != nil {
				t.Fatal(err)
			}
			c.removeScratch()
			_, err := c.CompareForChange(t.Context(), c.surveyed)
			if hasPaused := len(c.hashed) > 0; hasPaused != isResumed || errors.Is(err, ErrNoHarmlessWay) == isResumed {
				t.Errorf("resumed: %t: got %v after hashes of %v", isResumed, err, c.hashed)
			}
		}
	})
}

func TestPauseNeedsADecision(t *testing.T) {
	announce := func(t *testing.T, c *fakeCluster) {
		if err := c.AnnouncePause(t.Context(), c.surveyed); err != nil {
			t.Fatal(err)
		}
	}
	restore := func(_ *testing.T, c *fakeCluster) { AllowUnforeseenPause(c.Look, world.Cluster{Replaced: true}) }
	for name, test := range map[string]struct {
		plan   func(*testing.T, *fakeCluster)
		pauses bool
	}{
		"no plan":          {plan: func(*testing.T, *fakeCluster) {}},
		"announced":        {plan: announce, pauses: true},
		"restored cluster": {plan: restore, pauses: true},
		"the cluster before a restore": {plan: func(t *testing.T, c *fakeCluster) {
			restore(t, c)
			mayPause.Set(c.Look, c.surveyed.ID, false)
		}},
	} {
		withCluster(t, name, func(t *testing.T, c *fakeCluster) {
			c.Look.Kept = nil
			c.evict()
			c.removeScratch()
			test.plan(t, c)
			_, err := c.CompareForChange(t.Context(), c.surveyed)
			if hasPaused := len(c.hashed) > 0; hasPaused != test.pauses || (err == nil) != test.pauses {
				t.Errorf("got %v after hashes of %v, want a pause: %t", err, c.hashed, test.pauses)
			}
		})
	}
}

func TestQuorumIsNeverPaused(t *testing.T) {
	withCluster(t, "", func(t *testing.T, c *fakeCluster) {
		c.evict()
		c.removeScratch()
		c.surveyed.Members[2].Health = world.Unhealthy
		ofPlan := c.AnnouncePause(t.Context(), c.surveyed)
		c.Look.Kept = &engine.Kept{}
		_, ofRun := c.CompareForChange(t.Context(), c.surveyed)
		if !errors.Is(ofPlan, ErrNoRoom) || !errors.Is(ofRun, ErrNoRoom) || len(c.hashed) > 0 {
			t.Errorf("got %v and %v after hashes of %v, want two refusals and no hash", ofPlan, ofRun, c.hashed)
		}
	})
}

func TestLongHashesWaitForEachOther(t *testing.T) {
	withCluster(t, "after an abandoned one", func(t *testing.T, c *fakeCluster) {
		c.evict()
		c.removeScratch()
		mayPause.Set(c.Look, c.surveyed.ID, true)
		abandoned, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if h, err := c.CompareForChange(abandoned, c.surveyed); err == nil || h.AllEqual() {
			t.Errorf("got %+v and %v, want an unfinished comparison", h, err)
		}
		h, err := c.CompareForChange(t.Context(), c.surveyed)
		if err != nil || !h.AllEqual() || c.mostHashing > 1 || !slices.Equal(c.hashed, []uint64{2, 2, 3, 1}) {
			t.Errorf("got %+v and %v by hashes of %v, %d at once", h, err, c.hashed, c.mostHashing)
		}
	})
}

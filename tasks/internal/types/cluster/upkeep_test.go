package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
)

func (c *cluster) survey() world.Cluster {
	return etcdclient.Survey(within(c.t, time.Minute), c.look(), nil)
}

// awaitHealthy waits until all members serve.
func (c *cluster) awaitHealthy() {
	c.t.Helper()
	err := engine.Poll(within(c.t, time.Minute), 100*time.Millisecond, func(context.Context) (bool, error) {
		s := c.survey()
		if s.Budget().Healthy < len(c.nodes) {
			return false, fmt.Errorf("%s%s", s.Why, strings.Join(examine.Problems(s), "; "))
		}
		return true, nil
	})
	if err != nil {
		c.t.Fatal(err)
	}
}

// anyClient is a client of all members, as an application has one.
func (c *cluster) anyClient() *clientv3.Client {
	c.t.Helper()
	cl, err := clientv3.New(clientv3.Config{Endpoints: c.inventory().Endpoints, Logger: zap.NewNop()})
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = cl.Close() })
	return cl
}

// overwrite writes one key four times, with 2 MiB in all, and returns the last revision.
func (c *cluster) overwrite(cl *clientv3.Client) (revision int64) {
	c.t.Helper()
	for range 4 {
		r, err := cl.Put(within(c.t, time.Minute), "litter", strings.Repeat("x", 1<<19))
		if err != nil {
			c.t.Fatal(err)
		}
		revision = r.Header.Revision
	}
	return revision
}

// checkFreeSpace fails unless each member reports 1 MiB or more that is not in use.
func (c *cluster) checkFreeSpace() error {
	for _, m := range c.survey().Members {
		if m.Size-m.InUse < 1<<20 {
			return fmt.Errorf("%s has %d of %d bytes in use", m.Name, m.InUse, m.Size)
		}
	}
	return nil
}

// litter leaves more than 1 MiB in the database of each member that is not in use.
func (c *cluster) litter(cl *clientv3.Client) {
	c.t.Helper()
	ctx := within(c.t, time.Minute)
	if _, err := cl.Compact(ctx, c.overwrite(cl), clientv3.WithCompactPhysical()); err != nil {
		c.t.Fatal(err)
	}
	err := engine.Poll(ctx, 50*time.Millisecond, func(context.Context) (bool, error) {
		// etcd counts pages as free only after further writes.
		if _, err := cl.Put(ctx, "litter", ""); err != nil {
			return false, err
		}
		err := c.checkFreeSpace()
		return err == nil, err
	})
	if err != nil {
		c.t.Fatal(err)
	}
}

// writeMeanwhile writes until the function that it returns is called. That fails the test
// if a write failed twice in a row.
func (c *cluster) writeMeanwhile(cl *clientv3.Client) (stop func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	ended := make(chan error, 1)
	go func() {
		var last error
		for ctx.Err() == nil {
			once, done := context.WithTimeout(ctx, 2*time.Second)
			_, err := cl.Put(once, "written", "meanwhile")
			done()
			if err != nil && last != nil && ctx.Err() == nil {
				ended <- fmt.Errorf("%w, and again: %w", last, err)
				return
			}
			last = err
			time.Sleep(time.Millisecond)
		}
		ended <- nil
	}()
	return func() {
		c.t.Helper()
		cancel()
		if err := <-ended; err != nil {
			c.t.Errorf("a client that tries again once could not write: %v", err)
		}
	}
}

// obeysLaws tests the type in the suite that every type passes.
func (c *cluster) obeysLaws(typ *engine.Type, x enginetest.Case) {
	c.t.Helper()
	l := c.look()
	x.Cluster, x.Dial, x.World = l.Cluster, l.Dial, &world.World{Cluster: c.survey()}
	enginetest.Run(c.t, typ, x)
}

// TestUpkeep moves the leadership and defragments members while a client writes.
func TestUpkeep(t *testing.T) {
	t.Parallel()
	c := bootSteady(t, 3, 1000)
	cl := c.anyClient()
	c.litter(cl)
	stop := c.writeMeanwhile(cl)

	leader := func(t testing.TB) string { return c.survey().Leader }
	first := leader(t)
	move := moveLeaderType(100 * time.Millisecond)
	c.obeysLaws(move, enginetest.Case{Args: map[string]cty.Value{"from": str(first)}, Fingerprint: leader, NotSettled: []string{"stall"}})
	c.obeysLaws(move, enginetest.Case{Args: map[string]cty.Value{"to": str(leader(t))}, Fingerprint: leader, Already: true})
	if r := c.act(move, map[string]cty.Value{"to": str(first)}); leader(t) != first || !isShort(texts(r, "stall")) {
		t.Errorf("moved back: got %#v, and %s leads", r, leader(t))
	}

	// A member whose space is in use is left alone.
	defragment := defragmentType()
	var follower, other world.Member
	for _, m := range c.survey().Members {
		if m.ID != first {
			follower, other = m, follower
		}
	}
	size := func(t testing.TB) string {
		s := c.survey()
		return fmt.Sprint(s.Member(follower.ID).Size > 1<<20)
	}
	given := map[string]cty.Value{"id": str(follower.ID), "min_free": str("1MiB")}
	c.obeysLaws(defragment, enginetest.Case{Args: given, Fingerprint: size, AlwaysNeeded: true, NotSettled: []string{"after", "freed", "took", "stall"}})
	ctx, l, a := within(t, time.Minute), c.look(), args(defragment, given)
	s, err := defragment.Observe(ctx, l, a)
	if err != nil {
		t.Fatal(err)
	}
	if planned, r := defragment.Plan(engine.Planning{World: &world.World{Cluster: c.survey()}}, a, s); planned.Needed || r.GetAttr("changed").True() {
		t.Errorf("defragmented a moment ago: planned %+v", planned)
	}

	// The member completes a defragmentation whose answer is lost.
	th := &thief{}
	c.dial = th.dial
	l, a = c.look(), args(defragment, map[string]cty.Value{"id": str(other.ID)})
	if s, err = defragment.Observe(ctx, l, a); err != nil {
		t.Fatal(err)
	}
	carried := th.steal("Maintenance/Defragment", false)
	time.AfterFunc(500*time.Millisecond, func() { close(carried) })
	if _, err := defragment.Apply(ctx, engine.Hands{Look: l}, a, s); err == nil || errors.Is(err, engine.ErrDefinite) || !th.stolen() {
		t.Errorf("the answer was lost, and Apply says %v", err)
	}
	if r := c.settled(defragment, a, s, engine.Done); r.GetAttr("freed").LessThan(cty.NumberIntVal(1 << 20)).True() {
		t.Errorf("settled: got %#v", r)
	}
	stop()
}

// isShort reports whether a duration is measured, and shorter than an election.
func isShort(text string) bool {
	d, err := time.ParseDuration(text)
	return err == nil && 0 < d && d < time.Second
}

// TestUpkeepOfOldest does the same with the oldest release that is supported.
func TestUpkeepOfOldest(t *testing.T) {
	t.Parallel()
	c := bootReleases(t, "3.4", "3.4", "3.4")
	c.overwrite(c.anyClient())
	c.act(compactType(time.Second), nil)
	// etcd counts free pages when it commits the task's write to the database, which it does after answering.
	err := engine.Poll(within(t, 20*time.Second), 100*time.Millisecond, func(context.Context) (bool, error) {
		err := c.checkFreeSpace()
		return err == nil, err
	})
	if err != nil {
		t.Errorf("after the compaction: %v", err)
	}
	led := c.survey().Leader
	if r := c.act(moveLeaderType(time.Second), nil); c.survey().Leader == led || !isShort(texts(r, "stall")) {
		t.Errorf("moved: got %#v", r)
	}
	r := c.act(defragmentType(), map[string]cty.Value{"id": str(led)})
	if r.GetAttr("freed").LessThan(cty.NumberIntVal(1<<20)).True() || !isShort(texts(r, "stall")) {
		t.Errorf("defragmented: got %#v", r)
	}
}

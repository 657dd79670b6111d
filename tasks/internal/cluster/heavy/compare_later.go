package heavy

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
)

// This file lets a plan leave a long comparison to its run, and lets a run compare while it does something else.

// The bytes that a comparison usually reads in a second, on each host at once or through the operator's link.
const (
	hostRate     = 200e6
	downloadRate = 25e6
)

// areSlow is kept by cluster ID, because the probe that finds it out delays writes.
type areSlow bool

// IsLong reports whether Recall would have to read large snapshots. If they are known to be refused, it fails soon.
func (c Cluster) IsLong(ctx context.Context, cluster world.Cluster) bool {
	k := c.newComparer(ctx, cluster)
	isLarge := lists.Count(k.readable, func(m world.Member) bool { return m.Size > Little }) > 0
	if _, isRecalled := k.recallLast(); len(k.readable) < 2 || !isLarge || isRecalled {
		return false
	}
	if _, isKnown := k.recallEqual(); isKnown {
		return false
	}
	slow, isKnown := memo.Get[areSlow](c.Look.Kept, cluster.ID)
	if !isKnown {
		slow = areSlow(!k.areQuick(ctx, k.readable, k.loads))
		memo.Put(c.Look.Kept, cluster.ID, slow)
	}
	return bool(slow) && k.foreseePause(ctx) == nil
}

// DescribeWork announces a comparison that IsLong.
func (c Cluster) DescribeWork(ctx context.Context, cluster world.Cluster) engine.LongWork {
	k := c.newComparer(ctx, cluster)
	var largest, downloaded int64
	far, why := k.listDownloaded(ctx)
	for _, m := range k.readable {
		largest = max(largest, m.Size)
	}
	for _, m := range far {
		downloaded += m.Size
	}
	work := engine.LongWork{Text: "compare the members' data on their hosts", Seconds: max(float64(largest)/hostRate, float64(downloaded)/downloadRate)}
	if why != nil {
		work.Text = fmt.Sprintf("compare the members' data, which downloads %s (%s)", size.Format(downloaded), prose.OneLine(why.Error()))
	}
	return work
}

// listDownloaded returns the members whose snapshots this machine would read, and why that holds for a large one.
func (k *comparer) listDownloaded(ctx context.Context) (far []world.Member, why error) {
	errs := lists.MapParallel(k.readable, func(m world.Member) error {
		if !k.prefersHost(m) {
			return errNoHost
		}
		return k.Hosts.Check(ctx, m)
	})
	for i, m := range k.readable {
		if errs[i] != nil {
			far = append(far, m)
		}
		if errs[i] != nil && m.Size > Little {
			why = errs[i]
		}
	}
	return far, why
}

var errNoHost = errors.New("the hosts cannot be used")

// background is a comparison that runs beside the tasks of a command. It is kept by cluster ID.
type background struct{ ended chan struct{} }

// CompareInBackground begins a comparison, whose result AwaitForChange has. c must outlast the task, and report nothing to it.
func (c Cluster) CompareInBackground(ctx context.Context, cluster world.Cluster) {
	b := background{make(chan struct{})}
	memo.Put(c.Look.Kept, cluster.ID, b)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), snapshotTimeout)
	c.Look.Kept.Get(fmt.Sprintf("comparison %p", b.ended), func() io.Closer { return closer(cancel) })
	go func() {
		defer close(b.ended)
		defer cancel()
		_, _ = c.Compare(ctx, cluster) // Recall has both
	}()
}

type closer context.CancelFunc

func (cancel closer) Close() error {
	cancel()
	return nil
}

// AwaitForChange is CompareForChange, but uses a finished comparison that the command has made or is making.
func (c Cluster) AwaitForChange(ctx context.Context, cluster world.Cluster) (*Comparison, error) {
	k := c.newComparer(ctx, cluster)
	if b, hasBegun := memo.Get[background](c.Look.Kept, cluster.ID); hasBegun {
		k.mayExtend = c.Look.Extend != nil
		k.extend(progress.AtSlowRate(2 * int64(len(k.readable)) * LargestInUse(k.readable)))
		k.say("waiting for the comparison of the members' data")
		defer k.say("")
		select {
		case <-b.ended:
		case <-ctx.Done():
			return k.newComparison(), ctx.Err()
		}
	}
	if last, isRecalled := k.recallLast(); isRecalled && last.err == nil && len(k.listUnread(last.Comparison)) == 0 {
		return last.Comparison, nil
	}
	return c.CompareForChange(ctx, cluster)
}

package heavy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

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
	hostRate     = 100e6
	downloadRate = 25e6
)

// areSlow is kept by cluster ID, because the probe that finds it out delays writes.
type areSlow bool

// HasLarge reports whether the snapshot of one of the members is too large to be downloaded in a moment.
func HasLarge(members ...world.Member) bool {
	return slices.ContainsFunc(members, func(m world.Member) bool { return m.Size > Little })
}

// FindLongWork describes the comparison if Recall would have to read large snapshots.
func (c Cluster) FindLongWork(ctx context.Context, cluster world.Cluster) (work engine.LongWork, isLong bool) {
	k := c.newComparer(ctx, cluster)
	if !k.isLong(ctx) {
		return work, false
	}
	return k.describeWork(ctx), true
}

// IsLong is FindLongWork without the description, which asks the hosts.
func (c Cluster) IsLong(ctx context.Context, cluster world.Cluster) bool {
	return c.newComparer(ctx, cluster).isLong(ctx)
}

// isLong is false if the snapshots are known to be refused, since the comparison then fails soon.
func (k *comparer) isLong(ctx context.Context) bool {
	if _, isRecalled := k.recallLast(); len(k.readable) < 2 || !HasLarge(k.readable...) || isRecalled {
		return false
	}
	if _, isKnown := k.recallEqual(); isKnown {
		return false
	}
	slow, isKnown := memo.Get[areSlow](k.Look.Kept, k.cluster.ID)
	if !isKnown {
		slow = areSlow(!k.areQuick(ctx, k.readable, k.loads))
		memo.Put(k.Look.Kept, k.cluster.ID, slow)
	}
	return bool(slow) && k.foreseePause(ctx) == nil
}

func (k *comparer) describeWork(ctx context.Context) engine.LongWork {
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
		if errs[i] != nil && HasLarge(m) {
			why = errs[i]
		}
	}
	return far, why
}

var errNoHost = errors.New("the hosts cannot be used")

// background runs comparisons beside the tasks of a command, one at a time. They end with the command.
type background struct {
	turn
	closed context.Context
	close  context.CancelFunc
}

func (b *background) Close() error {
	b.close()
	_, err := b.take(context.Background())
	return err
}

// findBackground returns false if the command keeps nothing.
func (c Cluster) findBackground(cluster world.Cluster) (b *background, isKept bool) {
	thing, isKept := c.Look.Kept.Get("comparisons of "+cluster.ID, func() io.Closer {
		b := &background{turn: newTurn()}
		b.closed, b.close = context.WithCancel(context.Background())
		return b
	})
	return thing.(*background), isKept
}

// CompareInBackground begins a comparison, whose result AwaitForChange has. c must outlast the task, and report nothing to it.
func (c Cluster) CompareInBackground(ctx context.Context, cluster world.Cluster) {
	b, isKept := c.findBackground(cluster)
	release, err := b.take(ctx)
	if err != nil || !isKept {
		return // AwaitForChange then makes the comparison
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), snapshotTimeout)
	stop := context.AfterFunc(b.closed, cancel)
	go func() {
		defer release()
		defer stop()
		defer cancel()
		_, _ = c.Compare(ctx, cluster) // Recall has both
	}()
}

// AwaitForChange is CompareForChange, but uses a finished comparison that the command has made or is making.
func (c Cluster) AwaitForChange(ctx context.Context, cluster world.Cluster) (*Comparison, error) {
	k := c.newComparer(ctx, cluster)
	if b, _ := c.findBackground(cluster); b.isTaken() {
		k.mayExtend = c.Look.Extend != nil
		k.extend(progress.AtSlowRate(2 * int64(len(k.readable)) * LargestInUse(k.readable)))
		k.say("waiting for the comparison of the members' data")
		defer k.say("")
		release, err := b.take(ctx)
		if err != nil {
			return k.newComparison(), err
		}
		release()
	}
	if last, isRecalled := k.recallLast(); isRecalled && last.err == nil && len(k.listUnread(last.Comparison)) == 0 {
		return last.Comparison, nil
	}
	return c.CompareForChange(ctx, cluster)
}

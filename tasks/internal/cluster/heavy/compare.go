package heavy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Compare compares the data of the voters in a way that clients do not notice: by HashKV if each member hashes quickly,
// and else by their snapshots. It does not repeat an equal comparison of this command, unless a member was added or
// restarted since. Members that the command has just restored need neither: see NoteRestored.
//
// The result is never nil. A voter that does not serve is only Missing. The error says why the comparison of the other
// voters is unfinished; it wraps conn.ErrNotPermitted if a permission is missing, and may wrap ErrNoHarmlessWay.
func (c Cluster) Compare(ctx context.Context, cluster world.Cluster) (*Comparison, error) {
	k := c.begin(ctx, cluster)
	k.loads = readAhead(k.loads) // to save round trips; the end needs the loads in any case
	if h, isKnown := k.recallEqual(); isKnown {
		return k.share(h, nil)
	}
	h, err := k.compareHarmlessly(ctx)
	k.rememberEqual(h)
	return k.share(h, err)
}

// CompareIfQuick is Compare for a caller that would rather do without. The result is nil unless the members hash quickly.
func (c Cluster) CompareIfQuick(ctx context.Context, cluster world.Cluster) (*Comparison, error) {
	k := c.begin(ctx, cluster)
	if !k.areQuick(ctx, k.readable, k.loads) {
		return nil, nil
	}
	return k.share(k.compareHashes(ctx, unexpectedPause))
}

// comparer has the state of one comparison.
type comparer struct {
	Cluster
	cluster  world.Cluster
	readable []world.Member
	loads    func() map[string]Load // of the readable members
	// mayExtend says that work on the comparison postpones the task's timeout.
	mayExtend bool
}

// comparisons is how many comparisons each task has begun.
const comparisons engine.Transient[int] = "comparisons"

// mostExtended is how many comparisons of a task get more time. A task that waits for equal data has to end.
const mostExtended = 3

func (c Cluster) begin(ctx context.Context, cluster world.Cluster) *comparer {
	earlier, _ := comparisons.Get(c.Look, c.Look.Task)
	comparisons.Set(c.Look, c.Look.Task, earlier+1)
	k := c.newComparer(ctx, cluster)
	k.mayExtend = c.Look.Extend != nil && earlier < mostExtended
	return k
}

func (c Cluster) newComparer(ctx context.Context, cluster world.Cluster) *comparer {
	readable := listReadable(cluster)
	return &comparer{Cluster: c, cluster: cluster, readable: readable, loads: c.readLoadsOnce(ctx, readable)}
}

func (k *comparer) extend(d time.Duration) {
	if k.mayExtend {
		k.Look.Extend(d)
	}
}

// listReadable returns the voters that serve and are not known to have lost writes. The leader is the last, so that a
// surprise meets a follower first.
func listReadable(cluster world.Cluster) []world.Member {
	var followers, leader []world.Member
	for _, m := range cluster.Members {
		switch {
		case m.Learner || m.Health != world.Healthy || m.Lacks > 0 || m.Endpoint == "":
		case m.ID == cluster.Leader:
			leader = append(leader, m)
		default:
			followers = append(followers, m)
		}
	}
	return append(followers, leader...)
}

// newComparison returns what the survey has shown: the highest revision, and who has lost writes. All others are Missing.
func (k *comparer) newComparison() *Comparison {
	h := &Comparison{By: map[string]Sum{}}
	for _, m := range k.cluster.Members {
		if m.Learner {
			continue
		}
		h.Missing = append(h.Missing, m.ID)
		if m.Health != world.Healthy {
			continue
		}
		h.Revision = max(h.Revision, m.Revision)
		if m.Lacks > 0 { // while clients write, it may have reached the revision by now
			h.add(m.ID, Sum{Behind: true})
		}
	}
	slices.Sort(h.Missing)
	return h
}

func (h *Comparison) add(id string, sum Sum) {
	h.By[id] = sum
	h.Missing = lists.Without(h.Missing, id)
}

// listUnread returns the readable members that have no hash.
func (k *comparer) listUnread(h *Comparison) []world.Member {
	return lists.Filter(k.readable, func(m world.Member) bool { return slices.Contains(h.Missing, m.ID) })
}

func (k *comparer) compareHarmlessly(ctx context.Context) (*Comparison, error) {
	isTiny := LargestInUse(k.readable) <= Tiny
	if len(k.readable) == 1 && !isTiny { // there is nothing to compare its data with
		h := k.newComparison()
		h.add(k.readable[0].ID, Sum{})
		return h, nil
	}
	if h, isProven := k.compareRestored(ctx); isProven {
		return h, nil
	}
	if !k.areQuick(ctx, k.readable, k.loads) {
		return k.compareSnapshots(ctx)
	}
	h, err := k.compareHashes(ctx, unexpectedPause)
	isFinished := len(k.listUnread(h)) == 0 && h.IsComparable()
	if isFinished || isTiny || ctx.Err() != nil || errors.Is(err, conn.ErrNotPermitted) {
		return h, err
	}
	return k.compareSnapshots(ctx)
}

// explainUnfinished returns the error of a comparison that has ended for a cause; nil if no readable member is missing.
func (k *comparer) explainUnfinished(h *Comparison, cause error) error {
	unread := lists.Map(k.listUnread(h), k.cluster.UniqueLabel)
	switch {
	case len(unread) == 0:
		return nil
	case errors.Is(cause, context.Canceled), errors.Is(cause, conn.ErrNotPermitted):
		return cause
	case h.Method == OfSnapshots:
		return fmt.Errorf("the data of %s was not compared, because %w", prose.List(unread), cause)
	}
	return fmt.Errorf("no HashKV from %s (%w)", prose.List(unread), cause)
}

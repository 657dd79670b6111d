package heavy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/progress"
)

// This file compares members without a hash. Writes wait only while a member counts the keys of a page, however slow its
// disk is, and no transaction stays open for long. One member, the guide, is asked for a page at its newest revision. The others are asked for
// the same range at that revision. So a compaction can spoil only one page, however long the comparison takes.

const (
	// mostFailures is how often in a row a member may fail. With a second between them, the tries outlast an election.
	mostFailures = 4
	// mostCompactions is how often in a row the revision of a page may be compacted before all members have read it.
	mostCompactions = 20
	// sampleTime is how long the comparison runs before its remaining time is judged.
	sampleTime = 2 * time.Second
	// longestSample is after how long that judgement is final.
	longestSample = 30 * time.Second

	// A member builds a whole page in its memory, and a page after many small values may meet large ones. So a database
	// above mostBuilt bytes is read in pages of at most cautiousKeys.
	mostBuilt    = 256 << 20
	cautiousKeys = 1000
)

var errBehind = errors.New("the member lacks a revision that another member has")

// keyComparison is the state of compareKeys.
type keyComparison struct {
	*comparer
	result  *Comparison
	members []world.Member // that are still being read; the first is the guide
	sums    map[string]uint32
	pager   *pager
	dropped error // why a member is no longer read

	begun       time.Time
	read, total int64 // keys
	bytes       int64 // of the keys that were read, with their values
}

func (k *comparer) compareKeys(ctx context.Context) (*Comparison, error) {
	c := &keyComparison{
		comparer: k, result: k.newComparison(), members: slices.Clone(k.readable), sums: map[string]uint32{},
		pager: newPager([]byte(EveryKey), []byte(EveryKey)), begun: time.Now(),
	}
	c.result.OfKeys = true
	if LargestInUse(c.members) > mostBuilt {
		c.pager.most = cautiousKeys
	}
	defer k.say("")
	if err := c.run(ctx); err != nil {
		return c.result, k.explainUnfinished(c.result, err)
	}
	for _, m := range c.members {
		c.result.add(m.ID, Sum{Hash: c.sums[m.ID]})
	}
	return c.result, k.explainUnfinished(c.result, c.dropped)
}

// run reads all pages. It ends early if only one member is left, whose data then has nothing to differ from.
func (c *keyComparison) run(ctx context.Context) error {
	c.say("comparing the keys of the members, since a hash would delay their clients")
	for !c.pager.isDone && len(c.members) > 1 {
		c.extend(pageTimeout)
		if err := c.comparePage(ctx); err != nil {
			return err
		}
		if err := c.noteProgress(ctx); err != nil {
			return err
		}
	}
	return nil
}

// comparePage compares the next page, or else drops the members that keep it from doing so.
func (c *keyComparison) comparePage(ctx context.Context) error {
	for failures, compactions := 0, 0; ; {
		errs := c.tryPage(ctx)
		all := slices.Collect(maps.Values(errs))
		switch cause := errors.Join(all...); {
		case cause == nil:
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.Is(cause, conn.ErrNotPermitted):
			return *lists.Find(all, func(err error) bool { return errors.Is(err, conn.ErrNotPermitted) })
		case errors.Is(cause, errBehind) && failures > 0: // a single read can be stale after a pause (etcd#20418)
			c.dropBehind(errs)
			return nil
		case errors.Is(cause, rpctypes.ErrCompacted):
			compactions++
			c.pager.halve()
			if compactions == mostCompactions {
				return errors.New("the history is compacted faster than a page can be read")
			}
		default:
			failures++
			if failures == mostFailures || errors.Is(cause, context.DeadlineExceeded) {
				c.dropFailed(errs)
				return nil
			}
			engine.Sleep(ctx, time.Second) // if ctx ends, the next try reports that
		}
	}
}

// tryPage returns the errors by member ID. Only a page that all members have read counts.
func (c *keyComparison) tryPage(ctx context.Context) map[string]error {
	guide, others := c.members[0], c.members[1:]
	begun := time.Now()
	q, page, err := c.pager.readPage(ctx, c.askCurrent(guide), 0)
	if err != nil {
		return map[string]error{guide.ID: err}
	}
	type answer struct {
		sum uint32
		err error
	}
	answers := lists.MapParallel(others, func(m world.Member) (got answer) {
		same := newPager(q.Key, findPageEnd(q, page))
		same.limit = int64(len(page.Kvs)) + 1
		got.sum, got.err = sumKeys(same.readAll(ctx, c.askCurrent(m), page.Header.Revision))
		return got
	})
	errs := map[string]error{}
	for i, got := range answers {
		if got.err != nil {
			errs[others[i].ID] = got.err
		}
	}
	if len(errs) > 0 {
		return errs
	}
	for i, got := range answers {
		c.sums[others[i].ID] += got.sum
	}
	for _, kv := range page.Kvs {
		c.sums[guide.ID] += sumKey(kv)
		c.bytes += int64(len(kv.Key) + len(kv.Value))
	}
	c.total = cmp.Or(c.total, page.Count) // the range of the first page has all keys
	c.read += int64(len(page.Kvs))
	c.pager.advance(q, page, time.Since(begun))
	return nil
}

// askCurrent returns a way to a member that fails with errBehind if the member has lost writes. Each read is
// linearizable, so the member has applied all that any other member had applied before.
func (c *keyComparison) askCurrent(m world.Member) Ranger {
	ask := c.askMember(m, pageTimeout)
	return func(ctx context.Context, q *pb.RangeRequest, options ...grpc.CallOption) (*pb.RangeResponse, error) {
		page, err := ask(ctx, q, options...)
		lacksSurveyed := err == nil && page.Header.Revision < c.result.Revision
		if lacksSurveyed || errors.Is(err, rpctypes.ErrFutureRev) {
			return nil, errBehind
		}
		return page, err
	}
}

func (c *keyComparison) dropBehind(errs map[string]error) {
	c.members = slices.DeleteFunc(c.members, func(m world.Member) bool {
		isBehind := errors.Is(errs[m.ID], errBehind)
		if isBehind {
			c.result.add(m.ID, Sum{Behind: true})
		}
		return isBehind
	})
}

func (c *keyComparison) dropFailed(errs map[string]error) {
	c.members = slices.DeleteFunc(c.members, func(m world.Member) bool {
		c.dropped = cmp.Or(c.dropped, errs[m.ID])
		return errs[m.ID] != nil
	})
}

// noteProgress shows how far the comparison is. It returns an error if the rest cannot be read in the time that is left,
// since it would only load the members.
func (c *keyComparison) noteProgress(ctx context.Context) error {
	took := time.Since(c.begun)
	if took < sampleTime || c.read == 0 || c.read >= c.total {
		return nil
	}
	share := float64(c.read) / float64(c.total)
	if c.Look.Progress != nil {
		c.Look.Progress(c.bytes, int64(float64(c.bytes)/share))
	}
	needed := time.Duration(float64(took)/share) - took
	deadline, isLimited := ctx.Deadline()
	// The first pages are the slowest, so a comparison uses a part of its time before it gives up.
	isSampled := took > min(deadline.Sub(c.begun)/10, longestSample)
	isHopeless := isLimited && isSampled && needed > time.Until(deadline)
	if isHopeless && c.Look.Extend == nil {
		return fmt.Errorf("that takes about %s more, and the time is too short", progress.FormatDuration(needed.Round(time.Second)))
	}
	return nil
}

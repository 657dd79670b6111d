package heavy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"strconv"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
)

// EveryKey is the first key. As the end of a range, it means that the range has no end.
const EveryKey = "\x00"

// pageTimeout limits the request for one page.
const pageTimeout = time.Minute

// Ranger sends one request for a range.
type Ranger func(context.Context, *pb.RangeRequest, ...grpc.CallOption) (*pb.RangeResponse, error)

// ReadKeys yields the keys of a range at a revision, sorted by name. With zero, each page is read as it is at that
// moment, so no compaction can interrupt. It needs no permission beyond the range.
func ReadKeys(ctx context.Context, ask Ranger, first, end []byte, revision int64) iter.Seq2[*mvccpb.KeyValue, error] {
	return func(yield func(*mvccpb.KeyValue, error) bool) {
		newPager(first, end).readAll(ctx, ask, revision)(yield)
	}
}

// ReadAllKeys yields all keys that a member had at a revision, sorted by name. Call CheckRows first.
func (c Cluster) ReadAllKeys(ctx context.Context, m world.Member, revision int64) iter.Seq2[*mvccpb.KeyValue, error] {
	return c.ReadRanges(ctx, m, revision, []dbrows.KeyRange{{}})
}

// ReadRanges is ReadAllKeys for some ranges, which are sorted.
func (c Cluster) ReadRanges(ctx context.Context, m world.Member, revision int64, ranges []dbrows.KeyRange) iter.Seq2[*mvccpb.KeyValue, error] {
	askMember := c.askMember(m)
	ask := func(ctx context.Context, q *pb.RangeRequest, options ...grpc.CallOption) (*pb.RangeResponse, error) {
		if m.InUse >= progress.Large {
			c.say("looking for the keys that differ")
		}
		return askMember(ctx, q, options...)
	}
	return func(yield func(*mvccpb.KeyValue, error) bool) {
		for _, r := range ranges {
			for kv, err := range ReadKeys(ctx, ask, []byte(cmp.Or(string(r.From), EveryKey)), []byte(cmp.Or(string(r.End), EveryKey)), revision) {
				if !yield(kv, err) || err != nil {
					return
				}
			}
		}
	}
}

// CheckRows returns an error if reading all keys could crash the member, since etcd exits at a row that it cannot decode.
// It is for a member whose data is known to differ. A user without the role root cannot find out, and gets no error.
func (c Cluster) CheckRows(ctx context.Context, m world.Member) error {
	d, err := c.Examine(ctx, m)
	switch {
	case errors.Is(err, conn.ErrNotPermitted):
		return nil
	case err != nil:
		return err
	}
	return judgeRows(m, d)
}

func judgeRows(m world.Member, d *dbrows.Digest) error {
	switch {
	case d.Damage != nil:
		return fmt.Errorf("the database of %s is damaged (%s), and reading its keys could crash the member", m.Label(), describeDamage(d.Damage))
	case d.Report.OddRows > 0:
		return fmt.Errorf("the database of %s has inconsistent rows, and reading its keys could crash the member", m.Label())
	}
	return nil
}

// DigestPair returns the digests of two members that have passed CheckRows, each at a revision that the member has. They
// are those of the last comparison if mayRecall is set. The error wraps conn.ErrNotPermitted for a user without the role root.
func (c Cluster) DigestPair(ctx context.Context, members [2]world.Member, mayRecall bool) (digests [2]*dbrows.Digest, err error) {
	digests = [2]*dbrows.Digest{c.recallDigest(members[0]), c.recallDigest(members[1])}
	isUsable := func(d *dbrows.Digest) bool {
		return mayRecall && d != nil && (d.Damage != nil || d.Report.Last >= d.Revision)
	}
	if !isUsable(digests[0]) || !isUsable(digests[1]) {
		downloads := newTurn()
		for i, got := range lists.MapParallel(members[:], func(m world.Member) (got reading) {
			revision, err := c.ReadRevision(ctx, m)
			if err != nil {
				return reading{err: err}
			}
			got.Digest, got.err = c.readDigest(ctx, m, revision, downloads.queue(c.downloadAlone(m)))
			return got
		}) {
			digests[i], err = got.Digest, cmp.Or(err, got.err)
		}
	}
	if err != nil {
		return digests, err
	}
	return digests, cmp.Or(judgeRows(members[0], digests[0]), judgeRows(members[1], digests[1]))
}

// askMember returns the way to a member, with checkSender.
func (c Cluster) askMember(m world.Member) Ranger {
	return func(ctx context.Context, q *pb.RangeRequest, options ...grpc.CallOption) (page *pb.RangeResponse, err error) {
		err = c.Send(ctx, m.Endpoint, pageTimeout, func(ctx context.Context, cc *grpc.ClientConn) (err error) {
			page, err = pb.NewKVClient(cc).Range(ctx, q, options...)
			return err
		})
		if err != nil {
			return nil, err
		}
		return page, checkSender(m, page.Header)
	}
}

// checkSender refuses the answer of another member, as from behind a load balancer. It would hide a difference.
func checkSender(m world.Member, h *pb.ResponseHeader) error {
	if strconv.FormatUint(h.GetMemberId(), 16) != m.ID {
		return fmt.Errorf("another member than %s answers at %s", m.Label(), m.Endpoint)
	}
	return nil
}

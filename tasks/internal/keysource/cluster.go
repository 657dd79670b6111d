package keysource

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"
	"sort"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/etcd"
	"github.com/etcdplay/etcdplay/tasks/internal/keyset"
)

// RequestTimeout limits one try of a request to the live cluster.
const RequestTimeout = 20 * time.Second

const (
	pageBytes = 4 << 20 // the aim for one answer
	pageKeys  = 10000
	// mostCounted is how many keys a requested range should have at most. etcd counts all of them for each page,
	// and lets no write pass meanwhile.
	mostCounted = 50000
)

// ErrNotInHistory says that the live cluster does not have a revision, usually because of a compaction.
var ErrNotInHistory = errors.New("not in the cluster's history")

// Cluster reads the keys of a pattern from the live cluster. It needs no permission beyond the pattern's prefix.
type Cluster struct {
	*etcd.Session
	Pattern keyset.Pattern
}

// endOfKeys is the end of a range that has no limit.
const endOfKeys = "\x00"

// findRange returns the pattern's prefix as a range of etcd, which has no empty key.
func (c *Cluster) findRange() (first, end []byte) {
	prefix := c.Pattern.Prefix()
	switch {
	case len(prefix) == 0:
		return []byte{0}, []byte(endOfKeys)
	case c.Pattern.IsExact():
		return prefix, nil
	}
	return prefix, []byte(clientv3.GetPrefixRangeEnd(string(prefix)))
}

func (c *Cluster) readRange(ctx context.Context, q *pb.RangeRequest) (answer *pb.RangeResponse, err error) {
	most := 8 * pageBytes
	if q.Limit == 1 {
		most = math.MaxInt32
	}
	err = c.Send(ctx, RequestTimeout, func(ctx context.Context, cc *grpc.ClientConn) (err error) {
		answer, err = pb.NewKVClient(cc).Range(ctx, q, grpc.MaxCallRecvMsgSize(most))
		return err
	})
	return answer, ExplainDenial(err, "read "+c.describeRange())
}

func (c *Cluster) describeRange() string {
	prefix := c.Pattern.Prefix()
	switch {
	case len(prefix) == 0:
		return "all keys"
	case c.Pattern.IsExact():
		return "the key " + keyset.Show(prefix)
	}
	return "all keys below " + keyset.Show(prefix)
}

// ExplainDenial replaces the usual advice for a missing permission, since the role root is not needed here.
func ExplainDenial(err error, what string) error {
	if !errors.Is(err, rpctypes.ErrPermissionDenied) {
		return err
	}
	err = fmt.Errorf("the inventory's etcd user is not permitted to %s. Grant one of its roles that permission on the prefix, or use a longer prefix", what)
	return engine.Tag(engine.Tag(err, conn.ErrRefused), conn.ErrNotPermitted)
}

// ReadKeys yields the keys at a revision, sorted by name. With zero, each page is read as it is at that moment,
// so no compaction can interrupt.
func (c *Cluster) ReadKeys(ctx context.Context, revision int64) iter.Seq2[keyset.Key, error] {
	return keyset.Stream(func(yield func(keyset.Key) bool) error {
		p := newPager(c.findRange())
		for more := true; more; {
			q := p.makeRequest(revision)
			page, err := c.readRange(ctx, q)
			switch {
			case status.Code(err) == codes.ResourceExhausted && p.limit > 1:
				p.limit = 1
				continue
			case errors.Is(err, rpctypes.ErrCompacted):
				return engine.Tag(fmt.Errorf("the cluster has compacted revision %d while it was being read. Try again, or use a backup", revision), ErrNotInHistory)
			case err != nil:
				return err
			}
			for _, kv := range page.Kvs {
				if c.Pattern.Matches(kv.Key) && !yield(convertKey(kv)) {
					return nil
				}
			}
			more = p.advance(q, page)
		}
		return nil
	})
}

// pager chooses the requests that read a range. Where the range has many keys, it asks only for those that begin with
// the same depth bytes as the next key.
type pager struct {
	next, end []byte
	limit     int64
	depth     int // zero for the whole rest
	misses    int // ranges in a row that had few keys
}

// newPager begins with a small page, since the size of the values is not known yet.
func newPager(first, end []byte) *pager { return &pager{next: first, end: end, limit: 16} }

func (p *pager) makeRequest(revision int64) *pb.RangeRequest {
	q := &pb.RangeRequest{Key: p.next, RangeEnd: p.end, Revision: revision, Limit: p.limit}
	if p.depth == 0 {
		return q
	}
	nearer := []byte(clientv3.GetPrefixRangeEnd(string(p.next[:min(p.depth, len(p.next))])))
	isNearer := string(p.end) == endOfKeys || bytes.Compare(nearer, p.end) < 0
	if string(nearer) != endOfKeys && isNearer {
		q.RangeEnd = nearer
	}
	return q
}

// advance reports whether there may be further keys.
func (p *pager) advance(q *pb.RangeRequest, page *pb.RangeResponse) bool {
	if !page.More {
		p.next = q.RangeEnd
		if page.Count < pageKeys/10 {
			p.widen()
		} else {
			p.misses = 0
		}
		return !bytes.Equal(q.RangeEnd, p.end)
	}
	first, last := page.Kvs[0].Key, page.Kvs[len(page.Kvs)-1].Key
	var size int64
	for _, kv := range page.Kvs {
		size += int64(len(kv.Key) + len(kv.Value))
	}
	p.next, p.misses = slices.Concat(last, []byte{0}), 0
	p.limit = min(1+p.limit*pageBytes/size, 4*p.limit, pageKeys)
	if page.Count > mostCounted {
		p.depth = max(p.depth+1, len(keyset.CommonPrefix(first, last)))
	}
	return true
}

// widen follows a range with few keys. It tries the neighbouring range before a wider one, and takes larger steps only
// after many misses: a small range costs one round trip, but one that is too wide stalls writes.
func (p *pager) widen() {
	const carefulMisses = 8
	p.misses++
	step := 0
	switch {
	case p.misses > carefulMisses:
		step = p.misses - carefulMisses
	case p.misses%2 == 0:
		step = 1
	}
	p.depth = max(0, min(p.depth, len(p.next))-step)
}

func convertKey(kv *mvccpb.KeyValue) keyset.Key {
	return keyset.Key{Name: kv.Key, Value: kv.Value, Created: kv.CreateRevision, Modified: kv.ModRevision, Version: kv.Version, Leased: kv.Lease != 0}
}

// ReadRevision returns the cluster's current revision.
func (c *Cluster) ReadRevision(ctx context.Context) (int64, error) {
	key, _ := c.findRange()
	now, err := c.readRange(ctx, &pb.RangeRequest{Key: key, CountOnly: true})
	return now.GetHeader().GetRevision(), err
}

// FindRevisions returns the first and the last revision that can be read.
func (c *Cluster) FindRevisions(ctx context.Context) (oldest, newest int64, err error) {
	if newest, err = c.ReadRevision(ctx); err != nil {
		return 0, 0, err
	}
	key, _ := c.findRange()
	compacted := sort.Search(int(newest-1), func(i int) bool {
		if err != nil {
			return true
		}
		_, refusal := c.readRange(ctx, &pb.RangeRequest{Key: key, CountOnly: true, Revision: int64(i) + 1})
		if errors.Is(refusal, rpctypes.ErrCompacted) {
			return false
		}
		err = refusal
		return true
	})
	return int64(compacted) + 1, newest, err
}

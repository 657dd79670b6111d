package keysource

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"sort"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/heavy"
	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
)

// RequestTimeout limits one try of a request to the live cluster.
const RequestTimeout = 20 * time.Second

// ErrNotInHistory says that the live cluster does not have a revision, usually because of a compaction.
var ErrNotInHistory = errors.New("not in the cluster's history")

// Cluster reads the keys of a pattern from the live cluster. It needs no permission beyond the pattern's prefix.
type Cluster struct {
	*examine.Session
	Pattern keyset.Pattern
}

// findRange returns the pattern's prefix as a range of etcd, which has no empty key.
func (c *Cluster) findRange() (first, end []byte) {
	prefix := c.Pattern.Prefix()
	switch {
	case len(prefix) == 0:
		return []byte(heavy.EveryKey), []byte(heavy.EveryKey)
	case c.Pattern.IsExact():
		return prefix, nil
	}
	return prefix, []byte(clientv3.GetPrefixRangeEnd(string(prefix)))
}

func (c *Cluster) readRange(ctx context.Context, q *pb.RangeRequest, options ...grpc.CallOption) (answer *pb.RangeResponse, err error) {
	err = c.Send(ctx, RequestTimeout, func(ctx context.Context, cc *grpc.ClientConn) (err error) {
		answer, err = pb.NewKVClient(cc).Range(ctx, q, options...)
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
		first, end := c.findRange()
		for kv, err := range heavy.ReadKeys(ctx, c.readRange, first, end, revision) {
			switch {
			case errors.Is(err, rpctypes.ErrCompacted):
				return engine.Tag(fmt.Errorf("the cluster has compacted revision %d while it was being read. Try again, or use a backup", revision), ErrNotInHistory)
			case err != nil:
				return err
			case c.Pattern.Matches(kv.Key) && !yield(convertKey(kv)):
				return nil
			}
		}
		return nil
	})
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

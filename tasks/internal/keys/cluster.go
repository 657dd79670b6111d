package keys

import (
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

const (
	requestTimeout = 20 * time.Second
	watchTimeout   = 5 * time.Minute
	pageBytes      = 4 << 20 // the aim for one answer
	pageKeys       = 10000
)

// liveKeys reads the keys below a prefix from the cluster. It needs no permission beyond that prefix.
type liveKeys struct {
	*etcd.Session
	prefix []byte
}

// findRange returns the prefix as a range of etcd, which has no empty key.
func (c liveKeys) findRange() (first, end []byte) {
	if len(c.prefix) == 0 {
		return []byte{0}, []byte{0}
	}
	return c.prefix, []byte(clientv3.GetPrefixRangeEnd(string(c.prefix)))
}

func (c liveKeys) readRange(ctx context.Context, q *pb.RangeRequest) (answer *pb.RangeResponse, err error) {
	most := 8 * pageBytes
	if q.Limit == 1 {
		most = math.MaxInt32
	}
	err = c.Send(ctx, requestTimeout, func(ctx context.Context, cc *grpc.ClientConn) (err error) {
		answer, err = pb.NewKVClient(cc).Range(ctx, q, grpc.MaxCallRecvMsgSize(most))
		return err
	})
	return answer, explainDenial(err, "read all keys below "+showKey(c.prefix))
}

// explainDenial replaces the usual advice for a missing permission, since the role root is not needed here.
func explainDenial(err error, what string) error {
	if !errors.Is(err, rpctypes.ErrPermissionDenied) {
		return err
	}
	err = fmt.Errorf("the inventory's etcd user is not permitted to %s. Grant one of its roles readwrite on the prefix, or use a longer prefix", what)
	return engine.Tag(engine.Tag(err, conn.ErrRefused), conn.ErrNotPermitted)
}

// readKeys yields the keys at a revision, sorted by name. With zero, each page is read as it is at that moment,
// so no compaction can interrupt.
func (c liveKeys) readKeys(ctx context.Context, revision int64) iter.Seq2[keyset.Key, error] {
	return keyset.Stream(func(yield func(keyset.Key) bool) error {
		next, end := c.findRange()
		for limit := int64(16); ; {
			page, err := c.readRange(ctx, &pb.RangeRequest{Key: next, RangeEnd: end, Revision: revision, Limit: limit})
			if status.Code(err) == codes.ResourceExhausted && limit > 1 {
				limit = 1
				continue
			} else if err != nil {
				return err
			}
			var bytes int64
			for _, kv := range page.Kvs {
				bytes += int64(len(kv.Key) + len(kv.Value))
				if !yield(convertKey(kv)) {
					return nil
				}
			}
			if !page.More {
				return nil
			}
			next = slices.Concat(page.Kvs[len(page.Kvs)-1].Key, []byte{0})
			limit = min(1+limit*pageBytes/bytes, 4*limit, pageKeys)
		}
	})
}

func convertKey(kv *mvccpb.KeyValue) keyset.Key {
	return keyset.Key{Name: kv.Key, Value: kv.Value, Created: kv.CreateRevision, Modified: kv.ModRevision, Leased: kv.Lease != 0}
}

// findRevisions returns the first and the last revision that can be read.
func (c liveKeys) findRevisions(ctx context.Context) (oldest, newest int64, err error) {
	key, _ := c.findRange()
	now, err := c.readRange(ctx, &pb.RangeRequest{Key: key, CountOnly: true})
	if err != nil {
		return 0, 0, err
	}
	compacted := sort.Search(int(now.Header.Revision-1), func(i int) bool {
		if err == nil {
			if _, err = c.readRange(ctx, &pb.RangeRequest{Key: key, CountOnly: true, Revision: int64(i) + 1}); errors.Is(err, rpctypes.ErrCompacted) {
				err = nil
				return false
			}
		}
		return true
	})
	return int64(compacted) + 1, now.Header.Revision, err
}

// findDeletions returns the deletions after one revision, at least up to another.
func (c liveKeys) findDeletions(ctx context.Context, after, until int64) ([]keyset.Deletion, error) {
	var history keyset.History
	for k, err := range c.readKeys(ctx, after) {
		if err != nil {
			return nil, err
		}
		history.Put(k)
	}
	seen := after
	err := c.Send(ctx, watchTimeout, func(ctx context.Context, cc *grpc.ClientConn) error {
		return c.replayEvents(ctx, cc, seen, until, func(e *mvccpb.Event) {
			seen = e.Kv.ModRevision
			if e.Type == mvccpb.Event_DELETE {
				history.Delete(e.Kv.Key, seen)
			} else {
				history.Put(convertKey(e.Kv))
			}
		})
	})
	return history.ListDeletions(after), err
}

// etcd does not say when a watch has caught up: older releases answer a request for progress too early.
// It sends old events every 100 ms, and creates no watch while it collects them. So all have arrived when
// several watches in a row were created, that far apart, without an event between them.
const (
	replayPause = 100 * time.Millisecond
	quietRounds = 8
)

// replayEvents gives the events after one revision to visit, at least up to another.
func (c liveKeys) replayEvents(ctx context.Context, cc *grpc.ClientConn, after, until int64, visit func(*mvccpb.Event)) error {
	stream, err := pb.NewWatchClient(cc).Watch(c.AddLogin(ctx, cc), grpc.MaxCallRecvMsgSize(math.MaxInt32))
	if err != nil {
		return err
	}
	key, end := c.findRange()
	watch := func(from int64) { // Recv reports why a stream has failed
		_ = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: key, RangeEnd: end, StartRevision: from}}})
	}
	watch(after + 1)
	for quiet := 0; quiet < quietRounds && after < until; {
		answer, err := stream.Recv()
		switch {
		case err != nil:
			return err
		case answer.CompactRevision != 0:
			return rpctypes.ErrGRPCCompacted
		case answer.Canceled:
			return fmt.Errorf("etcd cancelled the watch on its history: %s", answer.CancelReason)
		case answer.Created:
			quiet++
			engine.Sleep(ctx, replayPause)
			watch(math.MaxInt64) // which never gets an event
		}
		for _, e := range answer.Events {
			visit(e)
			quiet, after = 0, e.Kv.ModRevision
		}
	}
	return nil
}

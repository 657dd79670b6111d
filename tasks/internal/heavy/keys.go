package heavy

import (
	"context"
	"fmt"
	"hash/crc32"
	"iter"
	"strconv"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/progress"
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

// ReadAllKeys yields all keys that a member had at a revision, sorted by name.
func (c Cluster) ReadAllKeys(ctx context.Context, m world.Member, revision int64) iter.Seq2[*mvccpb.KeyValue, error] {
	ask := c.askMember(m, pageTimeout)
	return ReadKeys(ctx, func(ctx context.Context, q *pb.RangeRequest, options ...grpc.CallOption) (*pb.RangeResponse, error) {
		if m.InUse >= progress.Large {
			c.say("looking for the keys that differ")
		}
		return ask(ctx, q, options...)
	}, []byte(EveryKey), []byte(EveryKey), revision)
}

// SumKeys reads all keys that the member at an endpoint had at a revision. It returns the sum of their CRC-32, each
// encoded as in a database, with its value and revisions.
func (c Cluster) SumKeys(ctx context.Context, endpoint string, revision int64) (uint32, error) {
	return sumKeys(ReadKeys(ctx, c.askAt(endpoint, pageTimeout), []byte(EveryKey), []byte(EveryKey), revision))
}

func sumKeys(keys iter.Seq2[*mvccpb.KeyValue, error]) (sum uint32, err error) {
	for kv, err := range keys {
		if err != nil {
			return 0, err
		}
		sum += sumKey(kv)
	}
	return sum, nil
}

func sumKey(kv *mvccpb.KeyValue) uint32 {
	stored, _ := proto.Marshal(kv) // it was just decoded
	return crc32.ChecksumIEEE(stored)
}

func (c Cluster) askAt(endpoint string, limit time.Duration) Ranger {
	return func(ctx context.Context, q *pb.RangeRequest, options ...grpc.CallOption) (page *pb.RangeResponse, err error) {
		err = c.Send(ctx, endpoint, limit, func(ctx context.Context, cc *grpc.ClientConn) (err error) {
			page, err = pb.NewKVClient(cc).Range(ctx, q, options...)
			return err
		})
		return page, err
	}
}

// askMember is askAt for the endpoint of a member, with checkSender.
func (c Cluster) askMember(m world.Member, limit time.Duration) Ranger {
	ask := c.askAt(m.Endpoint, limit)
	return func(ctx context.Context, q *pb.RangeRequest, options ...grpc.CallOption) (*pb.RangeResponse, error) {
		page, err := ask(ctx, q, options...)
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

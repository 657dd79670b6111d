package examine

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash/crc32"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
)

// Write is a put that a database has stored.
type Write struct {
	Key      []byte `json:"key"`
	Revision int64  `json:"revision"`
	Sum      string `json:"sum"` // see SumValue
}

// SumValue returns what a Write has instead of the value.
func SumValue(value []byte) string { return fmt.Sprintf("%x", sha256.Sum256(value)) }

// SeekWrite asks the member at the endpoint for a write. lacks says that its cluster has passed the revision without the
// write, so the two have different histories. isBehind says that it has not reached the revision. An error proves neither.
func SeekWrite(ctx context.Context, l engine.Look, endpoint string, w Write) (lacks, isBehind bool, err error) {
	a, err := etcdclient.New(l, etcdclient.Reach{Endpoints: []string{endpoint}})
	if err != nil {
		return false, false, err
	}
	has := func(r *clientv3.GetResponse) bool { return len(r.Kvs) == 1 && SumValue(r.Kvs[0].Value) == w.Sum }
	err = a.ReadFrom(ctx, endpoint, func(c *etcdclient.Client) error {
		now, err := c.Get(c.RequestCtx, string(w.Key))
		if err != nil || has(now) {
			return err
		}
		then, err := c.Get(c.RequestCtx, string(w.Key), clientv3.WithRev(w.Revision))
		if errors.Is(err, rpctypes.ErrCompacted) {
			lacks = len(now.Kvs) == 1 && now.Kvs[0].ModRevision <= w.Revision
			return nil
		}
		lacks, isBehind = err == nil && !has(then), errors.Is(err, rpctypes.ErrFutureRev)
		if isBehind {
			return nil
		}
		return err
	})
	return lacks, isBehind, err
}

// SumKeys reads all keys that the member at the endpoint had at a revision. It returns the sum of their CRC-32, each
// encoded as in a database, with its value and revisions.
func SumKeys(ctx context.Context, l engine.Look, endpoint string, revision int64) (sum uint32, err error) {
	a, err := etcdclient.New(l, etcdclient.Reach{Endpoints: []string{endpoint}})
	if err != nil {
		return 0, err
	}
	state, err := a.ReadStatus(ctx, endpoint)
	if err != nil {
		return 0, err
	}
	m := world.Member{ID: memberlist.HexID(state.Header.MemberId), Name: endpoint, Endpoint: endpoint, InUse: state.DbSizeInUse}
	if err := HeavyOf(a).CheckRows(ctx, m); err != nil {
		return 0, err
	}
	for kv, err := range HeavyOf(a).ReadAllKeys(ctx, m, revision) {
		if err != nil {
			return 0, err
		}
		stored, _ := proto.Marshal(kv) // it was just decoded
		sum += crc32.ChecksumIEEE(stored)
	}
	return sum, nil
}

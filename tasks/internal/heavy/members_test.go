package heavy

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

// fakeMember stands for a member of any size and speed, in the time of package synctest. Like etcd, it finishes a hash
// whose client has left.
type fakeMember struct {
	pb.UnimplementedKVServer
	pb.UnimplementedMaintenanceServer
	cluster *fakeCluster
	id      uint64

	load      Load
	data      *rangeServer
	revision  int64
	hashTime  time.Duration
	rangeTime time.Duration // of a range with several keys
	// refuse returns the error for a range, or nil.
	refuse  func(*pb.RangeRequest) error
	hashErr error
	hashing int
	counted int64 // the most keys in one requested range
}

// fakeCluster has three members of 2 GB that are cached and fast. The first is the leader.
type fakeCluster struct {
	sync.Mutex
	Cluster
	surveyed    world.Cluster
	members     []*fakeMember
	mostHashing int      // at the same time
	hashed      []uint64 // IDs, in order
	extended    int
}

const (
	fakeKeys  = 3000
	fakeBytes = 2e9
)

func newFakeCluster(t *testing.T) *fakeCluster {
	c := &fakeCluster{surveyed: world.Cluster{Known: true, ID: "c", Leader: "1"}}
	conns := map[string]*grpc.ClientConn{}
	for id := uint64(1); id <= 3; id++ {
		m := &fakeMember{
			cluster: c, id: id, revision: 7, hashTime: time.Second, data: newRangeServer(drawNames("nested", fakeKeys), 10),
			load: Load{Started: 1, Keys: 500_000, Mapped: fakeBytes + binaryBytes},
		}
		name := fmt.Sprint("m", id)
		conns[name] = serve(t, m)
		c.members = append(c.members, m)
		c.surveyed.Members = append(c.surveyed.Members, world.Member{
			ID: fmt.Sprint(id), Name: name, Endpoint: name, Health: world.Healthy, Revision: m.revision, InUse: fakeBytes,
		})
	}
	c.Look = engine.Look{Kept: &engine.Kept{}}
	c.Send = func(ctx context.Context, endpoint string, limit time.Duration, send func(context.Context, *grpc.ClientConn) error) error {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		err := send(ctx, conns[endpoint])
		if err != nil && ctx.Err() != nil {
			return ctx.Err()
		}
		if rpctypes.ErrorDesc(err) == lostConnection {
			err = send(ctx, conns[endpoint])
		}
		return rpctypes.Error(err)
	}
	c.ReadLoad = func(_ context.Context, m world.Member) Load {
		c.Lock()
		defer c.Unlock()
		member := c.members[m.ID[0]-'1']
		load := member.load
		load.Hashing = load.Hashing || member.hashing > 0
		return load
	}
	return c
}

// lostConnection is the text of an error after which the cluster's Send tries again.
const lostConnection = "connection lost"

func serve(t *testing.T, m *fakeMember) *grpc.ClientConn {
	listener := bufconn.Listen(1 << 20)
	server := grpc.NewServer(grpc.WaitForHandlers(true))
	pb.RegisterKVServer(server, m)
	pb.RegisterMaintenanceServer(server, m)
	go func() { _ = server.Serve(listener) }() // until Stop
	dial := func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) }
	cc, err := grpc.NewClient("passthrough:///member", grpc.WithContextDialer(dial), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cc.Close()
		server.Stop()
	})
	return cc
}

func (m *fakeMember) header() *pb.ResponseHeader {
	return &pb.ResponseHeader{MemberId: m.id, Revision: m.revision}
}

func (m *fakeMember) Range(_ context.Context, q *pb.RangeRequest) (*pb.RangeResponse, error) {
	if len(q.RangeEnd) > 0 {
		time.Sleep(m.rangeTime)
	}
	m.cluster.Lock()
	defer m.cluster.Unlock()
	if m.refuse != nil {
		if err := m.refuse(q); err != nil {
			return nil, err
		}
	}
	if q.Revision > m.revision {
		return nil, rpctypes.ErrGRPCFutureRev
	}
	page := m.data.answer(q)
	page.Header = m.header()
	m.counted = max(m.counted, page.Count)
	return page, nil
}

func (m *fakeMember) HashKV(context.Context, *pb.HashKVRequest) (*pb.HashKVResponse, error) {
	c := m.cluster
	c.Lock()
	m.hashing++
	c.hashed = append(c.hashed, m.id)
	c.mostHashing = max(c.mostHashing, c.members[0].hashing+c.members[1].hashing+c.members[2].hashing)
	c.Unlock()
	time.Sleep(m.hashTime)
	c.Lock()
	defer c.Unlock()
	m.hashing--
	answer := &pb.HashKVResponse{Header: m.header()}
	for _, kv := range m.data.keys {
		answer.Hash += sumKey(kv)
	}
	return answer, m.hashErr
}

func (m *fakeMember) evict() { m.load.Mapped, m.hashTime = binaryBytes, 30*time.Second }

// damages change the keys of a member.
var damages = map[string]func(keys []*mvccpb.KeyValue) []*mvccpb.KeyValue{
	"a value": func(keys []*mvccpb.KeyValue) []*mvccpb.KeyValue {
		keys[len(keys)/2].Value = []byte("other")
		return keys
	},
	"a lease": func(keys []*mvccpb.KeyValue) []*mvccpb.KeyValue {
		keys[17].Lease = 1
		return keys
	},
	"no first key": func(keys []*mvccpb.KeyValue) []*mvccpb.KeyValue { return keys[1:] },
	"no last key":  func(keys []*mvccpb.KeyValue) []*mvccpb.KeyValue { return keys[:len(keys)-1] },
	"no keys":      func([]*mvccpb.KeyValue) []*mvccpb.KeyValue { return nil },
	"a key between two pages": func(keys []*mvccpb.KeyValue) []*mvccpb.KeyValue {
		return slices.Insert(keys, 16, &mvccpb.KeyValue{Key: slices.Concat(keys[15].Key, []byte{0})})
	},
	"a key after the last": func(keys []*mvccpb.KeyValue) []*mvccpb.KeyValue {
		return append(keys, &mvccpb.KeyValue{Key: []byte("\xff\xff\xff")})
	},
}

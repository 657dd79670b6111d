package heavy

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"hash/crc32"
	"net"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"go.etcd.io/bbolt"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
)

// fakeMember stands for a member of any size and speed, in the time of package synctest. Like etcd, it finishes a hash
// whose client has left.
type fakeMember struct {
	pb.UnimplementedKVServer
	pb.UnimplementedMaintenanceServer
	cluster *fakeCluster
	id      uint64
	t       *testing.T

	load      Load
	rows      []row // oldest first
	revision  int64
	compacted int64

	hashTime, snapshotTime time.Duration
	probeTimes             []time.Duration // of the first probes; later ones take no time
	stall                  time.Duration   // of the request that measures the round trip
	hashErr, snapshotErr   error
	quota                  int64

	hashing, probes int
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
	fakeBytes    = 2e9
	fakeRevision = 1000
)

func newFakeCluster(t *testing.T) *fakeCluster {
	c := &fakeCluster{surveyed: world.Cluster{Known: true, ID: "c", Leader: "1"}}
	conns := map[string]*grpc.ClientConn{}
	for id := uint64(1); id <= 3; id++ {
		m := &fakeMember{
			cluster: c, id: id, t: t, revision: fakeRevision, rows: makeHistory(fakeRevision), hashTime: time.Second, quota: 8e9,
			load: Load{Started: 1, Keys: 500_000, Mapped: fakeBytes + binaryBytes},
		}
		name := fmt.Sprint("m", id)
		conns[name] = serve(t, m)
		c.members = append(c.members, m)
		c.surveyed.Members = append(c.surveyed.Members, world.Member{
			ID: fmt.Sprint(id), Name: name, Endpoint: name, Health: world.Healthy, Revision: m.revision, InUse: fakeBytes, Size: fakeBytes,
		})
	}
	c.Look = engine.Look{Kept: &engine.Kept{}, Decisions: &engine.Decisions{}}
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
	c.AddLogin = func(ctx context.Context, _ *grpc.ClientConn) context.Context { return ctx }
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
	if !q.CountOnly {
		m.t.Errorf("the request %v decodes rows, which can crash the member", q)
	}
	return &pb.RangeResponse{Header: m.header()}, nil
}

func (m *fakeMember) Txn(ctx context.Context, q *pb.TxnRequest) (*pb.TxnResponse, error) {
	count := q.Success[0].GetRequestRange()
	if len(count.RangeEnd) > 0 {
		if m.probes < len(m.probeTimes) {
			time.Sleep(m.probeTimes[m.probes])
		}
		m.probes++
	} else {
		time.Sleep(m.stall)
	}
	_, err := m.Range(ctx, count)
	return &pb.TxnResponse{Header: m.header()}, err
}

func (m *fakeMember) Status(context.Context, *pb.StatusRequest) (*pb.StatusResponse, error) {
	return &pb.StatusResponse{Header: m.header(), DbSize: fakeBytes, DbSizeInUse: fakeBytes, DbSizeQuota: m.quota}, nil
}

func (m *fakeMember) Snapshot(_ *pb.SnapshotRequest, stream pb.Maintenance_SnapshotServer) error {
	if m.snapshotErr != nil {
		return m.snapshotErr
	}
	const blocks = 20
	file := m.writeSnapshot()
	left := len(file)
	for block := range slices.Chunk(file, len(file)/blocks) {
		time.Sleep(m.snapshotTime / blocks)
		left -= len(block)
		if err := stream.Send(&pb.SnapshotResponse{Blob: block, RemainingBytes: uint64(left)}); err != nil {
			return err
		}
	}
	return nil
}

func (m *fakeMember) writeSnapshot() []byte {
	path := filepath.Join(m.t.TempDir(), "db")
	db, err := bbolt.Open(path, 0o600, &bbolt.Options{NoSync: true})
	if err != nil {
		panic(err)
	}
	defer db.Close()
	var file bytes.Buffer
	err = db.Update(func(tx *bbolt.Tx) error {
		keys, errKeys := tx.CreateBucket([]byte("key"))
		meta, errMeta := tx.CreateBucket([]byte("meta"))
		errs := []error{errKeys, errMeta, meta.Put([]byte(dbrows.FinishedCompaction), dbrows.AppendRowName(nil, m.compacted, 0))}
		for _, r := range m.rows {
			errs = append(errs, keys.Put(r.name(), r.entry))
		}
		return errors.Join(errs...)
	})
	err = errors.Join(err, db.View(func(tx *bbolt.Tx) error {
		_, err := tx.WriteTo(&file)
		return err
	}))
	if err != nil {
		panic(err)
	}
	sum := sha256.Sum256(file.Bytes())
	return append(file.Bytes(), sum[:]...)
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
	for _, r := range m.rows {
		answer.Hash += crc32.ChecksumIEEE(r.entry)
	}
	return answer, m.hashErr
}

func (m *fakeMember) evict() { m.load.Mapped, m.hashTime = binaryBytes, 30*time.Second }

// row is a put or a deletion in a database.
type row struct {
	revision   int64
	key        string
	isDeletion bool
	entry      []byte
}

func newPut(revision int64, key, value string) row {
	entry, _ := proto.Marshal(&mvccpb.KeyValue{Key: []byte(key), Value: []byte(value), ModRevision: revision}) // it is valid
	return row{revision: revision, key: key, entry: entry}
}

func (r row) name() []byte {
	name := dbrows.AppendRowName(nil, r.revision, 0)
	if r.isDeletion {
		return append(name, 't')
	}
	return name
}

// makeHistory writes the key old once, and then overwrites and deletes 300 other keys in turn.
func makeHistory(last int64) []row {
	rows := []row{newPut(2, "old", "value")}
	for revision := int64(3); revision <= last; revision++ {
		key := fmt.Sprint("key/", revision%300)
		r := newPut(revision, key, "value")
		if revision > 303 && revision%7 == 0 {
			r.isDeletion = true
			r.entry, _ = proto.Marshal(&mvccpb.KeyValue{Key: []byte(key)}) // it is valid
		}
		rows = append(rows, r)
	}
	return rows
}

// compact removes the rows up to a revision that are not current then. It stops after so many rows, as etcd does
// between two batches.
func (m *fakeMember) compact(revision int64, most int) {
	m.compacted = revision
	current := map[string]int64{}
	for _, r := range m.rows {
		if r.revision <= revision {
			current[r.key] = r.revision
		}
	}
	m.rows = slices.DeleteFunc(m.rows, func(r row) bool {
		most--
		return most >= 0 && r.revision <= revision && (r.isDeletion || current[r.key] != r.revision)
	})
}

// damages change the rows of a member. The row of revision n is rows[n-2].
var damages = map[string]func(rows []row) []row{
	"a current value": func(rows []row) []row {
		rows[0] = newPut(2, "old", "other")
		return rows
	},
	"an overwritten value": func(rows []row) []row {
		rows[599] = newPut(601, rows[599].key, "other")
		return rows
	},
	"another key": func(rows []row) []row {
		rows[0] = newPut(2, "odd", "value")
		return rows
	},
	"a lost row": func(rows []row) []row { return rows[1:] },
	"a row that cannot be decoded": func(rows []row) []row {
		rows[0].entry[1] = 0x4b
		return rows
	},
}

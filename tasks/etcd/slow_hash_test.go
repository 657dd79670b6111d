package etcd

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/etcd/internal/access"
)

// hashingMember serves reads and HashKV. With the hash zero, its HashKV never ends.
type hashingMember struct {
	pb.UnimplementedKVServer
	pb.UnimplementedMaintenanceServer
	hash    uint32
	granted atomic.Int64 // the time.Duration that the last HashKV was given
}

func (*hashingMember) Range(context.Context, *pb.RangeRequest) (*pb.RangeResponse, error) {
	return &pb.RangeResponse{Header: &pb.ResponseHeader{Revision: 1}}, nil
}

func (m *hashingMember) HashKV(ctx context.Context, _ *pb.HashKVRequest) (*pb.HashKVResponse, error) {
	deadline, _ := ctx.Deadline()
	m.granted.Store(int64(time.Until(deadline)))
	if m.hash == 0 {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return &pb.HashKVResponse{Header: &pb.ResponseHeader{Revision: 1}, Hash: m.hash}, nil
}

// serveHashes returns a cluster of the members, each with 8 GB.
func serveHashes(t *testing.T, members ...*hashingMember) (*access.Cluster, world.Cluster) {
	l := engine.Look{Dial: dialTCP, Kept: &engine.Kept{}, Task: "task.proof"}
	t.Cleanup(l.Kept.Close)
	c := world.Cluster{Known: true, Leader: "1"}
	for i, m := range members {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		server := grpc.NewServer()
		pb.RegisterClusterServer(server, namedCluster{})
		pb.RegisterKVServer(server, m)
		pb.RegisterMaintenanceServer(server, m)
		go func() { _ = server.Serve(listener) }() // until Stop
		t.Cleanup(server.Stop)
		at, id := "http://"+listener.Addr().String(), fmt.Sprint(i+1)
		l.Cluster.Endpoints = append(l.Cluster.Endpoints, at)
		c.Members = append(c.Members, world.Member{ID: id, Name: "m" + id, Endpoint: at, ClientURLs: []string{at}, Health: world.Healthy, Revision: 1, InUse: 8e9})
	}
	acc, err := access.New(l, Reach{})
	if err != nil {
		t.Fatal(err)
	}
	return acc, c
}

func TestHashTimeFollowsSize(t *testing.T) {
	m := &hashingMember{hash: 1}
	acc, c := serveHashes(t, m)
	var extended []time.Duration
	acc.Look.Extend = func(d time.Duration) { extended = append(extended, d) }
	for range 10 {
		if _, err := acc.CompareHashes(t.Context(), c); err != nil {
			t.Fatal(err)
		}
	}
	if got := time.Duration(m.granted.Load()); got < 10*time.Minute {
		t.Errorf("the request got %s, want more than ten minutes", got)
	}
	if len(extended) != 3 || extended[0] < 10*time.Minute {
		t.Errorf("the task got %v, want more than ten minutes, three times", extended)
	}
}

// TestLargeHashesTakeTurns has a first member that hangs. Its turn is a quarter of the time.
func TestLargeHashesTakeTurns(t *testing.T) {
	t.Parallel()
	second := &hashingMember{hash: 1}
	acc, c := serveHashes(t, &hashingMember{}, second)
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
	defer cancel()
	got, _ := acc.CompareHashes(ctx, c) // the first hash is missing
	if left := time.Duration(second.granted.Load()); len(got.By) != 1 || left > 3100*time.Millisecond {
		t.Errorf("got %+v, and the second member began with %s left; want its hash, after the turn of the first", got, left)
	}
}

func TestHashTimeoutIsWarning(t *testing.T) {
	t.Parallel()
	for second, isRefused := range map[uint32]bool{1: false, 2: true} {
		acc, c := serveHashes(t, &hashingMember{hash: 1}, &hashingMember{hash: second}, &hashingMember{})
		var warning string
		acc.Look.Warn = func(_, detail string) { warning = detail }
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		err := precheckAdd(ctx, acc.Look, AddArgs{}, &world.World{Cluster: c})
		cancel()
		if (err != nil) != isRefused || !strings.Contains(warning, "no HashKV from m3") {
			t.Errorf("hashes 1 and %d: got %v and the warning %q", second, err, warning)
		}
	}
}

func TestHashLeavesTimeForCheck(t *testing.T) {
	t.Parallel()
	acc, c := serveHashes(t, &hashingMember{})
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
	defer cancel()
	if got := compareDataInTime(ctx, acc, c); ctx.Err() != nil || len(got.Missing) != 1 {
		t.Errorf("got %+v and %v, want a missing hash, and time left", got, ctx.Err())
	}
}

func TestHashWaitsForMembers(t *testing.T) {
	_, c := serveHashes(t, &hashingMember{}, &hashingMember{})
	a, run := HealthArgs{Hash: new(true), WaitFor: new("healthy")}, engine.Look{Began: time.Now()}
	if a.postponesHash(run, healthState{Cluster: c}) {
		t.Error("a healthy cluster is not hashed")
	}
	c.Members[1].Health = world.Unhealthy
	if !a.postponesHash(run, healthState{Cluster: c}) {
		t.Error("the cluster is hashed although the task has to wait anyway")
	}
}

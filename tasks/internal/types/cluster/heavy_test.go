package cluster

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/heavy"
)

// hashingMember serves reads and HashKV. With the hash zero, its HashKV never ends.
type hashingMember struct {
	pb.UnimplementedKVServer
	pb.UnimplementedMaintenanceServer
	id   uint64
	hash uint32
}

func (m *hashingMember) Range(context.Context, *pb.RangeRequest) (*pb.RangeResponse, error) {
	return &pb.RangeResponse{Header: &pb.ResponseHeader{MemberId: m.id, Revision: 1}}, nil
}

func (m *hashingMember) HashKV(ctx context.Context, _ *pb.HashKVRequest) (*pb.HashKVResponse, error) {
	if m.hash == 0 {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return &pb.HashKVResponse{Header: &pb.ResponseHeader{Revision: 1}, Hash: m.hash}, nil
}

// serveHashes returns a cluster of the members.
func serveHashes(t *testing.T, members ...*hashingMember) (*etcdclient.Cluster, world.Cluster) {
	l := engine.Look{Dial: dialTCP, Kept: &engine.Kept{}, Task: "task.proof"}
	t.Cleanup(l.Kept.Close)
	c := world.Cluster{Known: true, Leader: "1"}
	for i, m := range members {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		m.id = uint64(i + 1)
		server := grpc.NewServer()
		pb.RegisterClusterServer(server, namedCluster{})
		pb.RegisterKVServer(server, m)
		pb.RegisterMaintenanceServer(server, m)
		go func() { _ = server.Serve(listener) }() // until Stop
		t.Cleanup(server.Stop)
		at, id := "http://"+listener.Addr().String(), fmt.Sprint(i+1)
		l.Cluster.Endpoints = append(l.Cluster.Endpoints, at)
		c.Members = append(c.Members, world.Member{ID: id, Name: "m" + id, Endpoint: at, ClientURLs: []string{at}, Health: world.Healthy, Revision: 1})
	}
	acc, err := etcdclient.New(l, etcdclient.Reach{})
	if err != nil {
		t.Fatal(err)
	}
	return acc, c
}

func TestDescribeComparison(t *testing.T) {
	by := func(a, b heavy.Sum) map[string]heavy.Sum { return map[string]heavy.Sum{"a": a, "b": b} }
	one, onlyA := heavy.Sum{Hash: 1, Compact: 2}, map[string]heavy.Sum{"a": {Hash: 1}}
	for _, c := range []struct {
		h    heavy.Comparison
		want string
	}{
		{heavy.Comparison{Revision: 7, By: by(one, one)}, "HashKV equal at revision 7"},
		{heavy.Comparison{Revision: 7, By: by(one, heavy.Sum{Hash: 9, Compact: 2})}, "HashKV differs at revision 7"},
		{heavy.Comparison{Revision: 7, By: by(one, heavy.Sum{Hash: 1, Compact: 3})}, "HashKV differs at revision 7"},
		{heavy.Comparison{Revision: 7, By: onlyA, Missing: []string{"b"}}, "no HashKV from b"},
		{heavy.Comparison{Method: heavy.OfSnapshots, By: by(one, one)}, "snapshots equal at revision 0"},
		{heavy.Comparison{Method: heavy.OfSnapshots, By: by(one, heavy.Sum{})}, "snapshots differ at revision 0"},
		{heavy.Comparison{Method: heavy.OfSnapshots, By: onlyA, Missing: []string{"b"}}, "the data of b was not compared"},
	} {
		cluster := world.Cluster{Members: []world.Member{{ID: "a", Name: "a"}, {ID: "b", Name: "b"}}}
		if got := describeComparison(&c.h, cluster); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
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

func TestHashWaitsForMembers(t *testing.T) {
	_, c := serveHashes(t, &hashingMember{}, &hashingMember{})
	c.Members[0].InUse = 8e9
	a, run := HealthArgs{Hash: new(true), WaitFor: new("healthy")}, engine.Look{Began: time.Now()}
	if a.postponesHash(run, healthState{Cluster: c}) {
		t.Error("a healthy cluster is not hashed")
	}
	c.Members[1].Health = world.Unhealthy
	if !a.postponesHash(run, healthState{Cluster: c}) {
		t.Error("the cluster is hashed although the task has to wait anyway")
	}
}

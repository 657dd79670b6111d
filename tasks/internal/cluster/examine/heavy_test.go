package examine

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

func TestHashesInFlightAreCounted(t *testing.T) {
	m, err := parseMetrics(strings.NewReader(`# TYPE grpc_server_handled_total counter
grpc_server_handled_total{grpc_code="Canceled",grpc_method="HashKV"} 1
grpc_server_handled_total{grpc_code="OK",grpc_method="HashKV"} 2
grpc_server_handled_total{grpc_code="OK",grpc_method="Range"} 50
# TYPE grpc_server_started_total counter
grpc_server_started_total{grpc_method="HashKV"} 4
grpc_server_started_total{grpc_method="Range"} 60
`))
	started, handled := m.countHashes("grpc_server_started_total"), m.countHashes("grpc_server_handled_total")
	if err != nil || started != 4 || handled != 3 {
		t.Errorf("got %v started and %v handled, %v; want 4 and 3", started, handled, err)
	}
}

func TestHashLeavesTimeForCheck(t *testing.T) {
	t.Parallel()
	acc, c := serveHashes(t, &hashingMember{})
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
	defer cancel()
	if got := newComparison(compareInTime(ctx, acc, c)); ctx.Err() != nil || len(got.Missing) != 1 || got.Unfinished == "" {
		t.Errorf("got %+v and %v, want a missing hash, and time left", got, ctx.Err())
	}
}

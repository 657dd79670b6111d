package cluster

import (
	"context"
	"net"
	"sync/atomic"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
)

// slowToAnswer is a member that gives up the leadership, but does not say so. The other member
// leads once it has been asked for the third time.
type slowToAnswer struct {
	pb.UnimplementedMaintenanceServer
	asked atomic.Int32
	moved atomic.Bool
}

func (s *slowToAnswer) MoveLeader(ctx context.Context, _ *pb.MoveLeaderRequest) (*pb.MoveLeaderResponse, error) {
	s.moved.Store(true)
	<-ctx.Done()
	return nil, ctx.Err()
}

func (s *slowToAnswer) Status(context.Context, *pb.StatusRequest) (*pb.StatusResponse, error) {
	r := &pb.StatusResponse{Header: &pb.ResponseHeader{MemberId: 2}, Leader: 1}
	if s.moved.Load() && s.asked.Add(1) >= 3 {
		r.Leader = 2
	}
	return r, nil
}

// namedCluster answers with a cluster ID, without which a connection carries no other request.
type namedCluster struct{ pb.UnimplementedClusterServer }

func (namedCluster) MemberList(context.Context, *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	return &pb.MemberListResponse{Header: &pb.ResponseHeader{ClusterId: 1}}, nil
}

// TestMoveLeaderSeen: the old leader answers a heartbeat interval late, so the new one is asked too.
func TestMoveLeaderSeen(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	members := &slowToAnswer{}
	server := grpc.NewServer()
	pb.RegisterClusterServer(server, namedCluster{})
	pb.RegisterMaintenanceServer(server, members)
	go func() { _ = server.Serve(l) }() // until Stop
	t.Cleanup(server.Stop)
	at := "http://" + l.Addr().String()
	c := &cluster{t: t}
	acc, err := etcdclient.New(c.look(), etcdclient.Reach{Endpoints: []string{at}})
	if err != nil {
		t.Fatal(err)
	}
	if err := sendMoveLeader(t.Context(), acc, world.Member{ID: "1", Endpoint: at}, world.Member{ID: "2", Endpoint: at}); err != nil {
		t.Error(err)
	}
	if got := members.asked.Load(); got != 3 {
		t.Errorf("the new leader was asked %d times, want 3", got)
	}
}

// TestEndpointOfLeader: a promotion goes to the leader, also where a task was given the
// endpoints of other members alone, as replace-member is.
func TestEndpointOfLeader(t *testing.T) {
	t.Parallel()
	c := boot(t, 3)
	all := etcdclient.Survey(t.Context(), c.look(), nil)
	for _, n := range c.nodes {
		m := all.AtURLs([]string{n.peer})
		if m == nil {
			t.Fatalf("%s is not in the list: %+v", n.name, all)
		}
		given := c.nodes[0].client
		if n == c.nodes[0] {
			given = c.nodes[1].client
		}
		acc, err := etcdclient.New(c.look(), etcdclient.Reach{Endpoints: []string{given}})
		if err != nil {
			t.Fatal(err)
		}
		if got := acc.FindEndpoint(t.Context(), *m); got != n.client {
			t.Errorf("%s answers at %q, want %q", n.name, got, n.client)
		}
	}
}

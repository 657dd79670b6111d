package cluster

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
)

// checkExamined observes the member of TestSecured, whose certificates end
// within an hour.
func checkExamined(ctx context.Context, t *testing.T, l engine.Look) {
	t.Helper()
	e, err := examine.Examine(ctx, l, nil, true)
	if err != nil || len(e.Members) != 1 {
		t.Fatalf("got %+v, %v", e, err)
	}
	f := e.Members[0]
	if f.URL == "" || f.Size == 0 || f.InUse == 0 || f.InUse > f.Size || f.Quota != 2<<30 || f.NoMetrics != "" || f.Running < 0 {
		t.Errorf("figures: got %+v", f)
	}
	if f.ClockMin > 0 || f.ClockMax < 0 {
		t.Errorf("its clock is this machine's, but %s to %s ahead", f.ClockMin, f.ClockMax)
	}
	if len(f.Certificates) != 1 {
		t.Fatalf("got the certificates %+v", f.Certificates)
	}
	c := f.Certificates[0]
	if c.Subject != "CN=etcd" || c.WrongName != "" || time.Until(c.Until) > time.Hour || c.Authority != "CN=test CA" || !c.AuthorityUntil.Equal(c.Until) || c.Peer {
		t.Errorf("got the certificate %+v", c)
	}
	if e.Data == nil || !e.Data.Equal || len(e.Data.Missing) > 0 {
		t.Errorf("got the comparison %+v", e.Data)
	}
	l.Cluster.TLS.ServerName = "other.example"
	e, err = examine.Examine(ctx, l, nil, false)
	if err != nil || e.Cluster.Known || len(e.Certificates) != 1 || e.Certificates[0].WrongName != "other.example" {
		t.Errorf("with another name: got %+v, %v", e, err)
	}
}

// proxy answers like etcd's gRPC proxy, whose member list has no header.
type proxy struct{ pb.UnimplementedClusterServer }

func (proxy) MemberList(context.Context, *pb.MemberListRequest) (*pb.MemberListResponse, error) {
	return &pb.MemberListResponse{Members: []*pb.Member{{Name: "proxy"}}}, nil
}

func TestProxyIsNoMember(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := grpc.NewServer()
	pb.RegisterClusterServer(s, proxy{})
	go func() { _ = s.Serve(l) }()
	t.Cleanup(s.Stop)
	if c := etcdclient.Survey(t.Context(), engine.Look{Dial: dialTCP}, []string{"http://" + l.Addr().String()}); c.Known || !strings.Contains(c.Why, "proxy") {
		t.Errorf("got %+v", c)
	}
}

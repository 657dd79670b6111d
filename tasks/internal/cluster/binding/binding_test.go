package binding

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

// member answers each request with only a header, which is the first field of all of etcd's answers.
type member struct {
	*grpc.Server
	address   string
	clusterID atomic.Uint64
	isLearner atomic.Bool
	proofs    atomic.Int32 // requests for the member list or the status
	others    atomic.Int32
}

func startMember(t *testing.T, clusterID uint64) *member {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	m := &member{address: listener.Addr().String()}
	m.clusterID.Store(clusterID)
	m.Server = grpc.NewServer(grpc.UnknownServiceHandler(m.answer))
	go func() { _ = m.Serve(listener) }() // it ends with Stop
	t.Cleanup(m.Stop)
	return m
}

func (m *member) answer(_ any, stream grpc.ServerStream) error {
	method, _ := grpc.MethodFromServerStream(stream)
	isList := method == pb.Cluster_MemberList_FullMethodName
	switch {
	case isList && m.isLearner.Load():
		return rpctypes.ErrGRPCNotSupportedForLearner
	case isList, method == pb.Maintenance_Status_FullMethodName:
		m.proofs.Add(1)
	default:
		m.others.Add(1)
	}
	return stream.SendMsg(&pb.PutResponse{Header: &pb.ResponseHeader{ClusterId: m.clusterID.Load()}})
}

// connect returns a client that reaches the first of the members that runs.
func connect(t *testing.T, b *Binding, members ...*member) *grpc.ClientConn {
	options := b.DialOptions("endpoint", func(ctx context.Context, _ string) (c net.Conn, err error) {
		for _, m := range members {
			if c, err = new(net.Dialer).DialContext(ctx, "tcp", m.address); err == nil {
				break
			}
		}
		return c, err
	})
	cc, err := grpc.NewClient("passthrough:///endpoint", append(options, grpc.WithTransportCredentials(insecure.NewCredentials()))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cc.Close() }) // the test is over
	return cc
}

func put(ctx context.Context, cc *grpc.ClientConn) error {
	_, err := pb.NewKVClient(cc).Put(ctx, &pb.PutRequest{})
	return err
}

func snapshot(ctx context.Context, cc *grpc.ClientConn) error {
	stream, err := pb.NewMaintenanceClient(cc).Snapshot(ctx, &pb.SnapshotRequest{})
	if err == nil {
		_, err = stream.Recv()
	}
	return err
}

var requests = map[string]func(context.Context, *grpc.ClientConn) error{"put": put, "snapshot": snapshot}

func TestFirstRequest(t *testing.T) {
	for name, c := range map[string]struct {
		binding           *Binding
		clusterID         uint64
		isLearner, isSent bool
	}{
		"the right cluster":            {To("0x0A"), 0xa, false, true},
		"a learner":                    {To("a"), 0xa, true, true},
		"another cluster":              {To("a"), 0xb, false, false},
		"a learner of another cluster": {To("a"), 0xb, true, false},
		"no ID":                        {To("a"), 0, false, false},
		"a search":                     {Search(), 0xa, false, false},
	} {
		for kind, send := range requests {
			m := startMember(t, c.clusterID)
			m.isLearner.Store(c.isLearner)
			err := send(t.Context(), connect(t, c.binding, m))
			hasArrived := m.others.Load() > 0
			if hasArrived != c.isSent || errors.As(err, new(*UnsentError)) == c.isSent {
				t.Errorf("%s, %s: got arrived = %t and %v, want arrived = %t", name, kind, hasArrived, err, c.isSent)
			}
		}
	}
}

// The second request itself causes the reconnection, so it begins with the proof of the first connection.
func TestReconnection(t *testing.T) {
	for nextID, want := range map[uint64]int32{0xa: 1, 0xb: 0} {
		for kind, send := range requests {
			first, next := startMember(t, 0xa), startMember(t, nextID)
			cc := connect(t, To(""), first, next)
			if err := send(t.Context(), cc); err != nil {
				t.Fatal(err)
			}
			first.Stop()
			cc.WaitForStateChange(t.Context(), connectivity.Ready)
			err := send(t.Context(), cc)
			if got := next.others.Load(); got != want || (err == nil) != (want == 1) {
				t.Errorf("%s, then cluster %x: got %d requests and %v, want %d", kind, nextID, got, err, want)
			}
		}
	}
}

// A proxy can lead to another cluster without a reconnection.
func TestEachAnswer(t *testing.T) {
	for kind, send := range requests {
		m := startMember(t, 0xa)
		cc := connect(t, Search(), m)
		if _, err := pb.NewKVClient(cc).Range(t.Context(), &pb.RangeRequest{}); err != nil {
			t.Fatal(err)
		}
		m.clusterID.Store(0xb)
		err := send(To("a").Attach(t.Context()), cc)
		if !errors.As(err, new(*MismatchError)) || errors.As(err, new(*UnsentError)) {
			t.Errorf("%s: got %v, want a mismatch of a request that was sent", kind, err)
		}
		if got := m.proofs.Load(); got != 0 {
			t.Errorf("%s: got %d requests for a proof, want none after the answer to a search", kind, got)
		}
	}
}

func TestForJob(t *testing.T) {
	l := engine.Look{Decisions: &engine.Decisions{}} // and nothing is kept
	check := func(name, endpoint, want string) {
		if got := ForJob(l, "", []string{endpoint}).ID(); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
	check("before a survey", "one", "")
	found := world.Cluster{Known: true, ID: "a", Members: []world.Member{{ID: "1", Name: "one", Health: world.Healthy}}}
	NoteSurvey(l, "", []string{"one", "two"}, found)
	check("after a survey", "two", "a")
	check("at other endpoints", "three", "")
	NoteSurvey(l, "jump", []string{"three"}, found)
	check("after a survey from another place", "two", "a")
	check("at an endpoint of that place", "three", "")
	l.Cluster.ID = "b"
	check("with an ID in the inventory", "one", "b")
	l.Cluster.ID = ""
	ForgetSurvey(l)
	check("after a restore", "one", "")
	NoteSurvey(l, "", []string{"two"}, found)
	found.ID = "c"
	NoteSurvey(l, "", []string{"one"}, found)
	check("after a survey of the new cluster", "one", "c")
	check("at an endpoint of the old cluster", "two", "")
}

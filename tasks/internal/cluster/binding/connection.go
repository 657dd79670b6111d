package binding

import (
	"context"
	"errors"
	"net"
	"sync/atomic"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
)

// A request of the v3 API does not name its cluster, but almost every answer does. So an answer is the proof for the
// network connection that it came over, and a request leaves only over a connection with the right proof. Usually a
// survey has provided that proof, so it costs no round trip. gRPC reconnects by itself, also while a request waits.
// Therefore the proof is checked once more after gRPC has chosen the connection; see departure.

type contextKey struct{}

// Attach returns a context whose requests have this binding instead of their client's. Surveys and changes share
// clients, and clientv3 has no other way to pass something along with a request.
func (b *Binding) Attach(ctx context.Context) context.Context {
	return context.WithValue(ctx, contextKey{}, b)
}

// DialOptions returns the dialer and the checks for one gRPC client of one endpoint. They must come after an
// interceptor that adds a token. The client must have one connection at a time, so do not use clientv3's own Status,
// HashKV and Defragment, which open a second connection.
func (b *Binding) DialOptions(endpoint string, dial func(context.Context, string) (net.Conn, error)) []grpc.DialOption {
	c := &client{endpoint: endpoint, usual: b}
	c.current.Store(&connection{})
	return []grpc.DialOption{
		grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) {
			c.current.Store(&connection{})
			return dial(ctx, addr)
		}),
		grpc.WithChainUnaryInterceptor(c.sendRequest),
		grpc.WithChainStreamInterceptor(c.openStream),
	}
}

// UnsentError is the error of a request that was held back, because its connection leads to another cluster.
type UnsentError struct{ error }

func (e *UnsentError) Unwrap() error { return e.error }

// client checks the requests of one gRPC client.
type client struct {
	endpoint string
	usual    *Binding // of requests whose context has none
	current  atomic.Pointer[connection]
}

// connection is one network connection of a client.
type connection struct {
	clusterID atomic.Uint64 // in its latest answer; 0 before the first
}

func (c *client) bindingOf(ctx context.Context) *Binding {
	if b, ok := ctx.Value(contextKey{}).(*Binding); ok {
		return b
	}
	return c.usual
}

func (c *client) sendRequest(ctx context.Context, method string, request, answer any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
	b := c.bindingOf(ctx)
	exchange := func(d *departure, method string, request, answer any) error {
		if err := invoke(ctx, method, request, answer, cc, d.addTo(options)...); err != nil {
			return err
		}
		return d.checkAnswer(b, answer)
	}
	ask := func(method string, request, answer any) error {
		return exchange(&departure{client: c}, method, request, answer)
	}
	if isIntroduction(request) || (b.isSearch && isSearchRead(request)) {
		return ask(method, request, answer)
	}
	return c.sendProved(b, ask, func(d *departure) error { return exchange(d, method, request, answer) })
}

func (c *client) openStream(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, options ...grpc.CallOption) (grpc.ClientStream, error) {
	s := &checkedStream{binding: c.bindingOf(ctx)}
	ask := func(method string, request, answer any) error { return cc.Invoke(ctx, method, request, answer) }
	err := c.sendProved(s.binding, ask, func(d *departure) (err error) {
		s.departure = d
		s.ClientStream, err = open(ctx, desc, cc, method, d.addTo(options)...)
		return err
	})
	if err != nil {
		return nil, err
	}
	return s, nil
}

// isIntroduction reports whether a request is needed to learn the cluster ID, so that only its answer can be checked.
func isIntroduction(request any) bool {
	switch request.(type) {
	case *pb.MemberListRequest, *pb.StatusRequest, *pb.AuthenticateRequest:
		return true
	}
	return false
}

// isSearchRead reports whether a Search may send the request. These reads tell clusters apart, and show whether one is used.
func isSearchRead(request any) bool {
	switch request.(type) {
	case *pb.RangeRequest, *pb.HashKVRequest, *pb.AuthUserListRequest, *pb.LeaseLeasesRequest:
		return true
	}
	return false
}

// asker sends a request that needs no proof, and records the cluster ID of its answer.
type asker func(method string, request, answer any) error

// sendProved calls send with a departure over a connection to the right cluster. It calls send again only if the
// departure has held the request back. Each such try needs a reconnection, and fails once the request's context has ended.
func (c *client) sendProved(b *Binding, ask asker, send func(*departure) error) error {
	if b.isSearch {
		return &UnsentError{ErrSearch}
	}
	for {
		proved, err := c.prove(b, ask)
		if err != nil {
			return err
		}
		d := &departure{client: c, only: proved}
		err = send(d)
		if err == nil || !d.wasHeld.Load() {
			return err
		}
	}
}

// prove returns the current connection if it leads to the right cluster. It returns etcd's errors as they are, so that
// the caller can renew a token.
func (c *client) prove(b *Binding, ask asker) (*connection, error) {
	for {
		current := c.current.Load()
		known := formatID(current.clusterID.Load())
		if known != "" && b.Check(c.endpoint, known) == nil {
			return current, nil
		}
		id, err := askForID(ask) // also after a wrong ID, because a proxy may lead elsewhere by now
		if errors.As(err, new(*MismatchError)) {
			return nil, &UnsentError{err}
		}
		if err != nil {
			return nil, err
		}
		if err := b.Require(c.endpoint, formatID(id)); err != nil {
			return nil, &UnsentError{err}
		}
	}
}

// askForID prefers the member list, because a member that was just removed crashes at a request for its status. But a
// learner refuses to list the members, and the list of a gRPC proxy names no cluster.
func askForID(ask asker) (uint64, error) {
	list := &pb.MemberListResponse{}
	err := ask(pb.Cluster_MemberList_FullMethodName, &pb.MemberListRequest{}, list)
	isLearner := err != nil && rpctypes.ErrorDesc(err) == rpctypes.ErrorDesc(rpctypes.ErrGRPCNotSupportedForLearner)
	isProxy := err == nil && idOf(list) == 0
	if !isLearner && !isProxy {
		return idOf(list), err
	}
	state := &pb.StatusResponse{}
	err = ask(pb.Maintenance_Status_FullMethodName, &pb.StatusRequest{}, state)
	return idOf(state), err
}

// idOf returns the cluster ID in an answer; 0 if it has none.
func idOf(answer any) uint64 {
	if a, ok := answer.(interface{ GetHeader() *pb.ResponseHeader }); ok {
		return a.GetHeader().GetClusterId()
	}
	return 0
}

func formatID(id uint64) string {
	if id == 0 {
		return ""
	}
	return memberlist.HexID(id)
}

// departure sees over which connection one request leaves, and can hold the request back. It has the form of
// credentials, because gRPC asks for those after it has chosen a connection, and before it writes anything.
type departure struct {
	client  *client
	only    *connection // nil means any
	used    atomic.Pointer[connection]
	wasHeld atomic.Bool
}

func (d *departure) addTo(options []grpc.CallOption) []grpc.CallOption {
	return append([]grpc.CallOption{grpc.PerRPCCredentials(d)}, options...)
}

func (d *departure) RequireTransportSecurity() bool { return false }

func (d *departure) GetRequestMetadata(context.Context, ...string) (map[string]string, error) {
	current := d.client.current.Load()
	if d.only != nil && current != d.only {
		d.wasHeld.Store(true)
		return nil, status.Error(codes.Unavailable, "the connection was lost before the request was sent")
	}
	d.used.Store(current)
	return nil, nil
}

// checkAnswer records the cluster ID of an answer as the proof for its connection, and checks it.
func (d *departure) checkAnswer(b *Binding, answer any) error {
	id := idOf(answer)
	if id != 0 {
		d.used.Load().clusterID.Store(id)
	}
	return b.Check(d.client.endpoint, formatID(id))
}

// checkedStream fails at an answer of another cluster.
type checkedStream struct {
	grpc.ClientStream
	binding   *Binding
	departure *departure
}

func (s *checkedStream) RecvMsg(answer any) error {
	if err := s.ClientStream.RecvMsg(answer); err != nil {
		return err
	}
	return s.departure.checkAnswer(s.binding, answer)
}

package examine

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/binding"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/heavy"
)

// Session lets a task type of another package send requests with the inventory's login. It stays with one
// member as long as that answers, and never leaves its cluster. It is for one goroutine, and need not be closed.
type Session struct {
	Cluster  world.Cluster // when the session began
	access   *etcdclient.Cluster
	endpoint string // "" if a member has to be found
}

// OpenSession returns an error unless the inventory's cluster answers, and has a quorum.
func OpenSession(ctx context.Context, l engine.Look) (*Session, error) {
	a, err := etcdclient.New(l, etcdclient.Reach{})
	if err != nil {
		return nil, err
	}
	if l.Task == "" { // a recorder opens a new session to follow a restore, so its last survey does not count
		a.Binding = binding.To(l.Cluster.ID)
	}
	list, err := a.ReadList(ctx)
	if err != nil {
		return nil, err
	}
	if !list.Linear {
		return nil, fmt.Errorf("the cluster has no quorum; run %s first", advice.Inline("repair"))
	}
	c := a.Survey(ctx)
	if !c.Known {
		return nil, etcdclient.UnheardError(c)
	}
	if err := binding.To(list.ClusterID).Check(list.Endpoint, c.ID); err != nil {
		return nil, err
	}
	return &Session{Cluster: c, access: a, endpoint: list.Endpoint}, nil
}

// ReadSpace returns the size and the quota of each member that reports its size.
func (s *Session) ReadSpace(ctx context.Context) []MemberSpace {
	return ReadSpace(ctx, s.access, s.Cluster)
}

// CompareData compares the data of the voters, in a way that clients do not notice. The result is nil if that was interrupted.
func (s *Session) CompareData(ctx context.Context) *Comparison {
	return newComparison(s.Heavy().Compare(ctx, s.Cluster))
}

// CompareWithSaved is CompareData, but reads one member from a snapshot on this machine that was just taken of it.
func (s *Session) CompareWithSaved(ctx context.Context, memberID, path string, revision int64) *Comparison {
	c := s.Heavy()
	c.Saved = &heavy.Saved{MemberID: memberID, Path: path, Revision: revision}
	return newComparison(c.Compare(ctx, s.Cluster))
}

// sessionTries is how often a request is sent. With a second between them, the tries outlast an election.
const sessionTries = 8

// Send calls send until etcd accepts or refuses the request, which must be harmless if it arrives twice.
// limit is for one try. A refusal is an error of package rpctypes, or gRPC's for a message that is too large.
func (s *Session) Send(ctx context.Context, limit time.Duration, send func(context.Context, *grpc.ClientConn) error) error {
	for try := 1; ; try++ {
		err := s.sendOnce(ctx, limit, send)
		if err == nil && try > 1 { // or the error would stay in each later progress line
			s.access.Look.Say("etcd answers again")
		}
		if err == nil || etcdclient.IsRefusal(err) || etcdclient.CredentialsRefused(err) || status.Code(err) == codes.ResourceExhausted || try == sessionTries {
			return err
		}
		s.endpoint = ""
		s.access.Look.Say("etcd did not answer (%s); trying again", rpctypes.ErrorDesc(err))
		if !engine.Sleep(ctx, s.access.Elections.Timeout()) {
			return err
		}
	}
}

func (s *Session) sendOnce(ctx context.Context, limit time.Duration, send func(context.Context, *grpc.ClientConn) error) error {
	if s.endpoint == "" {
		list, err := s.access.ReadAgreedList(ctx)
		if err != nil {
			return err
		}
		s.endpoint = list.Endpoint
	}
	return s.SendTo(ctx, s.endpoint, limit, send)
}

// SendTo is one try of Send, with the member at an endpoint. Several goroutines may call it at once.
func (s *Session) SendTo(ctx context.Context, endpoint string, limit time.Duration, send func(context.Context, *grpc.ClientConn) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit+s.access.Elections.Longer())
	defer cancel()
	return s.access.ReadFrom(ctx, endpoint, func(c *etcdclient.Client) error { return rpctypes.Error(send(c.RequestCtx, c.ActiveConnection())) })
}

// Stream sends one request to a streaming method of the member at an endpoint, and gives each encoded answer to receive
// while it arrives, so that an answer need not fit into memory. receive must read the answer to its end. Stream uses the
// token of the last request, never connects a second time, and returns only with an error. It is only for reads, and
// receive must check the cluster ID of each answer.
func (s *Session) Stream(ctx context.Context, endpoint, method string, request proto.Message, receive func(answer io.Reader) error) error {
	c, err := s.access.OpenClient(ctx, endpoint)
	if err != nil {
		return err
	}
	ctx = s.AddLogin(ctx, c.ActiveConnection())
	c.Release()
	return rpctypes.Error(s.access.Stream(ctx, endpoint, method, request, receive))
}

// MayAskAuthStatus reports whether no member ran etcd 3.4 when the session began. Such a member crashes at that request.
func (s *Session) MayAskAuthStatus() bool {
	return etcdclient.MayAskAuthStatus(s.Cluster, func() string { return "" })
}

// AddLogin returns the context for a stream. Unlike other requests, a stream does not log in by itself:
// it gets the token of the last request.
func (s *Session) AddLogin(ctx context.Context, cc *grpc.ClientConn) context.Context {
	shared, _ := s.access.SharedToken.Read()
	return etcdclient.WithToken(ctx, cmp.Or(s.access.SharedToken.ReadOwn(cc), shared))
}

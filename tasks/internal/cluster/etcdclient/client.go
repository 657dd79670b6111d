package etcdclient

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/binding"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/credential"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/route"
	"github.com/etcdplay/etcdplay/tasks/internal/host/clientcert"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
	"github.com/etcdplay/etcdplay/tasks/internal/step/silence"
)

// Timeouts of single requests with etcd's default election timeout; with a longer one
// they are longer (see etcdunit.Elections). Reads have a short timeout, because a dead
// member must not delay the report about the others. A change has a little more than
// the 7 s after which the server itself gives up.
const (
	ReadTimeout          = 3 * time.Second
	loginTimeout         = 5 * time.Second // instead of ReadTimeout with a user: etcd hashes the password at a login
	ChangeRequestTimeout = 8 * time.Second
)

// SettleFor is how long after a lost answer a change can still take effect: etcd's
// request timeout (5 s and two elections of 1 s), and one second more. A longer
// election timeout is added.
const SettleFor = 8 * time.Second

// Cluster is a task's way to the cluster: endpoints, credentials and connections.
type Cluster struct {
	Look        engine.Look
	Endpoints   []string
	Binding     *binding.Binding // the cluster that requests are meant for
	via         string
	tls         *tls.Config
	Hosts       *clientcert.Hosts // nil unless they have the certificate
	Password    string
	pool        *clientPool
	SharedToken *sharedToken
	Leader      *world.Member // the member that changes are sent to; nil means any
	Leaving     string        // ID of the member that the task removes; its answers are used only if no other member answers
	ReadTimeout time.Duration // for one read
	Elections   *etcdunit.Elections
	Reads       *quorumReads     // nil outside a survey
	round       *silence.Round   // nil outside a survey and a reading of the member list
	versions    *clusterVersions // of the last survey; nil before one
	versionAt   string           // the client URL that each survey asks for the cluster's version; "" for none
	Recent      *surveyed        // stands for the first try of the next survey; may be nil

	// AcceptsSplit lets a survey describe any one of several clusters with the same ID. It is for a diagnosis.
	AcceptsSplit bool
}

// New reads the certificates and the password that the inventory names.
func New(l engine.Look, r Reach) (*Cluster, error) {
	a := &Cluster{Look: l, Endpoints: r.Endpoints, ReadTimeout: ReadTimeout, pool: keptClientPool(l), SharedToken: KeptToken(l)}
	if l.Cluster.Auth.Username != "" {
		a.ReadTimeout = loginTimeout
	}
	a.Elections = etcdunit.ElectionsOf(l)
	a.ReadTimeout += a.Elections.Longer()
	if r.Via == nil {
		a.Endpoints = route.Of(l).Spread(a.Endpoints)
	}
	if len(a.Endpoints) == 0 {
		a.Endpoints = l.Cluster.Endpoints
	}
	if len(a.Endpoints) == 0 {
		return nil, errors.New("there are no endpoints, neither in the task nor in the inventory's cluster block")
	}
	if r.Via != nil {
		a.via = r.Via.Name
		if l.DialFrom == nil {
			return nil, fmt.Errorf("cannot reach the cluster via host %s: connections through hosts are not available here", a.via)
		}
	}
	a.Binding = binding.ForJob(l, a.via, a.Endpoints)
	a.SharedToken.expect(l.Cluster.ID)
	var err error
	if a.tls, err = ClientTLS(l.Cluster.TLS); err != nil {
		return nil, err
	}
	a.Hosts = clientcert.Of(l)
	a.Password, err = credential.Password(l.Cluster.Auth)
	return a, err
}

// Searching returns a copy of a for reads that look for other clusters. It cannot change anything.
func (a *Cluster) Searching() *Cluster { return a.withBinding(binding.Search()) }

func (a *Cluster) withBinding(b *binding.Binding) *Cluster {
	bound := *a
	bound.Binding = b
	return &bound
}

// ConfigureTLS returns the settings for one handshake with the member at a name or an address.
func (a *Cluster) ConfigureTLS(ctx context.Context, member string) (*tls.Config, error) {
	config := cmp.Or(a.tls.Clone(), &tls.Config{MinVersion: tls.VersionTLS12})
	if a.Hosts != nil {
		var err error
		if config, err = a.Hosts.Config(ctx, member); err != nil {
			return nil, err
		}
	}
	config.ServerName = cmp.Or(config.ServerName, member)
	return config, nil
}

func (a *Cluster) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if a.via != "" {
		return a.Look.DialFrom(ctx, a.via, addr)
	}
	return a.Look.Dial(ctx, addr)
}

// Client is a client of exactly one endpoint, so that the answering member is known.
type Client struct {
	*clientv3.Client
	Endpoint string
	pooled   *pooledClient
	pool     *clientPool
	reused   bool // the connection existed before this client

	// RequestCtx is the context of all requests, and has their binding. It ends with the context in which the
	// client was opened, or when the first dial fails, after which gRPC would go on dialling.
	RequestCtx context.Context
	cancel     context.CancelFunc
}

// OpenClient returns a client, which has to be closed. It dials with the first request.
func (a *Cluster) OpenClient(ctx context.Context, endpoint string) (*Client, error) {
	return a.openClientExcept(ctx, endpoint, nil)
}

// openClientExcept is OpenClient, without using the connection not.
func (a *Cluster) openClientExcept(ctx context.Context, endpoint string, not *pooledClient) (*Client, error) {
	key := strings.Join([]string{endpoint, a.via, a.Look.Cluster.Auth.Username, fmt.Sprint(a.Look.Cluster.TLS)}, "\x00")
	l, kept, err := a.pool.acquire(ctx, key, not, func(l *pooledClient) error { return a.createClient(ctx, endpoint, l) })
	if err != nil {
		return nil, err
	}
	c := &Client{Client: l.client, Endpoint: endpoint, pooled: l, pool: a.pool, reused: kept}
	c.RequestCtx, c.cancel = context.WithCancel(a.Binding.Attach(ctx))
	go func() {
		select {
		case <-l.dialFailed:
			c.cancel()
		case <-c.RequestCtx.Done():
		}
	}()
	return c, nil
}

// ReadFrom sends a read to an endpoint. If a reused connection turns out to be broken,
// it tries again with a new one, since that says nothing about the endpoint.
func (a *Cluster) ReadFrom(ctx context.Context, endpoint string, ask func(c *Client) error) error {
	return a.round.Ask(ctx, endpoint, func(ctx context.Context) error { return a.sendRead(ctx, endpoint, ask) })
}

func (a *Cluster) sendRead(ctx context.Context, endpoint string, ask func(c *Client) error) error {
	var not *pooledClient
	for {
		c, err := a.openClientExcept(ctx, endpoint, not)
		if err != nil {
			return err
		}
		err = a.ExplainPermission(c.ExplainError(ask(c)))
		c.Release()
		if !c.reused || !IsConnectionLost(err) || ctx.Err() != nil {
			return err
		}
		not = c.pooled
	}
}

// ReadStatus asks the member at the endpoint for its status.
func (a *Cluster) ReadStatus(ctx context.Context, endpoint string) (s *clientv3.StatusResponse, err error) {
	err = a.ReadFrom(ctx, endpoint, func(c *Client) (err error) {
		if s, err = c.Maintain().Status(c.RequestCtx, endpoint); err == nil {
			c.pooled.agreesOnLists.Store(isFrom35(s.Version))
		}
		return err
	})
	return s, err
}

// IsConnectionLost reports whether err is a lost connection, not a server's answer.
func IsConnectionLost(err error) bool {
	code := status.Code(err)
	return err != nil && !errors.As(err, new(rpctypes.EtcdError)) && (code == codes.Unavailable || code == codes.Canceled)
}

// Maintain is the maintenance API over the client's connection. clientv3's own would
// open another connection for each call.
func (c *Client) Maintain() clientv3.Maintenance {
	return clientv3.NewMaintenanceFromMaintenanceClient(clientv3.RetryMaintenanceClient(c.Client, c.ActiveConnection()), c.Client)
}

// createClient creates the etcd client of l.
func (a *Cluster) createClient(ctx context.Context, endpoint string, l *pooledClient) error {
	// The client outlives ctx if the pool keeps it. ctx can only interrupt its creation.
	life, end := context.WithCancel(context.WithoutCancel(ctx))
	l.cancel = end
	stop := context.AfterFunc(ctx, end)
	var err error
	l.client, err = clientv3.New(clientv3.Config{
		Endpoints:       []string{endpoint},
		Context:         life,
		TLS:             a.tls,
		Logger:          zap.NewNop(),
		MaxUnaryRetries: 1, // the caller decides whether to try again
		DialOptions:     a.dialOptions(endpoint, l),
	})
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if err != nil {
		end()
		return l.explainError(err)
	}
	return nil
}

// window is how many bytes a member may send before they are read: twice what an SSH channel allows.
// Without a fixed size, gRPC measures the connection with a ping after each answer.
const window = 4 << 20

func (a *Cluster) dialOptions(endpoint string, l *pooledClient) []grpc.DialOption {
	dial := func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := a.Dial(ctx, addr)
		l.recordDial(err)
		return conn, err
	}
	options := []grpc.DialOption{grpc.WithStaticStreamWindowSize(window), grpc.WithStaticConnWindowSize(window)}
	if strings.HasPrefix(endpoint, "https:") {
		options = append(options, grpc.WithTransportCredentials(&handshake{credentials.NewTLS(a.tls), l, a}))
	}
	if a.Look.Cluster.Auth.Username != "" {
		options = append(options, grpc.WithChainUnaryInterceptor(a.addToken))
	}
	return append(options, binding.Search().DialOptions(endpoint, dial)...) // a change needs Client.RequestCtx
}

// ExplainError turns the error of a request into a DialError if the client never
// connected, because that proves that the request was not sent. If there was a
// connection once, a failure to dial does not prove this.
func (c *Client) ExplainError(err error) error { return c.pooled.explainError(err) }

// Release returns the connection to the pool.
func (c *Client) Release() {
	c.cancel()
	c.pool.release(c.pooled)
}

// DialError is the error of a request to an endpoint that was never connected, so that
// nothing was sent.
type DialError struct{ Err error }

func (e *DialError) Error() string { return DescribeConnectError(e.Err) }
func (e *DialError) Unwrap() error { return e.Err }

// DescribeConnectError is the cause of a failure to connect, in a few words.
func DescribeConnectError(err error) string {
	switch {
	case isTimeout(err):
		return "does not answer"
	case connect.IsHostUnreachable(err):
		return err.Error() // with the address of the host's SSH server
	}
	if op, ok := errors.AsType[*net.OpError](err); ok {
		if sys, ok := errors.AsType[*os.SyscallError](op.Err); ok {
			return sys.Err.Error()
		}
		if op.Timeout() {
			return "does not answer"
		}
		return op.Err.Error()
	}
	return err.Error()
}

// isTimeout reports whether err is a timeout, which is a weaker sign against a member
// than a refused connection.
func isTimeout(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) || (err != nil && status.Code(err) == codes.DeadlineExceeded)
}

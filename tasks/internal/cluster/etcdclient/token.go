package etcdclient

import (
	"context"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/step/silence"
)

// IsLoggedIn reports whether an earlier request of a run has got a token.
func IsLoggedIn(l engine.Look) bool {
	token, _ := KeptToken(l).Read()
	return token != ""
}

// SharedToken is the login of a run: the token that one member gave for the password
// and that all members accept. A run logs in once, because checking a password costs a
// server a tenth of a second. A token becomes invalid after five minutes without use,
// or when a server restarts. It is then replaced, and the request is sent again, also a
// change, because the refusal proves that the request had no effect.
//
// A learner accepts no logins, only tokens of a voter. It knows such a token a moment
// later than the voters, and never one that is older than the learner itself.
//
// etcd 3.4 and 3.5 do not accept each other's simple tokens. So each connection keeps the token of
// its own login, and logs in itself if two tokens of others were refused.
//
// Without a quorum no member accepts logins. But a member answers requests about itself
// without a token, so these are sent without one until there is a login. Since 3.5.28 and
// 3.6.10 it wants a user for them too: then only a client certificate helps, and a password
// ends in a withheldError.
type sharedToken struct {
	mu     sync.Mutex
	known  bool              // there was a login
	token  string            // "" if authentication is off
	own    map[string]string // by the target of the connection that has logged in
	logins []string          // the targets at which a login is under way
	ended  chan struct{}     // closed when one of them ends

	clusterID string   // of the inventory; "" if it states none
	foreign   []string // the tokens of other clusters
}

// KeptToken is the login that the engine keeps: for the run, or for the task alone.
func KeptToken(l engine.Look) *sharedToken {
	token, _ := l.Kept.Get("etcd login", func() io.Closer { return &sharedToken{} })
	return token.(*sharedToken)
}

// Close implements io.Closer. etcd has no logout.
func (*sharedToken) Close() error { return nil }

// ForgetLogin drops the login of a run, and must be called when the cluster's data is replaced. A
// simple token ends with an index of the log, and a member answers only when it has applied that
// index. A restored cluster begins its log anew, so it would neither accept nor refuse the token.
func ForgetLogin(l engine.Look) {
	t := KeptToken(l)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.token, t.known, t.own = "", false, nil
}

// How often a request is sent with one token to a learner that does not know it yet, the
// pause between these tries, and how many tokens are tried.
const (
	triesPerToken = 4
	learnerPause  = 25 * time.Millisecond
	maxTokens     = 3 // for one request
)

// learnerRefusal is etcd's text with which a learner refuses a request.
const learnerRefusal = "etcdserver: rpc not supported for learner"

// addToken adds the token to each request of a client.
func (a *Cluster) addToken(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	if method == pb.Auth_Authenticate_FullMethodName {
		return invoke(ctx, method, req, reply, cc, opts...)
	}
	withheld := false
	if _, known := a.SharedToken.Read(); !known && asksMemberItself(method, req) {
		err := invoke(ctx, method, req, reply, cc, opts...)
		if !isServerAnswer(err) {
			return err
		}
		withheld = isTokenRejected(err)
	}
	token, borrowed, err := a.obtainToken(ctx, cc, nil)
	if withheld && isTimeout(err) {
		return &withheldError{}
	}
	for try := 1; err == nil; try++ {
		err = invoke(WithToken(ctx, token), method, req, reply, cc, opts...)
		if token == "" && borrowed && isUserRefused(err) {
			// An etcd of another cluster may have said that authentication is off. Without a token, this member has
			// taken the name in the client certificate for the user.
			own, _, loginErr := a.logIn(ctx, cc)
			if loginErr == nil && own != "" {
				token = own
				err = invoke(WithToken(ctx, token), method, req, reply, cc, opts...)
			}
		}
		if !isTokenRejected(err) {
			return err
		}
		a.SharedToken.dropOwn(cc, token)
		switch {
		case try == triesPerToken*maxTokens, !borrowed && try == maxTokens:
			return err
		case borrowed && try%triesPerToken != 0:
			if engine.Sleep(ctx, learnerPause) {
				err = nil
			}
		case try >= 2*triesPerToken:
			token, borrowed, err = a.logIn(ctx, cc)
		default:
			token, borrowed, err = a.obtainToken(ctx, cc, &token)
		}
	}
	return err
}

// withheldError says that a member runs but does not report its state: it wants a login
// first, and accepted none in time, as it does without a quorum.
type withheldError struct{}

func (e *withheldError) Error() string {
	return "etcd is running there, but reports its state only after authentication, and password authentication needs a quorum; " +
		"a client certificate of an etcd user works without a quorum (cert_file and key_file in the inventory's tls block)"
}

// Read returns the token, and whether there was a login.
func (l *sharedToken) Read() (token string, known bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.token, l.known
}

// write records the token of a login for the connection with this target.
func (l *sharedToken) write(target, token string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.own == nil {
		l.own = map[string]string{}
	}
	l.own[target] = token
	if !slices.Contains(l.foreign, token) {
		l.token, l.known = token, true
	}
}

// expect sets the cluster whose tokens are shared; "" means any.
func (l *sharedToken) expect(clusterID string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.clusterID = memberlist.CanonicalID(clusterID)
}

// noteIssuer keeps the token of another cluster from being shared. An old cluster accepts the same password, but the
// right cluster might never answer a request with that token; see ForgetLogin.
func (l *sharedToken) noteIssuer(login *pb.AuthenticateResponse) {
	l.mu.Lock()
	defer l.mu.Unlock()
	issuer := login.GetHeader().GetClusterId()
	isComparable := issuer != 0 && l.clusterID != ""
	if isComparable && memberlist.HexID(issuer) != l.clusterID {
		l.foreign = append(l.foreign, login.Token)
	}
}

// ReadOwn returns the token of the last login for a connection; "" if there is none.
func (l *sharedToken) ReadOwn(cc *grpc.ClientConn) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.own[cc.Target()]
}

// dropOwn forgets the token of a connection if it is the one that was refused.
func (l *sharedToken) dropOwn(cc *grpc.ClientConn, refused string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.own[cc.Target()] == refused {
		delete(l.own, cc.Target())
	}
}

// loginPatience is how long a request waits for a login at another member, which may hang.
const loginPatience = 500 * time.Millisecond

// awaitLogin waits until a request to target has no other login to wait for, or until hasToken holds. The
// caller then logs in if it has to, and calls end. A member gets one login at a time: if it is slow
// to check a password, it is slower with several.
func (l *sharedToken) awaitLogin(ctx context.Context, target string, hasToken func() bool) (end func()) {
	patience := time.NewTimer(loginPatience)
	defer patience.Stop()
	for hasWaited := false; ctx.Err() == nil; hasWaited = true {
		l.mu.Lock()
		if l.ended == nil {
			l.ended = make(chan struct{})
		}
		ended := l.ended
		begins := len(l.logins) == 0 || (hasWaited && !slices.Contains(l.logins, target))
		if begins {
			l.logins = append(l.logins, target)
		}
		l.mu.Unlock()
		if begins {
			return func() { l.endLogin(target) }
		}
		if hasToken() {
			break
		}
		select {
		case <-ended:
		case <-patience.C:
		case <-ctx.Done():
		}
	}
	return func() {}
}

// endLogin wakes the requests that wait for a login.
func (l *sharedToken) endLogin(target string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.logins = slices.DeleteFunc(l.logins, func(t string) bool { return t == target })
	close(l.ended)
	l.ended = make(chan struct{})
}

// asksMemberItself reports whether a member can answer the request alone: its status, or
// the member list that it remembers.
func asksMemberItself(method string, req any) bool {
	list, ok := req.(*pb.MemberListRequest)
	return method == pb.Maintenance_Status_FullMethodName || (ok && !list.Linearizable)
}

// isServerAnswer reports whether err is a server's answer, not a missing one.
func isServerAnswer(err error) bool {
	return !slices.Contains([]codes.Code{codes.OK, codes.Unavailable, codes.DeadlineExceeded, codes.Canceled}, status.Code(err))
}

func WithToken(ctx context.Context, token string) context.Context {
	if token == "" {
		return ctx
	}
	return metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, token)
}

// isTokenRejected reports whether etcd refused an invalid or missing token. Some releases answer maintenance
// requests with the errors of their package auth, which they do not convert to those of the API.
func isTokenRejected(err error) bool {
	converted := []error{rpctypes.ErrInvalidAuthToken, rpctypes.ErrAuthOldRevision, rpctypes.ErrUserEmpty}
	unconverted := []string{"auth: invalid auth token", "auth: revision in header is old", "auth: user name is empty"}
	return slices.Contains(converted, rpctypes.Error(err)) || slices.Contains(unconverted, status.Convert(err).Message())
}

// isUserRefused reports whether etcd does not know a user, or the user lacks a permission.
func isUserRefused(err error) bool {
	return slices.Contains([]error{rpctypes.ErrUserNotFound, rpctypes.ErrPermissionDenied}, rpctypes.Error(err))
}

// obtainToken returns a token other than not: the shared one or, after a login, a new
// one. If cc leads to a learner, it logs in at another endpoint. borrowed reports that
// another member gave the token.
func (a *Cluster) obtainToken(ctx context.Context, cc *grpc.ClientConn, not *string) (token string, borrowed bool, err error) {
	if token = a.SharedToken.ReadOwn(cc); token != "" && not == nil {
		return token, true, nil // a learner's is that of a voter
	}
	hasToken := func() (known bool) {
		token, known = a.SharedToken.Read()
		return known && (not == nil || *not != token)
	}
	if hasToken() {
		return token, true, nil
	}
	defer a.SharedToken.awaitLogin(ctx, cc.Target(), hasToken)()
	if hasToken() {
		return token, true, nil
	}
	return a.logIn(ctx, cc)
}

// logIn returns a new token: of the member, or of a voter if cc leads to a learner.
func (a *Cluster) logIn(ctx context.Context, cc *grpc.ClientConn) (token string, borrowed bool, err error) {
	if token, err = a.authenticate(ctx, cc); rpctypes.ErrorDesc(err) == learnerRefusal {
		token, err = a.tokenFromVoter(ctx, cc, err)
		borrowed = true
	}
	if err != nil {
		return "", borrowed, err
	}
	a.SharedToken.write(cc.Target(), token)
	return token, borrowed, nil
}

func (a *Cluster) authenticate(ctx context.Context, cc *grpc.ClientConn) (string, error) {
	resp, err := pb.NewAuthClient(cc).Authenticate(ctx, &pb.AuthenticateRequest{Name: a.Look.Cluster.Auth.Username, Password: a.Password})
	if rpctypes.Error(err) == rpctypes.ErrAuthNotEnabled {
		return "", nil
	}
	a.SharedToken.noteIssuer(resp)
	return resp.GetToken(), err
}

// tokenFromVoter logs in at an endpoint other than the learner's. It returns err, the
// learner's refusal, if there is none, and else why the login has failed there.
func (a *Cluster) tokenFromVoter(ctx context.Context, learner *grpc.ClientConn, err error) (string, error) {
	for _, endpoint := range silence.OrderEndpoints(a.Look, a.via, a.Endpoints) {
		c, openErr := a.OpenClient(ctx, endpoint)
		if openErr != nil {
			continue
		}
		if c.ActiveConnection() == learner {
			c.Release()
			continue
		}
		token, loginErr := a.authenticate(c.RequestCtx, c.ActiveConnection())
		c.Release()
		if loginErr == nil {
			return token, nil
		}
		if rpctypes.ErrorDesc(loginErr) != learnerRefusal {
			err = loginErr
		}
	}
	return "", err
}

// ExplainPermission explains etcd's refusal of a user, and gives the remedy. It returns
// other errors as they are.
func (a *Cluster) ExplainPermission(err error) error {
	if err == nil {
		return nil
	}
	auth := a.Look.Cluster.Auth
	said := rpctypes.ErrorDesc(err)
	text := ""
	switch {
	case strings.Contains(said, "authentication failed"):
		return LoginRefused(auth, a.Password, said, err)
	case strings.Contains(said, "user name is empty"):
		text = "etcd requires a user, but the inventory has none: add an auth block to its cluster block, with username and password_env or password_file; " +
			"without an inventory, pass --etcd-user and --etcd-password-env"
	case auth.Username == "" && (strings.Contains(said, "permission denied") || strings.Contains(said, "user name not found") || strings.Contains(said, "auth: user not found")):
		text = "etcd uses the name in the client certificate as its user, and this user lacks the permission (" + said + "): add an auth block to the inventory, with a user that has the role root"
	case strings.Contains(said, "permission denied"):
		text = "etcd's user " + auth.Username + " lacks the permission (" + said + "): this needs the role root (etcdctl user grant-role " + auth.Username + " root)"
	case strings.Contains(said, "invalid auth token"):
		text = "etcd does not accept the token that another member issued (" + said + "): all members need the same --auth-token"
	default:
		return err
	}
	return &credentialError{text: text, err: err, denied: strings.Contains(said, "permission denied")}
}

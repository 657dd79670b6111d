package etcd

import (
	"context"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// HasSimpleTokens reports whether authentication is on, with etcd's default tokens. A member keeps those
// in memory, so its restart logs clients out. c is a survey that was made with l. If that cannot be told,
// the answer is false.
func HasSimpleTokens(ctx context.Context, l engine.Look, c world.Cluster) bool {
	serving := slices.IndexFunc(c.Members, func(m world.Member) bool { return m.Health == world.Healthy && !m.Learner })
	switch {
	case serving < 0 || l.Cluster.API == 2:
		return false
	case l.Cluster.Auth.Username != "":
		token, _ := keptToken(l).read()
		return token != "" && !isJWT(token)
	case !l.Cluster.TLS.HasCertificate():
		return false // the member has served a client without credentials
	}
	// A login by certificate gets no token, but other clients may have passwords.
	m := c.Members[serving]
	return setsSimpleTokens(ctx, l, m.Host) && isAuthEnabled(ctx, l, m.Endpoint)
}

// isJWT reports whether a token has three parts. A simple one has two.
func isJWT(token string) bool { return strings.Count(token, ".") == 2 }

// jwtLogins is part of the state of a role or a user. Any change of these makes all JWTs invalid.
type jwtLogins struct {
	hasJWT bool // this program has got one for its password
}

func (j *jwtLogins) noteToken(token string) { j.hasJWT = isJWT(token) }

func (j jwtLogins) describeLogouts() []engine.Detail {
	if !j.hasJWT {
		return nil
	}
	return []engine.Detail{{Name: "clients", Value: "all have to log in again, since this ends their JWTs; Patroni before 3.2 needs a restart"}}
}

// setsSimpleTokens reports whether the settings on a host are known to leave etcd its default tokens.
func setsSimpleTokens(ctx context.Context, l engine.Look, host string) bool {
	if l.At == nil || host == "" || l.Cluster.Unit == "" {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, lookTimeout)
	defer cancel()
	r, err := l.At(ctx, host)
	if err != nil {
		return false
	}
	u, err := r.Unit(ctx, l.Cluster.On(host).Unit)
	if err != nil {
		return false
	}
	start, err := etcdunit.Read(ctx, r, u)
	if err != nil || len(start.Argv) == 0 {
		return false
	}
	tokens, unclear := start.Setting("auth-token")
	return unclear == "" && !strings.HasPrefix(tokens.Value, "jwt")
}

// isAuthEnabled asks a member. etcd 3.4 does not know the question.
func isAuthEnabled(ctx context.Context, l engine.Look, endpoint string) (enabled bool) {
	a, err := newAccess(l, Reach{Endpoints: []string{endpoint}})
	if err != nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, a.readTimeout)
	defer cancel()
	err = a.readFrom(ctx, endpoint, func(c *client) error {
		status, err := pb.NewAuthClient(c.ActiveConnection()).AuthStatus(c.requestCtx, &pb.AuthStatusRequest{})
		enabled = status.GetEnabled()
		return err
	})
	return err == nil && enabled
}

package etcdclient

import (
	"context"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

// HasSimpleTokens reports whether authentication is on, with etcd's default tokens. A member keeps those
// in memory, so its restart logs clients out. c is a survey that was made with l. If that cannot be told,
// the answer is false.
func HasSimpleTokens(ctx context.Context, l engine.Look, c world.Cluster) bool {
	serving := slices.IndexFunc(c.Members, func(m world.Member) bool { return m.Health == world.Healthy && !m.Learner })
	switch {
	case serving < 0:
		return false
	case l.Cluster.Auth.Username != "":
		token, _ := KeptToken(l).Read()
		return token != "" && !IsJWT(token)
	case !l.Cluster.TLS.HasCertificate():
		return false // the member has served a client without credentials
	}
	// A login by certificate gets no token, but other clients may have passwords.
	m := c.Members[serving]
	return setsSimpleTokens(ctx, l, m.Host) && isAuthEnabled(ctx, l, c, m.Endpoint)
}

// IsJWT reports whether a token has three parts. A simple one has two.
func IsJWT(token string) bool { return strings.Count(token, ".") == 2 }

// setsSimpleTokens reports whether the settings on a host are known to leave etcd its default tokens.
func setsSimpleTokens(ctx context.Context, l engine.Look, host string) bool {
	if l.Cluster.Unit == "" {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, ReadTimeout)
	defer cancel()
	_, h, err := inspect.ReadStart(ctx, l, host)
	if err != nil || len(h.Next.Argv) == 0 {
		return false
	}
	tokens, unclear := h.Next.Setting("auth-token")
	return unclear == "" && !strings.HasPrefix(tokens.Value, "jwt")
}

// MayAskAuthStatus reports whether no member runs etcd 3.4, also none that is down. The request becomes an entry of
// the raft log, at which such a member panics, at each start again. agreed reads the version of the cluster.
func MayAskAuthStatus(c world.Cluster, agreed func() string) bool {
	lowest := c.LowestRelease()
	if lowest == "3.5.0" {
		lowest = agreed()
	}
	return isFrom35(lowest)
}

// isAuthEnabled asks a member, if that is safe.
func isAuthEnabled(ctx context.Context, l engine.Look, cluster world.Cluster, endpoint string) (enabled bool) {
	a, err := New(l, Reach{Endpoints: []string{endpoint}})
	if err != nil {
		return false
	}
	agreed := func() string {
		version, _ := a.versions.read(ctx, *a, endpoint) // without an answer, ReadClusterVersion would guess
		return version
	}
	if !MayAskAuthStatus(cluster, agreed) {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, a.ReadTimeout)
	defer cancel()
	err = a.ReadFrom(ctx, endpoint, func(c *Client) error {
		status, err := pb.NewAuthClient(c.ActiveConnection()).AuthStatus(c.RequestCtx, &pb.AuthStatusRequest{})
		enabled = status.GetEnabled()
		return err
	})
	return err == nil && enabled
}

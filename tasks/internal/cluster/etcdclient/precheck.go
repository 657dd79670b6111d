package etcdclient

import (
	"context"
	"errors"
	"slices"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/heavy"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
)

// A plan asks the live cluster here for what a later task needs. What cannot be asked, because a member
// does not answer, is left to the guards and to the task.

// rootNotRefused is remembered once the cluster was asked for the role root, and has not refused it.
type rootNotRefused struct{}

// ListLiveVoters returns the voters of a plan's model that served when the plan began.
func ListLiveVoters(c world.Cluster) []world.Member {
	return slices.DeleteFunc(c.Complete(), func(m world.Member) bool { return m.Endpoint == "" })
}

// RequireRoot returns an error that wraps conn.ErrRefused if authentication is on and this program's
// user lacks the role root. c is the model of a plan.
func RequireRoot(ctx context.Context, l engine.Look, r Reach, c world.Cluster) error {
	voters := ListLiveVoters(c)
	hasCredentials := l.Cluster.Auth.Username != "" || l.Cluster.TLS.HasCertificate()
	if len(voters) == 0 || !hasCredentials {
		return nil // without credentials, members that serve this program have no authentication
	}
	if _, wasAsked := memo.Get[rootNotRefused](l.Kept, "root"); wasAsked {
		return nil
	}
	a, err := New(l, r)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, a.ReadTimeout)
	defer cancel()
	err = a.ReadFrom(ctx, voters[0].Endpoint, func(c *Client) error {
		return rpctypes.Error(heavy.AskForRoot(c.RequestCtx, c.ActiveConnection()))
	})
	if errors.Is(err, conn.ErrRefused) {
		return err
	}
	memo.Put(l.Kept, "root", rootNotRefused{})
	return nil
}

// PrecheckRoot is the Precheck of the types whose requests need the role root.
func PrecheckRoot[A interface{ ReachArgs() Reach }](ctx context.Context, l engine.Look, a A, w *world.World) error {
	return RequireRoot(ctx, l, a.ReachArgs(), w.Cluster)
}

package etcd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"sync"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
)

// A plan asks the live cluster here for what a later task needs. What cannot be asked, because a member
// does not answer, is left to the guards and to the task.

// passed has the names of the checks that have passed during this command.
type passed struct{ sync.Map }

func (*passed) Close() error { return nil }

// checkOnce calls check unless one of this name has passed.
func checkOnce(l engine.Look, name string, check func() error) error {
	kept, _ := l.Kept.Get("etcd prechecks", func() io.Closer { return &passed{} })
	if _, has := kept.(*passed).Load(name); has {
		return nil
	}
	err := check()
	if err == nil {
		kept.(*passed).Store(name, true)
	}
	return err
}

// listLiveVoters returns the voters of a plan's model that served when the plan began.
func listLiveVoters(c world.Cluster) []world.Member {
	return slices.DeleteFunc(c.Complete(), func(m world.Member) bool { return m.Endpoint == "" })
}

// RequireRoot returns an error that wraps conn.ErrRefused if authentication is on and this program's
// user lacks the role root. c is the model of a plan.
func RequireRoot(ctx context.Context, l engine.Look, r Reach, c world.Cluster) error {
	voters := listLiveVoters(c)
	if len(voters) == 0 || l.Cluster.API == 2 || l.Cluster.Auth.Username == "" && !l.Cluster.TLS.HasCertificate() {
		return nil // without credentials, members that serve this program have no authentication
	}
	return checkOnce(l, "root", func() error {
		a, err := newAccess(l, r)
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, a.readTimeout)
		defer cancel()
		// etcd checks the role first, and then refuses a future revision without any work.
		err = a.readFrom(ctx, voters[0].Endpoint, func(c *client) error {
			_, err := c.maintenance().HashKV(c.requestCtx, voters[0].Endpoint, math.MaxInt64)
			return err
		})
		if errors.Is(err, conn.ErrRefused) {
			return err
		}
		return nil
	})
}

// requireRoot is the Precheck of the types whose requests need the role root.
func requireRoot[A interface{ reach() Reach }](ctx context.Context, l engine.Look, a A, w *world.World) error {
	return RequireRoot(ctx, l, a.reach(), w.Cluster)
}

func (r Reach) reach() Reach { return r }

// precheckAdd compares the data of the voters that stay, since the new member copies the leader's. Afterwards
// the copy would outvote the others. Lost writes are left to the guard, which knows them from each survey.
func precheckAdd(ctx context.Context, l engine.Look, a AddArgs, w *world.World) error {
	if err := requireRoot(ctx, l, a, w); err != nil {
		return err
	}
	staying := w.Cluster
	if staying.Members = listLiveVoters(staying); len(staying.Members) < 2 {
		return nil
	}
	name := "source"
	for _, m := range staying.Members {
		name += " " + m.ID
	}
	return checkOnce(l, name, func() error {
		acc, err := newAccess(l, a.Reach)
		if err != nil {
			return err
		}
		h, err := acc.compareHashes(ctx, staying)
		if err != nil {
			return nil // the proof at the end of a playbook compares again
		}
		return h.judgeSource(staying).Err()
	})
}

// judgeSource is Q21 by the hashes of the voters in c: the leader has the data that most of them have.
func (h *hashes) judgeSource(c world.Cluster) world.Verdict {
	answered := hashes{By: h.By}
	if len(h.By) < 2 || answered.allEqual() || !h.isComparable() {
		return world.Verdict{}
	}
	odd := answered.outliers()
	q := world.Check{
		ID: "Q21",
		Text: fmt.Sprintf("%s have different data (HashKV at revision %d), and the new member could get the wrong data",
			strings.Join(memberLabels(c, h.listAnswered()), " and "), h.Revision),
		Help: "stop the clients that write, and find out which member has the right data. Save that one " +
			"(" + advice.Run("snapshot-v3", "node=HOST") + "), and restore its snapshot (restore-v3)",
	}
	if odd == nil {
		return world.Verdict{Checks: []world.Check{q}}
	}
	right := slices.DeleteFunc(h.listAnswered(), func(id string) bool { return slices.Contains(odd, id) })
	if len(right) == 0 || slices.Contains(right, c.Leader) {
		return world.Verdict{}
	}
	q.Text = fmt.Sprintf("the data of %s differs from that of the others (HashKV at revision %d), and the new member could get it",
		strings.Join(memberLabels(c, odd), " and "), h.Revision)
	q.Help = "first let one of the others lead: " + c.AdviseLeader(*c.Member(right[0]))
	return world.Verdict{Checks: []world.Check{q}}
}

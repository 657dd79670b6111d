package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/heavy"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

func compactType(settle time.Duration) *engine.Type {
	return engine.Define(engine.Spec[CompactArgs, history, CompactResults]{
		Name: "etcd_compact",
		Doc: "Removes old revisions of all keys. The current value of each key stays. The space becomes usable inside the database; " +
			"only a defragmentation makes its file smaller.",
		Effect:       engine.Destroy,
		KeepsMembers: true,
		Where:        engine.Controller,
		Usual:        engine.Usual{Seconds: 0.1, PerGiB: 5},
		Retryable:    true,
		Adapts:       true,
		Timeout:      compactTimeout,
		Check: func(a CompactArgs) error {
			if a.Keep != nil && *a.Keep < 0 {
				return &engine.ArgError{Arg: "keep", Text: "The number of revisions to keep cannot be negative."}
			}
			return a.CheckAPI()
		},
		Observe: connect.Observe(etcdclient.For, readHistory),
		Plan:    plans.Saying("remove old history", planCompact),
		Apply:   connect.Apply(etcdclient.For, applyCompact),
		Longer:  etcdunit.Longer,
		Settle: connect.Settle(etcdclient.For, func(ctx context.Context, acc *etcdclient.Cluster, a CompactArgs, s history) (engine.Settlement, CompactResults, error) {
			revision := s.target(a)
			done, err := acc.Watch(ctx, settle, func(ctx context.Context) (bool, error) {
				done, err := isCompacted(ctx, acc, revision)
				if errors.Is(err, rpctypes.ErrPermissionDenied) {
					return false, nil // to compact once more does no harm
				}
				return done, err
			})
			return plans.Settlement(done, false), CompactResults{Changed: true, Revision: revision, Previous: s.Compacted}, err
		}),
		Verify: func(ctx context.Context, l engine.Look, a CompactArgs, r CompactResults) error {
			if !a.physical() || r.Revision <= 1 {
				return nil
			}
			acc, err := etcdclient.New(l, a.Reach)
			if err != nil {
				return err
			}
			done, err := isCompacted(ctx, acc, r.Revision)
			if err != nil && !errors.Is(err, rpctypes.ErrPermissionDenied) {
				return err
			}
			if err == nil && !done {
				return fmt.Errorf("revision %d can still be read", r.Revision-1)
			}
			return awaitCompactions(ctx, acc, r.Revision)
		},
		Advance: func(_, _ string, _ CompactArgs, r CompactResults, w *world.World) {
			w.Cluster.Compacted = w.Cluster.Compacted || r.Changed
		},
	})
}

// compactTimeout is the default timeout of a compaction. etcd removes 1000 revisions and
// pauses for 10 to 100 ms, so that ten million of them can take a quarter of an hour.
const compactTimeout = 30 * time.Minute

// CompactArgs is the arguments of etcd_compact.
type CompactArgs struct {
	Keep     *int64 `play:"keep" default:"0" doc:"How many revisions before the current one can still be read and watched afterwards."`
	Physical *bool  `play:"physical" default:"true" doc:"Wait until every member that serves has removed the old revisions, so that a defragmentation returns their space."`
	etcdclient.Reach
}

func (a CompactArgs) physical() bool { return a.Physical == nil || *a.Physical }

// CompactResults is the results of etcd_compact.
type CompactResults struct {
	Changed  bool  `play:"changed" doc:"Whether anything was compacted."`
	Revision int64 `play:"revision" doc:"Revisions before this one can no longer be read."`
	Previous int64 `play:"previous" doc:"The compacted revision before this task; 0 if nothing had ever been compacted."`
}

// history is the revisions that a cluster has.
type history struct {
	Revision  int64 // the present one
	Compacted int64 // revisions before this one are gone; 0 if none are
}

// target is the revision to compact to: never a later one than was the present one at the
// observation.
func (s history) target(a CompactArgs) int64 { return max(s.Revision-plans.ValueOr(a.Keep, 0), 0) }

// isDone reports whether there is nothing to compact.
func (s history) isDone(a CompactArgs) bool { return s.target(a) <= max(s.Compacted, 1) }

func (s history) unchanged() CompactResults {
	return CompactResults{Revision: s.Compacted, Previous: s.Compacted}
}

func planCompact(p engine.Planning, a CompactArgs, s history) (engine.Planned, CompactResults) {
	if !p.Observed {
		return engine.Planned{Needed: true, Summary: "removes old revisions of all keys", Unknown: []string{"changed", "revision", "previous"}}, CompactResults{}
	}
	to := s.target(a)
	if s.isDone(a) {
		return engine.Planned{Summary: fmt.Sprintf("revisions before %d are already removed", s.Compacted)}, s.unchanged()
	}
	return engine.Planned{
		Needed:  true,
		Summary: fmt.Sprintf("removes %d revisions: those before revision %d can no longer be read or watched", to-max(s.Compacted, 1), to),
		Action:  engine.Action{Do: "remove the history before revision", Whom: fmt.Sprint(to)},
	}, CompactResults{Changed: true, Revision: to, Previous: s.Compacted}
}

func applyCompact(ctx context.Context, h engine.Hands, acc *etcdclient.Cluster, a CompactArgs, s history) (CompactResults, error) {
	if s.isDone(a) {
		return s.unchanged(), nil
	}
	r := CompactResults{Changed: true, Revision: s.target(a), Previous: s.Compacted}
	send := func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Compact(ctx, r.Revision)
		if errors.Is(err, rpctypes.ErrCompacted) {
			return nil // by somebody else, or by an earlier request whose answer was lost
		}
		return err
	}
	if err := acc.SendRepeatable(ctx, "the compaction", send); err != nil {
		return r, err
	}
	if a.physical() {
		refreshSizes(ctx, acc, r.Revision)
	}
	return r, nil
}

// refreshSizes makes the members report how much space a compaction has freed. etcd counts
// that only at a write after it. If a write could fill a database, it is left to the clients.
// Errors are ignored: the compaction is done, and Verify reports a member that has not finished.
func refreshSizes(ctx context.Context, a *etcdclient.Cluster, revision int64) {
	if awaitCompactions(ctx, a, revision) != nil {
		return
	}
	if c := a.Survey(ctx); len(c.Alarms) > 0 || checkRoom(ctx, a, c) != nil {
		return
	}
	// Pages count as free only once a later transaction has begun, and the first write may share the compaction's last.
	if proveWrites(ctx, a) == nil && engine.Sleep(ctx, commitPause) {
		_ = proveWrites(ctx, a) // see above
	}
}

// commitPause is longer than etcd collects writes for one transaction of its database.
const commitPause = 200 * time.Millisecond

// readAgreed sends a read to a member that has just given the list of a quorum.
func readAgreed(ctx context.Context, a *etcdclient.Cluster, ask func(*etcdclient.Client) error) error {
	l, err := a.ReadAgreedList(ctx)
	if err != nil {
		return err
	}
	return a.ReadFrom(ctx, l.Endpoint, ask)
}

// readHistory reads the present revision that a quorum agrees on, and the one that was
// compacted to.
func readHistory(ctx context.Context, a *etcdclient.Cluster, _ CompactArgs) (h history, err error) {
	err = readAgreed(ctx, a, func(c *etcdclient.Client) error {
		if h.Revision, err = readRevision(c); err != nil {
			return err
		}
		h.Compacted, err = findCompacted(c, h.Revision)
		return err
	})
	return h, err
}

// isCompacted reports whether revisions before this one can no longer be read. It is above 1.
func isCompacted(ctx context.Context, a *etcdclient.Cluster, revision int64) (bool, error) {
	err := readAgreed(ctx, a, func(c *etcdclient.Client) error {
		_, err := c.Get(c.RequestCtx, "health", clientv3.WithKeysOnly(), clientv3.WithRev(revision-1))
		return err
	})
	if errors.Is(err, rpctypes.ErrCompacted) {
		return true, nil
	}
	return false, err
}

// readRevision reads the present revision. A user without permission for the key gets it
// from the status of the member, which has caught up by this read.
func readRevision(c *etcdclient.Client) (int64, error) {
	r, err := c.Get(c.RequestCtx, "health", clientv3.WithKeysOnly())
	if err == nil {
		return r.Header.Revision, nil
	}
	if !errors.Is(err, rpctypes.ErrPermissionDenied) {
		return 0, err
	}
	s, err := c.Maintain().Status(c.RequestCtx, c.Endpoint)
	if err != nil {
		return 0, err
	}
	return s.Header.Revision, nil
}

// findCompacted finds the revision that was compacted to, which etcd tells nobody: reads of
// earlier ones fail. It is 0 if every revision can be read, and for a user without
// permission for the key.
func findCompacted(c *etcdclient.Client, present int64) (int64, error) {
	gone, there := int64(0), present
	for there-gone > 1 {
		at := gone + (there-gone)/2
		if gone == 0 {
			at = 1 // most often, either nothing was compacted or a lot
		}
		_, err := c.Get(c.RequestCtx, "health", clientv3.WithKeysOnly(), clientv3.WithSerializable(), clientv3.WithRev(at))
		switch {
		case errors.Is(err, rpctypes.ErrCompacted):
			gone = at
		case errors.Is(err, rpctypes.ErrPermissionDenied):
			return 0, nil
		case err != nil:
			return 0, err
		case at == 1:
			return 0, nil
		default:
			there = at
		}
	}
	if gone == 0 {
		return 0, nil
	}
	return there, nil
}

// awaitCompactions waits until every voter that serves has removed the revisions before
// this one from its database. To compact to a revision again changes nothing, but etcd
// answers only when the member that was asked has finished.
func awaitCompactions(ctx context.Context, a *etcdclient.Cluster, revision int64) error {
	c := a.Survey(ctx)
	if !c.Known {
		return etcdclient.UnheardError(c)
	}
	progress.Allow(a.Look, 2*heavy.LargestInUse(c.Members)) // each member reads its revisions, and rewrites the pages
	errs := lists.MapParallel(otherVoters(c, ""), func(m world.Member) error {
		return engine.Poll(ctx, connect.MaxPollInterval, func(ctx context.Context) (bool, error) {
			err := awaitCompaction(ctx, a, m, revision)
			if err != nil {
				err = fmt.Errorf("%s has not removed the old revisions yet: %w", m.Label(), err)
			}
			return err == nil, err
		})
	})
	return errors.Join(errs...)
}

func awaitCompaction(ctx context.Context, a *etcdclient.Cluster, m world.Member, revision int64) error {
	endpoint := a.FindEndpoint(ctx, m)
	if endpoint == "" {
		return errors.New("it does not answer")
	}
	err := a.ReadFrom(ctx, endpoint, func(c *etcdclient.Client) error {
		_, err := c.Compact(c.RequestCtx, revision, clientv3.WithCompactPhysical())
		return err
	})
	if errors.Is(err, rpctypes.ErrCompacted) {
		return nil
	}
	return err
}

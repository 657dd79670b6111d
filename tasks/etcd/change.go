package etcd

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
)

// maxPollInterval is the longest pause between two reads while a task waits.
const maxPollInterval = 500 * time.Millisecond

// changeTimeout is the default timeout of a task that changes the membership. It covers
// one wait for etcd's health interval of 5 s, and an election.
const changeTimeout = 2 * time.Minute

// observeList reads the member list before a change.
func observeList(ctx context.Context, l engine.Look, r Reach) (listing, error) {
	a, err := newAccess(l, r)
	if err != nil {
		return listing{}, err
	}
	return a.readList(ctx)
}

// pollCluster is engine.Poll for a look at the cluster.
func pollCluster(ctx context.Context, l engine.Look, r Reach, look func(context.Context, *access) (bool, error)) error {
	a, err := newAccess(l, r)
	if err != nil {
		return err
	}
	return engine.Poll(ctx, maxPollInterval, func(ctx context.Context) (bool, error) { return look(ctx, a) })
}

// sendChange sends a membership change once: to a.leader if that is set, else to the
// endpoint or, if that is "", to one that gives a list on which a quorum agrees.
func (a *access) sendChange(ctx context.Context, endpoint string, send func(ctx context.Context, c *clientv3.Client) error) error {
	if endpoint == "" {
		l, err := a.readAgreedList(ctx)
		if err != nil {
			return &dialError{err} // nothing was sent
		}
		endpoint = l.Endpoint
	}
	if a.leader != nil && a.leader.Endpoint != endpoint {
		endpoint = cmp.Or(a.findEndpoint(ctx, *a.leader), endpoint)
	}
	c, err := a.openClient(ctx, endpoint)
	if err != nil {
		return &dialError{err}
	}
	defer c.close()
	ctx, cancel := a.elections.Within(c.requestCtx, changeRequestTimeout, a.look, a.endpoints)
	defer cancel()
	return a.explainPermission(c.explainError(send(ctx, c.Client)))
}

// sendUntilTaken sends a change until etcd accepts it, as long as etcd's refusals are
// temporary. The first try goes to the member that gave the list before; for each other
// one it looks for an endpoint. For other errors it calls decide, which returns true if
// the change is done, an error of stopPolling to give up, or another error to try again.
// The returned error is definite unless an answer was lost.
func (a *access) sendUntilTaken(ctx context.Context, before listing, send func(ctx context.Context, c *clientv3.Client) error, decide func(ctx context.Context, o outcome, err error) (bool, error)) error {
	unknown, endpoint := false, ""
	if before.Linear {
		endpoint = before.Endpoint
	}
	err := engine.Poll(ctx, maxPollInterval, func(ctx context.Context) (bool, error) {
		err := a.sendChange(ctx, endpoint, send)
		endpoint = ""
		if err == nil {
			return true, nil
		}
		o := classifyError(err)
		switch o {
		case outcomeUnhealthy:
			a.look.Say("etcd refuses changes until its members have been connected for 5 s; trying again")
			return false, fmt.Errorf("etcd still refuses the change, because its members have not been connected for 5 s (%s)", rpctypes.ErrorDesc(err))
		case outcomeNotSent:
			a.look.Say("the change could not be sent (%s); trying again", rpctypes.ErrorDesc(err))
			return false, fmt.Errorf("the change could not be sent: %w", err)
		case outcomeUnknown:
			unknown = true
		}
		done, err := decide(ctx, o, err)
		if done {
			unknown = false
		}
		return done, err
	})
	if err != nil && !unknown {
		return engine.Definite(err)
	}
	return err
}

// stopPolling is an error that ends engine.Poll.
func stopPolling(format string, args ...any) error {
	return engine.Tag(fmt.Errorf(format, args...), engine.ErrStop)
}

// watchList reads the list that a quorum agrees on until arrived returns true for it, or
// until a change that was sent can no longer take effect, which is settle later. It
// returns the last result of arrived and the last list. If it gets no such list, it goes
// on until ctx ends, because without one nothing is known.
func (a *access) watchList(ctx context.Context, settle time.Duration, arrived func(listing) bool) (done bool, last listing, err error) {
	done, err = a.watch(ctx, settle, func(ctx context.Context) (bool, error) {
		l, err := a.readAgreedList(ctx)
		if err != nil {
			return false, err
		}
		last = l
		return arrived(l), nil
	})
	return done, last, err
}

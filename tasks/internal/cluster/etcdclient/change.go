package etcdclient

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
)

// ChangeTimeout is the default timeout of a task that changes the membership. It covers
// one wait for etcd's health interval of 5 s, and an election.
const ChangeTimeout = 2 * time.Minute

// SendChange sends a membership change once: to a.leader if that is set, else to the
// endpoint or, if that is "", to one that gives a list on which a quorum agrees.
func (a *Cluster) SendChange(ctx context.Context, endpoint string, send func(ctx context.Context, c *clientv3.Client) error) error {
	if endpoint == "" {
		l, err := a.ReadAgreedList(ctx)
		if err != nil {
			return &DialError{err} // nothing was sent
		}
		endpoint = l.Endpoint
	}
	if a.Leader != nil && a.Leader.Endpoint != endpoint {
		endpoint = cmp.Or(a.FindEndpoint(ctx, *a.Leader), endpoint)
	}
	c, err := a.OpenClient(ctx, endpoint)
	if err != nil {
		return &DialError{err}
	}
	defer c.Release()
	ctx, cancel := a.Elections.Within(c.RequestCtx, ChangeRequestTimeout, a.Look, a.Endpoints)
	defer cancel()
	return a.ExplainPermission(c.ExplainError(send(ctx, c.Client)))
}

// SendUntilTaken sends a change until etcd accepts it, as long as etcd's refusals are
// temporary. The first try goes to the member that gave the list before; for each other
// one it looks for an endpoint. For other errors it calls decide, which returns true if
// the change is done, an error of StopPolling to give up, or another error to try again.
// The returned error is definite unless an answer was lost.
func (a *Cluster) SendUntilTaken(ctx context.Context, before Listing, send func(ctx context.Context, c *clientv3.Client) error, decide func(ctx context.Context, o Outcome, err error) (bool, error)) error {
	if err := a.Binding.Check(before.Endpoint, before.ClusterID); err != nil {
		return engine.Definite(err)
	}
	unknown, endpoint := false, ""
	if before.Linear {
		endpoint = before.Endpoint
	}
	err := engine.Poll(ctx, connect.MaxPollInterval, func(ctx context.Context) (bool, error) {
		err := a.SendChange(ctx, endpoint, send)
		endpoint = ""
		if err == nil {
			return true, nil
		}
		o := ClassifyError(err)
		switch o {
		case outcomeUnhealthy:
			a.Look.Say("etcd refuses changes until its members have been connected for 5 s; trying again")
			return false, fmt.Errorf("etcd still refuses the change, because its members have not been connected for 5 s (%s)", rpctypes.ErrorDesc(err))
		case OutcomeNotSent:
			a.Look.Say("the change could not be sent (%s); trying again", rpctypes.ErrorDesc(err))
			return false, fmt.Errorf("the change could not be sent: %w", err)
		case OutcomeUnknown:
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

// StopPolling is an error that ends engine.Poll.
func StopPolling(format string, args ...any) error {
	return engine.Tag(fmt.Errorf(format, args...), engine.ErrStop)
}

// WatchList reads the list that a quorum agrees on until arrived returns true for it, or
// until a change that was sent can no longer take effect, which is settle later. It
// returns the last result of arrived and the last list. If it gets no such list, it goes
// on until ctx ends, because without one nothing is known.
func (a *Cluster) WatchList(ctx context.Context, settle time.Duration, arrived func(Listing) bool) (done bool, last Listing, err error) {
	done, err = a.Watch(ctx, settle, func(ctx context.Context) (bool, error) {
		l, err := a.ReadAgreedList(ctx)
		if err != nil {
			return false, err
		}
		last = l
		return arrived(l), nil
	})
	return done, last, err
}

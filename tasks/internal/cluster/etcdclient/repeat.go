package etcdclient

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
)

// SendRepeatable sends a request that may take effect twice without harm, until etcd
// accepts or refuses it. what names the request in messages. The returned error is definite
// unless an answer was lost.
func (a *Cluster) SendRepeatable(ctx context.Context, what string, send func(ctx context.Context, c *clientv3.Client) error) error {
	lost := false
	err := engine.Poll(ctx, connect.MaxPollInterval, func(ctx context.Context) (bool, error) {
		err := a.SendChange(ctx, "", send)
		switch o := ClassifyError(err); {
		case err == nil:
			return true, nil
		case o == OutcomeRefused || IsRefusal(err):
			return false, StopPolling("etcd refuses %s: %w", what, err)
		case o == OutcomeUnknown:
			lost = true
		}
		a.Look.Say("etcd did not accept %s (%s); trying again", what, rpctypes.ErrorDesc(err))
		return false, fmt.Errorf("etcd did not accept %s: %w", what, err)
	})
	if err != nil && !lost {
		return engine.Definite(err)
	}
	return err
}

// IsRefusal reports whether err is a server's answer that another try will not change.
func IsRefusal(err error) bool {
	var answer rpctypes.EtcdError
	temporary := []codes.Code{codes.Unavailable, codes.DeadlineExceeded, codes.Canceled, codes.ResourceExhausted, codes.Unknown}
	return errors.Is(err, rpctypes.ErrNoSpace) || (errors.As(err, &answer) && !slices.Contains(temporary, answer.Code()))
}

// Watch observes until arrived returns true, or until a change that was sent can no longer take
// effect, which is settle later. It returns the last result of arrived. As long as arrived
// fails it goes on until ctx ends, because then nothing is known.
func (a *Cluster) Watch(ctx context.Context, settle time.Duration, arrived func(ctx context.Context) (bool, error)) (done bool, err error) {
	begun := time.Now()
	deadline := begun.Add(settle)
	err = engine.Poll(ctx, connect.MaxPollInterval, func(ctx context.Context) (bool, error) {
		late := time.Now().After(deadline.Add(a.Elections.Longer()))
		if done, err = arrived(ctx); err != nil {
			return false, err
		}
		if !done && time.Since(begun) > etcdunit.Overdue {
			a.Elections.Learn(ctx, a.Look, a.Endpoints)
		}
		if !done && !late {
			a.Look.Say("the answer was lost; waiting in case the change still takes effect")
		}
		return done || late, nil
	})
	return done, err
}

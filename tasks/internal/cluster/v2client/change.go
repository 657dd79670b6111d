package v2client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/step/connect"
)

// minUptime is how long members have to run before etcd accepts changes: its health
// interval of 5 s, the time to connect, and one second because answers have their time in
// full seconds.
const minUptime = 7 * time.Second

// changeRequest is the HTTP request of a membership change.
type changeRequest struct {
	method, path string
	body         any                                                     // nil, or sent as JSON
	overV3       func(context.Context, etcdserverpb.ClusterClient) error // the same change
}

// urlsBody is the body of an addition and of an update.
type urlsBody struct {
	PeerURLs []string `json:"peerURLs"`
}

// SendUntilTaken sends a change until the member list contains it, which arrived reports,
// or etcd refuses it permanently. The error is definite unless an answer was lost and the
// list could not be read afterwards.
func (a *Cluster) SendUntilTaken(ctx context.Context, before Listing, r changeRequest, settle time.Duration, arrived func(Listing) bool) (Listing, error) {
	if err := a.awaitConnectedPeers(ctx, before); err != nil {
		return Listing{}, engine.Definite(err)
	}
	if err := a.binding.Check(before.Endpoint, before.ClusterID); err != nil {
		return Listing{}, engine.Definite(err)
	}
	for {
		sent := time.Now()
		err := a.sendChange(ctx, before, r)
		var refused *refusalError
		switch {
		case errors.As(err, new(*unsentError)):
			a.Look.Say("the change could not be sent (%s); trying again", describeConnectError(err))
			if !engine.Sleep(ctx, connect.MaxPollInterval) {
				return Listing{}, engine.Definite(fmt.Errorf("the change could not be sent: %w", err))
			}
			continue
		case errors.As(err, &refused) && refused.status < http.StatusInternalServerError:
			// An earlier try may have succeeded, and this one is refused for it.
			if l, listErr := a.readAgreedList(ctx, before); listErr == nil && arrived(l) {
				return l, nil
			}
			return Listing{}, engine.Definite(err)
		case err != nil:
			a.Look.Say("etcd does not report whether the change succeeded (%s); checking the member list", describeConnectError(err))
		}
		done, last, watchErr := a.WatchList(ctx, before, settle-time.Since(sent), arrived)
		switch {
		case watchErr != nil:
			return Listing{}, errors.Join(err, watchErr) // Settle will observe again
		case done:
			return last, nil
		case err == nil:
			return Listing{}, errors.New("etcd reported success, but the member list does not contain the change")
		case ctx.Err() != nil:
			return Listing{}, engine.Definite(fmt.Errorf("etcd does not accept the change: %w", err))
		}
	}
}

// sendChange sends the change once, to the member that gave the list before.
func (a *Cluster) sendChange(ctx context.Context, before Listing, r changeRequest) error {
	ctx, cancel := a.elections.Within(ctx, changeRequestTimeout, a.Look, a.endpoints)
	defer cancel()
	if session := a.openV3(ctx); session != nil {
		return sendOverV3(ctx, session, before.Endpoint, r)
	}
	_, err := a.request(ctx, r.method, before.Endpoint, r.path, r.body, nil)
	return err
}

// awaitConnectedPeers waits until every member has run for minUptime. Before that, etcd
// refuses changes, and such a refusal looks like a lost answer. A member that does not
// report its uptime does not count.
func (a *Cluster) awaitConnectedPeers(ctx context.Context, before Listing) error {
	if len(before.Members) < 2 {
		return nil
	}
	for {
		_, states := a.Survey(ctx)
		youngest := minUptime
		for _, m := range before.Members {
			if s, ok := states[m.ID]; ok && s.Uptime > 0 {
				youngest = min(youngest, s.Uptime)
			}
		}
		if youngest >= minUptime {
			return nil
		}
		a.Look.Say("etcd accepts changes only after its members have been connected for 5 s; waiting")
		if !engine.Sleep(ctx, minUptime-youngest) {
			return ctx.Err()
		}
	}
}

// WatchList reads the agreed list until arrived returns true for it, or until a change
// that was sent can no longer take effect, which is settle later. It returns the last
// result of arrived and the last list. If it gets no such list, it goes on until ctx ends,
// because without one nothing is known.
func (a *Cluster) WatchList(ctx context.Context, before Listing, settle time.Duration, arrived func(Listing) bool) (bool, Listing, error) {
	begun := time.Now()
	deadline := begun.Add(settle)
	done, last := false, Listing{}
	err := engine.Poll(ctx, connect.MaxPollInterval, func(ctx context.Context) (bool, error) {
		late := time.Now().After(deadline.Add(a.elections.Longer()))
		l, err := a.readAgreedList(ctx, before)
		if err != nil {
			return false, err
		}
		last, done = l, arrived(l)
		if !done && time.Since(begun) > etcdunit.Overdue {
			a.elections.Learn(ctx, a.Look, a.endpoints)
		}
		return done || late, nil
	})
	return done, last, err
}

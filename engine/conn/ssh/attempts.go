package ssh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// sshd limits attempts in two ways. From OpenSSH 9.8 on, each refused login earns the client's address a penalty
// of 5 s, and with 15 s it is shut out (PerSourcePenalties). And from ten connections on that have not logged in
// yet, it drops some (MaxStartups).

const (
	// refusalLasts is how long a refused login is not tried again. Penalties then expire faster than they are earned.
	refusalLasts = 10 * time.Second
	// firstLogin is how long the other hosts behind a jump host wait for the result of the first login there.
	firstLogin = 3 * time.Second
	// mostDrops is how often a connection that a jump host has dropped is made again.
	mostDrops = 6
)

// errDropped says that sshd has closed the connection before it has named its version.
var errDropped = errors.New("sshd does that under load (MaxStartups), and for a while after refused logins (PerSourcePenalties)")

// jumpError is a failure at a jump host.
type jumpError struct{ error }

func (e jumpError) Unwrap() error { return e.error }

// refusal is the last refused login at one place.
type refusal struct {
	mu  sync.Mutex
	err error
	at  time.Time
}

func (r *refusal) note(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.err, r.at = err, time.Now()
}

func (r *refusal) recall() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.at) > refusalLasts {
		return nil
	}
	return r.err
}

// route is what the hosts behind the same jump hosts share.
type route struct {
	refusal
	begun atomic.Bool
	tried chan struct{} // closed when the first attempt has ended
}

// attempts decides when a transport connects.
type attempts struct {
	refusal
	route *route
}

func newAttempts(s *Shared, hops []hop) *attempts {
	a := &attempts{route: &route{tried: make(chan struct{})}}
	if len(hops) > 1 {
		shared, _ := s.routes.LoadOrStore(fmt.Sprint(hops[:len(hops)-1]), a.route)
		a.route = shared.(*route)
	}
	return a
}

// make calls connect, unless the login has just been refused.
func (a *attempts) make(ctx context.Context, connect func() error) error {
	if !a.route.begun.Swap(true) {
		defer close(a.route.tried)
	} else if err := pause(ctx, firstLogin, a.route.tried); err != nil {
		return err
	}
	for drops := 0; ; drops++ {
		if err := cmp.Or(a.route.recall(), a.recall()); err != nil {
			return err
		}
		err := connect()
		switch atJump := errors.As(err, new(jumpError)); {
		case atJump && errors.Is(err, errDropped) && drops < mostDrops:
			if err = pause(ctx, (50*time.Millisecond+rand.N(100*time.Millisecond))<<drops, nil); err == nil {
				continue
			}
		case !errors.Is(err, conn.ErrRefused):
		case atJump:
			a.route.note(err)
		default:
			a.note(err)
		}
		return err
	}
}

// pause waits for a time, or until end is closed.
func pause(ctx context.Context, d time.Duration, end <-chan struct{}) error {
	select {
	case <-time.After(d):
	case <-end:
	case <-ctx.Done():
	}
	return ctx.Err()
}

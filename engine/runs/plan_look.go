package runs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
)

// planPatience is how long a plan waits for the connection to a host. Observing may then
// take as long as the task itself.
const planPatience = 30 * time.Second

// limitConnecting returns env with connections to hosts limited to planPatience.
func limitConnecting(env Env) Env {
	connect := env.Host
	if connect == nil {
		return env
	}
	env.Host = func(ctx context.Context, spec engine.HostSpec) (conn.Host, error) {
		ctx, cancel := context.WithTimeout(ctx, planPatience)
		defer cancel()
		return connect(ctx, spec)
	}
	return env
}

// look reads the state for one entry of a plan.
type look func(context.Context) (engine.State, error)

// prepareLook returns the look for the entry. The look may run beside others.
func (w *planWalk) prepareLook(t *engine.Task, e *Entry, s *engine.Scope) (look, engine.Diagnostics) {
	limit, ds := durationOf(t.Timeout, s, t.Type.Timeout)
	var spec engine.HostSpec
	if e.Host != "" && !ds.HasErrors() {
		var more engine.Diagnostics
		spec, more = hostSpec(w.program, t, e.Host, s)
		ds = append(ds, more...)
	}
	return func(ctx context.Context) (engine.State, error) {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		var reader conn.Reader
		var err error
		if e.Host != "" {
			reader, err = w.host(ctx, spec)
		} else {
			err = w.unreachableSince("")
		}
		if err != nil {
			return engine.State{}, err
		}
		if e.Host != "" {
			host := newLookAt(w.env, reader, e.Address, true)
			defer host.end()
			reader = host
		}
		l := newLook(w.program, w.env, reader)
		l.Quiet = w.quiet
		l.Cluster.Endpoints = slices.Concat(l.Cluster.Endpoints, w.joinedEndpoints(w.program))
		l.At = func(ctx context.Context, name string) (conn.Reader, error) {
			spec, ok := findHost(w.program, name)
			if !ok {
				return nil, fmt.Errorf("the inventory has no host %q", name)
			}
			return w.host(ctx, spec)
		}
		state, err := w.observeWithin(ctx, t, e, limit, l)
		if e.Host == "" && errors.Is(err, conn.ErrUnreachable) {
			w.rememberUnreachable("", err)
		}
		return state, err
	}, ds
}

// observeWithin calls the type's Observe within the time of the task, and reports its
// progress to Env.Looking.
func (w *planWalk) observeWithin(ctx context.Context, t *engine.Task, e *Entry, limit time.Duration, l engine.Look) (engine.State, error) {
	shown := *e // the receiver may keep it
	tell := func(kind EventKind, message string, done, total int64) {
		if w.env.Looking != nil {
			w.env.Looking(Event{
				Time: w.env.now(), Kind: kind, RunID: w.env.Identity.ID, Address: e.Address, Type: t.Type.Name, Effect: e.Effect,
				Host: e.Host, Entry: &shown, Message: message, Done: done, Total: total,
			})
		}
	}
	l.Say = func(format string, args ...any) { tell(TaskProgress, oneLine(fmt.Sprintf(format, args...)), 0, 0) }
	l.Progress = func(done, total int64) { tell(TaskProgress, "", done, total) }
	tell(TaskStart, "", 0, 0)
	defer tell(TaskEnd, "", 0, 0)
	args, _ := e.Args.UnmarkDeep()
	state, err := t.Type.Observe(ctx, l, args)
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = fmt.Errorf("timed out after %s: %w", limit, err)
	}
	return state, err
}

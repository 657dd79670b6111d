package planner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/observe"
)

// ConnectTimeout is how long a plan waits for the connection to a host. Observing may then
// take as long as the task itself.
const ConnectTimeout = 30 * time.Second

// limitConnecting returns env with connections to hosts limited to ConnectTimeout.
func limitConnecting(env Env) Env {
	connect := env.Host
	if connect == nil {
		return env
	}
	env.Host = func(ctx context.Context, spec engine.HostSpec) (conn.Reader, error) {
		ctx, cancel := context.WithTimeout(ctx, ConnectTimeout)
		defer cancel()
		return connect(ctx, spec)
	}
	return env
}

// observation reads the state for one entry of a plan.
type observation func(context.Context) (engine.State, error)

// prepareObservation returns the observation for the entry. The observation may run beside others.
func (w *planWalk) prepareObservation(t *engine.Task, e *Entry, s *engine.Scope) (observation, engine.Diagnostics) {
	limit, ds := evaluate.Duration(t.Timeout, s, t.Type.Timeout)
	var spec engine.HostSpec
	if e.Host != "" && !ds.HasErrors() {
		var more engine.Diagnostics
		spec, more = evaluate.HostSpec(w.program, t, e.Host, s)
		ds = append(ds, more...)
	}
	return func(ctx context.Context) (engine.State, error) {
		clock := evaluate.StartClock(limit)
		ctx, cancel := clock.Bind(ctx)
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
			host := observe.Begin(w.env.Kept, reader, e.Address, observe.ForPlan)
			defer host.End()
			reader = host
		}
		l := w.newLook(reader)
		l.Quiet = w.quiet
		l.Cluster.Endpoints = slices.Concat(l.Cluster.Endpoints, w.past.JoinedEndpoints(w.program))
		l.At = func(ctx context.Context, name string) (conn.Reader, error) {
			spec, ok := evaluate.FindHost(w.program, name)
			if !ok {
				return nil, fmt.Errorf("the inventory has no host %q", name)
			}
			return w.host(ctx, spec)
		}
		defer observe.BeginOnHosts(&l, t.Type.Name, observe.ForPlan)()
		state, err := w.observeWithin(ctx, t, e, clock, l)
		if e.Host == "" && errors.Is(err, conn.ErrUnreachable) {
			w.rememberUnreachable("", err)
		}
		return state, err
	}, ds
}

// observeWithin calls the type's Observe within the time of the task, and reports its
// progress.
func (w *planWalk) observeWithin(ctx context.Context, t *engine.Task, e *Entry, clock *evaluate.Clock, l engine.Look) (engine.State, error) {
	if evaluate.HasDefaultTimeout(t) {
		l.Extend = clock.RestartAfter
	}
	defer w.env.Report(*e, &l)()
	args, _ := e.Args.UnmarkDeep()
	state, err := t.Type.Observe(ctx, l, args)
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = fmt.Errorf("timed out after %s: %w", clock.Total(), err)
	}
	return state, err
}

// reportIfSlow shows what a Precheck, a Loses or a Prepare reports. Most report nothing, and then no read is reported.
func (m *planner) reportIfSlow(e Entry, l *engine.Look) (end func()) {
	reported := *l
	var once sync.Once
	endReport := func() {}
	begin := func() { endReport = m.env.Report(e, &reported) }
	l.Say = func(format string, args ...any) {
		once.Do(begin)
		reported.Say(format, args...)
	}
	l.Progress = func(done, total int64) {
		once.Do(begin)
		reported.Progress(done, total)
	}
	return func() {
		once.Do(func() {}) // a goroutine that reports after the end begins nothing
		endReport()
	}
}

// observeTogether reads the states for the rounds of a loop over hosts, as many at once as the run
// will. The rounds are then planned one after the other. It leaves out what cannot be read now;
// planRound finds the reason.
//
// A change is observed here only if all its rounds run at once. Otherwise a round has to see the changes of those before it.
func (w *planWalk) observeTogether(ctx context.Context, t *engine.Task, rs []evaluate.Round, s *engine.Scope, place engine.Place) {
	width := parallelRounds(t, s)
	isParallel := width > 1 && len(rs) > 1
	seesOtherRounds := t.Type.Effect != engine.Read && width < len(rs)
	if !isParallel || seesOtherRounds || t.Type.Role != engine.Plain || w.resumed != nil {
		return
	}
	slots := make(chan struct{}, width)
	var all sync.WaitGroup
	number := w.number
	for _, r := range rs {
		e := w.newEntry(t, r.Address, place)
		read, certain := w.prepareCertain(t, e, r.Scope)
		if !certain {
			continue
		}
		if e.Effect != engine.Read {
			all.Go(func() { w.readNeighbours(ctx, t, e.Host) })
		}
		var state engine.State
		var err error
		all.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			defer evaluate.OnPanic(t, r.Address, func(d engine.Diagnostic) { err = engine.Diagnostics{d} })
			state, err = read(ctx)
		})
		w.observed[r.Address] = func(context.Context) (engine.State, error) { return state, err }
	}
	w.number = number // planRound makes the entries anew
	all.Wait()
}

// prepareCertain returns the observation for a round, if all that it needs is known and in order.
func (w *planWalk) prepareCertain(t *engine.Task, e *Entry, s *engine.Scope) (observation, bool) {
	host, s, known, ds := evaluate.TargetHost(t, s)
	if !known || ds.HasErrors() {
		return nil, false
	}
	if t.When != nil {
		v, ds := t.When.Eval(s)
		if holds, known := evaluate.Bool(v); ds.HasErrors() || !known || !holds {
			return nil, false
		}
	}
	args, ds := evaluate.BindArguments(t, s)
	if ds.HasErrors() || !args.IsWhollyKnown() || t.Type.Check(args) != nil || w.env.Containment.WhyLeftOut(w.program, t.Type, host, args) != "" {
		return nil, false
	}
	if _, ds := evaluate.Conditions(t, t.Pre, "", e.Address, s); ds.HasErrors() {
		return nil, false
	}
	e.Host, e.Args, e.Effect = host, args, t.Type.EffectOf(args)
	if w.isImagined(t, e) || evaluate.IsHook(e.Address) {
		return nil, false
	}
	read, ds := w.prepareObservation(t, e, s)
	return read, !ds.HasErrors()
}

// newLook returns the access of a task that may send requests to etcd. As in the run itself, the inventory's cluster ID
// no longer applies once a resumed run has replaced the cluster.
func (w *planWalk) newLook(host conn.Reader) engine.Look {
	l := w.env.NewLook(w.program, host)
	if w.past.Replaced {
		l.Cluster.ID = ""
	}
	return l
}

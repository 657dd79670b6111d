package runs

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
)

// lookAhead begins with the looks for the first tasks of a new plan, while the cluster is surveyed. They
// are quick looks at members' hosts that need no result of another task and come before any change. On
// each host there is one after the other. end stops them; the plan may have come to its end before.
func lookAhead(ctx context.Context, p *engine.Program, env Env) (looked map[string]look, end func()) {
	ctx, end = context.WithCancel(ctx)
	looked = map[string]look{}
	w := planWalk{planner: newPlanner(p, env), program: p} // the plan itself goes on meanwhile
	onHost := map[string][]func(){}
	for _, t := range leadingReads(p, newScope(env.Identity)) {
		if t.Type.Where != engine.OnHost || t.Looping() || !needsNoTask(t) {
			continue
		}
		address := "task." + t.Name
		e := w.newEntry(t, address, engine.InPhase)
		look, certain := w.certainLook(t, e, newScope(env.Identity))
		if !certain || !slices.Contains(p.Cluster.Members, e.Host) {
			continue
		}
		var state engine.State
		var err error
		done := make(chan struct{})
		onHost[e.Host] = append(onHost[e.Host], func() {
			defer close(done)
			state, err = look(ctx)
		})
		looked[address] = func(ctx context.Context) (engine.State, error) {
			select {
			case <-done:
				return state, err
			case <-ctx.Done():
				return engine.State{}, ctx.Err()
			}
		}
	}
	for _, looks := range onHost {
		go func() {
			for _, look := range looks {
				look()
			}
		}()
	}
	return looked, end
}

// leadingReads returns the tasks that read, up to the first task that changes something or takes long.
func leadingReads(p *engine.Program, s *engine.Scope) (first []*engine.Task) {
	for _, ph := range p.Phases {
		if !runsForCertain(ph.When, s) {
			break
		}
		for _, t := range ph.Tasks {
			reads := t.Type.Effect == engine.Read
			if !reads && t.Type.Role != engine.Assert || t.Type.Timeout > time.Minute {
				return first
			}
			if reads {
				first = append(first, t)
			}
		}
	}
	return first
}

// lookTogether reads the states for the rounds of a loop over hosts, as many at once as the run
// will. The rounds are then planned one after the other. It leaves out what cannot be read now;
// planRound finds the reason.
func (w *planWalk) lookTogether(ctx context.Context, t *engine.Task, rs []round, s *engine.Scope, place engine.Place) {
	if t.OnEach == nil || t.Parallel == nil || len(rs) < 2 || t.Type.Effect != engine.Read || w.changed || w.resumed != nil {
		return
	}
	width, ds := numberOf(t.Parallel, s, 1)
	if ds.HasErrors() || width < 2 {
		return
	}
	slots := make(chan struct{}, int(width))
	var all sync.WaitGroup
	number := w.number
	for _, r := range rs {
		e := w.newEntry(t, r.address, place)
		look, certain := w.certainLook(t, e, r.scope)
		if !certain {
			continue
		}
		var state engine.State
		var err error
		all.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			state, err = look(ctx)
		})
		w.looked[r.address] = func(context.Context) (engine.State, error) { return state, err }
	}
	w.number = number // planRound makes the entries anew
	all.Wait()
}

// certainLook returns the look for a round, if all that it needs is known and in order.
func (w *planWalk) certainLook(t *engine.Task, e *Entry, s *engine.Scope) (look, bool) {
	host, s, known, ds := targetHost(t, s)
	if !known || ds.HasErrors() {
		return nil, false
	}
	if t.When != nil {
		v, ds := t.When.Eval(s)
		if holds, known := boolOf(v); ds.HasErrors() || !known || !holds {
			return nil, false
		}
	}
	args, ds := t.Args.Bind(s)
	if ds.HasErrors() || !args.IsWhollyKnown() || t.Type.Check(args) != nil || whyLeftOut(w.env, w.program, t.Type, host, args) != "" {
		return nil, false
	}
	e.Host, e.Args = host, args
	look, ds := w.prepareLook(t, e, s)
	return look, !ds.HasErrors()
}

package reenact

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// Stage has a run stop as another one did. Give the run what Program returns, and Event every event.
type Stage struct {
	Stop Stop
	// Unsent has the process die before the changes in Stop.Begun are made, instead of after.
	Unsent bool
	// Interrupt is the first Ctrl-C, and Kill ends the process at once. Kill does not return.
	Interrupt, Kill func()

	mu      sync.Mutex
	started []string // addresses
	arrived []string // addresses of Stop.Begun
}

// patience is how long a change may take that the process dies in.
const patience = 20 * time.Second

// Program returns the program with the faults.
func (s *Stage) Program(p *engine.Program) *engine.Program { return s.program(p, "") }

// program returns the program with the faults of its tasks. prefix is that of their addresses,
// without keys.
func (s *Stage) program(p *engine.Program, prefix string) *engine.Program {
	out := *p
	out.Phases = nil
	for _, ph := range p.Phases {
		c := *ph
		c.Tasks, c.Rescue, c.Always = s.tasks(ph.Tasks, prefix), s.tasks(ph.Rescue, prefix), s.tasks(ph.Always, prefix)
		out.Phases = append(out.Phases, &c)
	}
	return &out
}

func (s *Stage) tasks(list []*engine.Task, prefix string) []*engine.Task {
	return lists.Map(list, func(t *engine.Task) *engine.Task { return s.task(t, prefix+"task."+t.Name) })
}

func (s *Stage) task(t *engine.Task, base string) *engine.Task {
	c := *t
	if t.Call != nil {
		call := *t.Call
		call.Bind = func(with cty.Value, sc *engine.Scope) (*engine.Program, engine.Diagnostics) {
			p, ds := t.Call.Bind(with, sc)
			if p != nil {
				p = s.program(p, base+"/")
			}
			return p, ds
		}
		c.Call = &call
		return &c
	}
	isHere := func(task string) bool { return runs.WithoutKeys(task) == base }
	for _, f := range s.Stop.Faults {
		changes := t.Type.Role == engine.Plain && t.Type.Effect != engine.Read
		if isHere(f.Task) && (f.Made || !changes) {
			// A check that fails in this run too has its own reason, which comes first.
			c.Post = append(slices.Clone(t.Post), s.failedCheck(t, f))
		}
	}
	if slices.ContainsFunc(s.Stop.Begun, func(b Step) bool { return isHere(b.Task) }) ||
		slices.ContainsFunc(s.Stop.Faults, func(f Fault) bool { return isHere(f.Task) && !f.Made }) {
		c.Type = t.Type.Around(func(ctx context.Context, h conn.Host, apply func(context.Context, conn.Host) error) error {
			return s.apply(ctx, base, h, apply)
		})
	}
	return &c
}

// apply makes the change of a task in the way in which it was made, or not made, in the other run.
func (s *Stage) apply(ctx context.Context, base string, h conn.Host, apply func(context.Context, conn.Host) error) error {
	isThis := func(x Step) bool {
		isOnHost := x.Host == "" || h == nil || x.Host == h.Name()
		return runs.WithoutKeys(x.Task) == base && s.hasStarted(x.Task) && isOnHost
	}
	if i := slices.IndexFunc(s.Stop.Begun, isThis); i >= 0 {
		if !s.Unsent {
			made := make(chan struct{})
			go func() {
				defer close(made)
				_ = apply(ctx, h) // nobody learns of its error any more
			}()
			select {
			case <-made:
			case <-time.After(patience): // perhaps the other run was killed because this had no end
			}
		}
		s.arrive(s.Stop.Begun[i].Task)
		<-ctx.Done() // other hosts have to get there too
		return ctx.Err()
	}
	i := slices.IndexFunc(s.Stop.Faults, func(f Fault) bool { return !f.Made && isThis(f.Step) })
	if i < 0 {
		return apply(ctx, h)
	}
	fault := errors.New(s.Stop.Faults[i].Message)
	if h != nil {
		if err := apply(ctx, faultyHost{h, fault}); err != nil {
			return sameText{fault, err}
		}
	}
	return engine.Definite(fault)
}

// sameText is the error of a fault, with the text that it had in the other run.
type sameText struct {
	error
	cause error
}

func (e sameText) Unwrap() error { return e.cause }

// Event is told what happens in the run, before anything else does.
func (s *Stage) Event(e runs.Event) {
	switch e.Kind {
	case runs.RunStart:
		s.between("")
	case runs.TaskStart:
		s.mu.Lock()
		defer s.mu.Unlock()
		s.started = append(s.started, e.Address)
	case runs.TaskEnd:
		if slices.ContainsFunc(s.Stop.Begun, func(b Step) bool { return b.Task == e.Address }) {
			s.arrive(e.Address) // there was nothing to change
		}
		s.between(e.Address)
	}
}

// between is the moment after a task, or with "" before the first.
func (s *Stage) between(task string) {
	if at := s.Stop.Interrupted; at != nil && at.Task == task {
		s.Interrupt()
	}
	if at := s.Stop.Killed; at != nil && at.Task == task {
		s.Kill()
	}
}

func (s *Stage) hasStarted(task string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Contains(s.started, task)
}

// arrive notes that a change has come as far as in the other run. With the last one the process dies.
func (s *Stage) arrive(task string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.arrived = lists.AppendNew(s.arrived, task)
	if len(s.arrived) == len(s.Stop.Begun) {
		s.Kill()
	}
}

// failedCheck returns a condition that does not hold in the round that failed.
func (s *Stage) failedCheck(t *engine.Task, f Fault) engine.Condition {
	return engine.Condition{
		Condition: given{t.Range, func() cty.Value { return cty.BoolVal(!s.hasStarted(f.Task)) }},
		Message:   given{t.Range, func() cty.Value { return cty.StringVal(f.Message) }},
		Staged:    true,
	}
}

// given is an expression that refers to nothing in the playbook.
type given struct {
	at    engine.Range
	value func() cty.Value
}

func (g given) Eval(*engine.Scope) (cty.Value, engine.Diagnostics) { return g.value(), nil }
func (g given) Tasks() []string                                    { return nil }
func (g given) UsesAny(string, []string) bool                      { return false }
func (g given) Values(*engine.Scope) []engine.NamedValue           { return nil }
func (g given) Range() engine.Range                                { return g.at }

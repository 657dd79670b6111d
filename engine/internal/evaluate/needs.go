package evaluate

import (
	"slices"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

// Hosts is hosts, and whether tasks read units on them.
type Hosts struct {
	ReadsUnits map[string]bool
	Specs      []engine.HostSpec

	UnitsLater bool // a task reads units on each of some hosts that the result of another task names
}

// ListHosts returns the hosts that a program uses for certain, whatever its tasks find.
func ListHosts(p *engine.Program, id engine.Identity) Hosts {
	f := Hosts{ReadsUnits: map[string]bool{}}
	f.addProgram(p, NewScope(id))
	return f
}

func (f *Hosts) addProgram(p *engine.Program, s *engine.Scope) {
	for _, ph := range p.Phases {
		if !RunsForCertain(ph.When, s) {
			continue
		}
		for _, t := range ph.Tasks {
			f.addTask(p, t, s)
		}
	}
}

func (f *Hosts) addTask(p *engine.Program, t *engine.Task, s *engine.Scope) {
	readsUnits := slices.ContainsFunc(t.Type.Args, func(a engine.Arg) bool { return a.Kind == engine.UnitName })
	if !needsNoTask(t) {
		f.UnitsLater = f.UnitsLater || readsUnits && !needsNoResults(t.OnEach) && t.Become == nil && RunsForCertain(t.When, s)
		return
	}
	rs, known, ds := LoopRounds(t, "", s)
	if !known || ds.HasErrors() {
		return // the plan reports the error
	}
	for _, r := range rs {
		host, in, known, ds := TargetHost(t, r.Scope)
		if !known || ds.HasErrors() || !RunsForCertain(t.When, in) {
			continue
		}
		if t.Type.Role == engine.Calls {
			if args, ds := t.Args.Bind(in); !ds.HasErrors() {
				if called, ds := t.Call.Bind(CallValues(args), in); !ds.HasErrors() {
					f.addProgram(called, &engine.Scope{Run: s.Run, Tasks: map[string]cty.Value{}})
				}
			}
			continue
		}
		if host == "" {
			continue
		}
		spec, ds := HostSpec(p, t, host, in)
		if ds.HasErrors() {
			continue
		}
		units, found := f.ReadsUnits[host]
		f.ReadsUnits[host] = units || readsUnits
		if !found {
			f.Specs = append(f.Specs, spec)
		}
	}
}

// needsNoTask reports whether the task needs no other task's result.
func needsNoTask(t *engine.Task) bool {
	all := []engine.Expr{t.When, t.On, t.OnEach, t.ForEach, t.Become}
	for _, a := range t.Type.Args {
		all = append(all, t.Args.Expr(a.Name))
	}
	return !slices.ContainsFunc(all, func(e engine.Expr) bool { return !needsNoResults(e) })
}

// needsNoResults reports whether e needs no task's result.
func needsNoResults(e engine.Expr) bool { return e == nil || len(e.Tasks()) == 0 }

// RunsForCertain reports whether the condition holds for certain.
func RunsForCertain(when engine.Expr, s *engine.Scope) bool {
	if when == nil {
		return true
	}
	if !needsNoResults(when) {
		return false
	}
	v, ds := when.Eval(s)
	holds, known := Bool(v)
	return !ds.HasErrors() && known && holds
}

// IsNeverTrue reports whether a condition, which may be nil, is false whatever tasks yield.
func IsNeverTrue(when engine.Expr, s *engine.Scope) bool {
	if when == nil || !needsNoResults(when) {
		return false
	}
	v, ds := when.Eval(&engine.Scope{Run: s.Run})
	holds, isKnown := Bool(v)
	return !ds.HasErrors() && isKnown && !holds
}

// LeadingReads returns the tasks that read, up to the first task that changes something, waits or takes long.
func LeadingReads(p *engine.Program, s *engine.Scope) (first []*engine.Task) {
	for _, ph := range p.Phases {
		if !RunsForCertain(ph.When, s) {
			break
		}
		for _, t := range ph.Tasks {
			if t.Type.Role == engine.Assert {
				continue
			}
			if t.Type.Effect != engine.Read || t.Type.Timeout > time.Minute || t.Retry != nil || t.Args.Expr("wait_for") != nil {
				return first
			}
			first = append(first, t)
		}
	}
	return first
}

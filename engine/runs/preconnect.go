package runs

import (
	"context"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/zclconf/go-cty/cty"
)

// preconnect begins to connect to the hosts that a plan or a new run is going to need, and
// in a run to take them over, while the cluster is surveyed. It leaves out hosts that
// depend on the result of a task, and hosts that the survey does not contact: these must
// not be contacted before it is known that no host of the cluster has a wrong host key.
func preconnect(ctx context.Context, p *engine.Program, env Env) (f hostCollector) {
	if env.Prepare == nil {
		return f
	}
	f.hosts = map[string]bool{}
	f.addProgram(p, newScope(env.Identity))
	for _, spec := range f.order {
		if !slices.Contains(p.Cluster.Members, spec.Name) {
			continue
		}
		env.Prepare(ctx, spec, f.hosts[spec.Name])
	}
	return f
}

// preconnectForPlan is preconnect. If the plan logs in to any host and its run takes the lease, it also
// connects to the hosts of the other members: the lease needs them, and so may the tasks whose hosts
// depend on the member list.
func preconnectForPlan(ctx context.Context, p *engine.Program, env Env) {
	f := preconnect(ctx, p, env)
	logsIn := f.unitsLater || slices.ContainsFunc(f.order, func(s engine.HostSpec) bool { return s.Name != localhost })
	if !logsIn || !ChangesCluster(p) {
		return
	}
	for _, name := range p.Cluster.Members {
		_, prepared := f.hosts[name]
		if spec, found := findHost(p, name); found && !prepared {
			env.Prepare(ctx, spec, f.unitsLater)
		}
	}
}

// hostCollector collects hosts, and whether tasks read units on them.
type hostCollector struct {
	hosts map[string]bool
	order []engine.HostSpec

	unitsLater bool // a task reads units on each of some hosts that the result of another task names
}

func (f *hostCollector) addProgram(p *engine.Program, s *engine.Scope) {
	for _, ph := range p.Phases {
		if !runsForCertain(ph.When, s) {
			continue
		}
		for _, t := range ph.Tasks {
			f.addTask(p, t, s)
		}
	}
}

func (f *hostCollector) addTask(p *engine.Program, t *engine.Task, s *engine.Scope) {
	readsUnits := slices.ContainsFunc(t.Type.Args, func(a engine.Arg) bool { return a.Kind == engine.UnitName })
	if !needsNoTask(t) {
		f.unitsLater = f.unitsLater || readsUnits && !needsNoResults(t.OnEach) && t.Become == nil && runsForCertain(t.When, s)
		return
	}
	rs, known, ds := loopRounds(t, "", s)
	if !known || ds.HasErrors() {
		return // the plan reports the error
	}
	for _, r := range rs {
		host, in, known, ds := targetHost(t, r.scope)
		if !known || ds.HasErrors() || !runsForCertain(t.When, in) {
			continue
		}
		if t.Type.Role == engine.Calls {
			if args, ds := t.Args.Bind(in); !ds.HasErrors() {
				if called, ds := t.Call.Bind(callValues(args), in); !ds.HasErrors() {
					f.addProgram(called, &engine.Scope{Run: s.Run, Tasks: map[string]cty.Value{}})
				}
			}
			continue
		}
		if host == "" {
			continue
		}
		spec, ds := hostSpec(p, t, host, in)
		if ds.HasErrors() {
			continue
		}
		units, found := f.hosts[host]
		f.hosts[host] = units || readsUnits
		if !found {
			f.order = append(f.order, spec)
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

// runsForCertain reports whether the condition holds for certain.
func runsForCertain(when engine.Expr, s *engine.Scope) bool {
	if when == nil {
		return true
	}
	if !needsNoResults(when) {
		return false
	}
	v, ds := when.Eval(s)
	holds, known := boolOf(v)
	return !ds.HasErrors() && known && holds
}

package hcl

import (
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/check"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/eval"
)

// precheck evaluates a bound playbook once, with unknown results of tasks. That finds
// mistakes in the values of variables, such as a timeout without a unit, before any host is
// contacted. It leaves out tasks that may be skipped: the reason to skip a task can be that
// its arguments are wrong.
func (bound *bindings) precheck(prog *engine.Program) engine.Diagnostics {
	r := prechecker{bound: bound, scope: &engine.Scope{Tasks: map[string]cty.Value{}}}
	for _, t := range bound.playbook.Tasks {
		r.scope.Tasks[t.Name] = bound.playbook.UnknownResults(t)
	}
	for _, ph := range prog.Phases {
		if !r.isTrue(ph.When, r.scope) {
			continue
		}
		for _, t := range slices.Concat(ph.Tasks, ph.Rescue, ph.Always) {
			r.checkTask(t)
		}
	}
	for _, o := range prog.Outputs {
		r.eval(o.Value, r.scope)
	}
	return diag.Sort(r.found)
}

type prechecker struct {
	bound *bindings
	scope *engine.Scope
	found engine.Diagnostics
}

// eval returns the value of an expression; cty.NilVal if x is nil or wrong.
func (r *prechecker) eval(x engine.Expr, s *engine.Scope) cty.Value {
	if x == nil {
		return cty.NilVal
	}
	v, found := x.Eval(s)
	r.found = append(r.found, found...)
	if found.HasErrors() {
		return cty.NilVal
	}
	return v
}

// isTrue reports whether a condition is absent or known to be true.
func (r *prechecker) isTrue(x engine.Expr, s *engine.Scope) bool {
	if x == nil {
		return true
	}
	v := r.eval(x, s)
	if v == cty.NilVal {
		return false
	}
	v, _ = v.Unmark()
	return v.IsKnown() && v.True()
}

// isEmptyLoop reports whether a loop is known to have no rounds, or is wrong. v is the value
// of x.
func isEmptyLoop(x engine.Expr, v cty.Value) bool {
	if x == nil {
		return false
	}
	if v == cty.NilVal {
		return true
	}
	v, _ = v.Unmark()
	return v.IsKnown() && !v.IsNull() && v.LengthInt() == 0
}

func (r *prechecker) checkTask(t *engine.Task) {
	rounds, hosts := r.eval(t.ForEach, r.scope), r.eval(t.OnEach, r.scope)
	if isEmptyLoop(t.ForEach, rounds) || isEmptyLoop(t.OnEach, hosts) {
		return
	}
	checked := r.bound.playbook.Task(t.Name)
	s := r.scope.With(func(s *engine.Scope) {
		if t.ForEach != nil {
			s.Each = check.UnknownEach(rounds)
		}
		s.Target = cty.UnknownVal(eval.HostType).RefineNotNull()
		s.Error = cty.UnknownVal(eval.ErrorType).RefineNotNull()
	})
	if !r.isTrue(t.When, s) {
		return
	}
	for _, x := range []engine.Expr{t.On, t.Parallel, t.Become, t.Timeout} {
		r.eval(x, s)
	}
	args, found := t.Args.Bind(s)
	r.found = append(r.found, found...)
	for _, c := range t.Pre {
		r.eval(c.Condition, s)
	}
	after := s.With(func(s *engine.Scope) { s.Self = r.bound.playbook.UnknownResult(checked) })
	for _, c := range t.Post {
		r.eval(c.Condition, after)
	}
	if y := t.Retry; y != nil {
		for _, x := range []engine.Expr{y.Attempts, y.Interval, y.Backoff, y.MaxInterval} {
			r.eval(x, s)
		}
		r.eval(y.Until, after)
	}
	if t.Call == nil || found.HasErrors() {
		return
	}
	_, found = t.Call.Bind(args.GetAttr("with"), s)
	callee := r.bound.playbook.callees[checked.Task]
	r.found = append(r.found, callee.blameValues(found, callOrigins(checked))...)
}

package hcl

import (
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/check"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/eval"
	"github.com/etcdplay/etcdplay/hcl/scope"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// bindings are the values of the names in a bound playbook that do not depend on results
// of tasks. Several goroutines can use it.
type bindings struct {
	playbook *Playbook
	vars     map[string]cty.Value
	roots    map[string]cty.Value // host, group, cluster, localhost, run
	dir      string               // see Values.Dir
	inputs   []engine.Input       // where vars come from
	caller   call

	// hostsDiffer says that the value of cluster depends on the host of the task, see on.
	hostsDiffer bool
	onHost      sync.Map // name of a host to *bindings

	locals sync.Map // keptLocal to cty.Value, of constant locals
	latest sync.Map // *syntax.Expr to evaluatedLocal, of all locals

	mu       sync.Mutex
	constant map[string]bool // whether a local depends neither on tasks nor on run
}

func (p *Playbook) newBindings(names map[string]cty.Value, vars map[string]cty.Value) *bindings {
	return &bindings{
		playbook: p,
		vars:     vars,
		roots:    maps.Clone(names),
		constant: map[string]bool{},
	}
}

// on returns the bindings for the host of a scope. If hosts differ, cluster has the unit, user and folders of
// that host, and locals follow from that. They are unknown while the host is.
func (bound *bindings) on(s *engine.Scope) *bindings {
	if !bound.hostsDiffer || s == nil || s.Target == cty.NilVal {
		return bound
	}
	host := ""
	if target, _ := s.Target.UnmarkDeep(); target.IsNull() {
		return bound
	} else if target.IsKnown() && target.GetAttr("name").IsKnown() {
		host = target.GetAttr("name").AsString()
	}
	if own, ok := bound.onHost.Load(host); ok {
		return own.(*bindings)
	}
	cluster := bound.roots["cluster"].AsValueMap()
	setup, known := cluster["on"].AsValueMap()[host]
	for name := range cluster["on"].Type().ElementType().AttributeTypes() {
		if cluster[name] = cty.UnknownVal(cty.String).RefineNotNull(); known {
			cluster[name] = setup.GetAttr(name)
		}
	}
	own := bound.playbook.newBindings(bound.roots, bound.vars)
	own.dir, own.roots["cluster"] = bound.dir, cty.ObjectVal(cluster)
	stored, _ := bound.onHost.LoadOrStore(host, own)
	return stored.(*bindings)
}

func runValue(id engine.Identity) cty.Value {
	return cty.ObjectVal(map[string]cty.Value{
		"id":         cty.StringVal(id.ID),
		"started_at": cty.StringVal(id.StartedAt.UTC().Format(time.RFC3339)),
		"user":       cty.StringVal(id.User),
		"rehearsal":  cty.BoolVal(id.Rehearsal),
	})
}

// valueSource is the scope.Source during a run: the bindings and the results of tasks so
// far, as expressions in one file see them.
type valueSource struct {
	*bindings
	file  *syntax.File
	scope *engine.Scope

	skipped map[round]bool // that the expression selects in loops without rounds
}

// evalContext returns the context to evaluate an expression with these references in.
func (v valueSource) evalContext(refs []scope.Reference) (*hcl.EvalContext, hcl.Diagnostics) {
	return scope.Context(v.playbook.folders[v.file].Functions, refs, v)
}

func (v valueSource) NamedValue(root, name string) (cty.Value, hcl.Diagnostics) {
	switch root {
	case "var":
		if val, ok := v.vars[name]; ok {
			return val, nil
		}
	case "local":
		return v.localValue(name)
	case "task":
		return v.withSkippedRounds(name), nil
	}
	return cty.DynamicVal, nil
}

// taskResults returns the current results of a task.
func (v valueSource) taskResults(name string) cty.Value {
	if v.scope != nil {
		if val, ok := v.scope.Tasks[name]; ok {
			return val
		}
	}
	if t := v.playbook.Task(name); t != nil {
		return v.playbook.NullResults(t)
	}
	return cty.DynamicVal
}

// localValue returns the current value of a local.
func (v valueSource) localValue(name string) (cty.Value, hcl.Diagnostics) {
	x := v.playbook.Local(name)
	if x == nil {
		return cty.DynamicVal, nil
	}
	kept := &v.locals
	if !v.isConstant(name) {
		if kept = nil; v.scope != nil {
			kept = v.scope.Kept
		}
	}
	key := keptLocal{v.bindings, x}
	if kept != nil {
		if val, ok := kept.Load(key); ok {
			return val.(cty.Value), nil
		}
	}
	val, found := v.evaluateLocal(x)
	if kept != nil && !found.HasErrors() {
		kept.Store(key, val)
	}
	return val, found
}

// keptLocal is the key of a local's value. The rounds of a loop may have the bindings of different hosts.
type keptLocal struct {
	bindings *bindings
	x        *syntax.Expr
}

// evaluatedLocal is the value of a local, and what it was computed from: run, and results of tasks.
type evaluatedLocal struct {
	from  []cty.Value
	value cty.Value
}

// evaluateLocal evaluates a local, unless all that it depends on is as it was the last time.
func (v valueSource) evaluateLocal(x *syntax.Expr) (cty.Value, hcl.Diagnostics) {
	uses := v.playbook.usesOf(x)
	from := []cty.Value{v.RootValue("run")}
	for _, task := range uses.Tasks() {
		from = append(from, v.taskResults(task))
	}
	if last, ok := v.latest.Load(x); ok && slices.EqualFunc(last.(evaluatedLocal).from, from, cty.Value.RawEquals) {
		return last.(evaluatedLocal).value, nil
	}
	val, found := valueSource{bindings: v.bindings, file: x.File, scope: v.scope}.evaluate(x.Expression, uses.refs)
	if found.HasErrors() {
		return cty.DynamicVal, found
	}
	v.latest.Store(x, evaluatedLocal{from, val})
	return val, nil
}

// isConstant reports whether a local has the same value during the whole run.
func (bound *bindings) isConstant(name string) bool {
	bound.mu.Lock()
	defer bound.mu.Unlock()
	return bound.isConstantLocked(name)
}

func (bound *bindings) isConstantLocked(name string) bool {
	if s, ok := bound.constant[name]; ok {
		return s
	}
	bound.constant[name] = false // ends a cycle of locals
	x := bound.playbook.Local(name)
	constant := x != nil
	for _, r := range bound.playbook.usesOf(x).refs {
		switch r.Root {
		case "task", "run":
			constant = false
		case "local":
			constant = bound.isConstantLocked(r.Name) && constant
		}
	}
	bound.constant[name] = constant
	return constant
}

func (v valueSource) RootValue(root string) cty.Value {
	val := v.givenValue(root)
	if root != "run" || !val.IsKnown() || val.IsNull() {
		return val
	}
	attrs := val.AsValueMap()
	attrs["extended"] = cty.BoolVal(slices.ContainsFunc(v.playbook.Playbook.Playbook.Changes, func(c syntax.Change) bool { return c.Kind != syntax.Preset }))
	attrs["is_extension"] = cty.BoolVal(v.playbook.Playbook.Playbook.Base != nil)
	attrs["relied_on"] = v.playbook.listReliedOn()
	attrs["tasks"] = v.playbook.taskNames
	return cty.ObjectVal(attrs)
}

func (v valueSource) givenValue(root string) cty.Value {
	if v.scope != nil {
		var val cty.Value
		switch root {
		case "each":
			val = v.scope.Each
		case "target":
			val = v.scope.Target
		case "self":
			val = v.scope.Self
		case "error":
			val = v.scope.Error
		case "run":
			val = v.scope.Run
		case "plan":
			val = v.scope.Plan
		}
		if val != cty.NilVal {
			return val
		}
	}
	if root == "path" {
		return cty.ObjectVal(map[string]cty.Value{"playbook": cty.StringVal(folderOf(v.file, v.dir))})
	}
	if val, ok := v.roots[root]; ok {
		return val
	}
	return cty.DynamicVal
}

// expr is one expression of a bound playbook.
type expr struct {
	*uses
	bindings *bindings
	x        *syntax.Expr
	form     check.Form
}

// engineExpr returns x as an expression for the engine; nil for nil.
func (bound *bindings) engineExpr(x *syntax.Expr, form check.Form) engine.Expr {
	if x == nil {
		return nil
	}
	return bound.newExpr(x, form)
}

func (bound *bindings) newExpr(x *syntax.Expr, form check.Form) *expr {
	return &expr{uses: bound.playbook.usesOf(x), bindings: bound, x: x, form: form}
}

func (e *expr) Range() engine.Range { return *diag.Range(e.x.Range()) }

func (e *expr) Eval(s *engine.Scope) (cty.Value, engine.Diagnostics) {
	v, found := e.evaluate(s)
	if found.HasErrors() {
		return cty.DynamicVal, found
	}
	v, found = e.form.Convert(e.x, v)
	e.explainNull(found, s)
	if found.HasErrors() {
		return cty.DynamicVal, found
	}
	return v, found
}

// evaluate returns the value of the expression, not yet converted to its form.
func (e *expr) evaluate(s *engine.Scope) (cty.Value, engine.Diagnostics) {
	v, found := valueSource{bindings: e.bindings.on(s), file: e.x.File, scope: s}.evaluate(e.x.Expression, e.refs)
	if found.HasErrors() {
		ds := check.EvaluationFindings(found, e.x.Place)
		e.explainNull(ds, s)
		return cty.DynamicVal, ds
	}
	return v, nil
}

// explainNull adds to findings about a null where it comes from: a host without a member, or a skipped task.
func (e *expr) explainNull(found engine.Diagnostics, s *engine.Scope) {
	if s == nil || len(found) == 0 {
		return
	}
	if d := &found[0]; strings.HasSuffix(d.Summary, "from null value") && strings.Contains(e.x.Text(), "etcd::member_for(") {
		d.Detail += " etcd::member_for is null if no member of the running cluster has the peer URL of the host."
	}
	for _, name := range e.Tasks() {
		if taskStatus(s.Tasks[name]) != "skipped" {
			continue
		}
		for i := range found {
			if found[i].Code == string(diag.NullValue) || found[i].Code == string(diag.Evaluation) {
				found[i].Detail += " Task \"" + name + "\" was skipped because of its when, and the results of a skipped task are null. Write the same when in this task, or use coalesce()."
			}
		}
		return
	}
}

// taskStatus returns the status in a task's results; "" if it loops or has not run.
func taskStatus(v cty.Value) string {
	if v == cty.NilVal {
		return ""
	}
	v, _ = v.Unmark()
	if !v.IsKnown() || v.IsNull() || !v.Type().IsObjectType() || !v.Type().HasAttribute("status") {
		return ""
	}
	st, _ := v.GetAttr("status").Unmark()
	if st.Type() != cty.String || !st.IsKnown() || st.IsNull() {
		return ""
	}
	return st.AsString()
}

func (e *expr) Values(s *engine.Scope) []engine.NamedValue {
	ctx, _ := valueSource{bindings: e.bindings.on(s), file: e.x.File, scope: s}.evalContext(e.refs)
	src := e.x.File.Source
	var values []engine.NamedValue
	seen := map[string]bool{}
	for _, x := range scope.Mentions(e.x.Expression) {
		at := x.Range()
		name := string(src[at.Start.Byte:at.End.Byte])
		if seen[name] {
			continue
		}
		seen[name] = true
		v, found := x.Value(ctx)
		if found.HasErrors() || eval.IsSensitive(v) {
			continue
		}
		values = append(values, engine.NamedValue{Name: name, Value: v})
	}
	slices.SortFunc(values, func(a, b engine.NamedValue) int { return strings.Compare(a.Name, b.Name) })
	return values
}

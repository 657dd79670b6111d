// Package evaluate answers what plans and runs both ask of a program: the rounds, hosts, conditions and results of
// its tasks, and what they may change. It knows programs and values. It must not know connections or journals.
package evaluate

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
)

// Localhost is the name of the host that etcdplay itself runs on.
const Localhost = "localhost"

// Round is one execution of a task: the only one, or one of a loop.
type Round struct {
	Key     string // "" unless looping
	Address string
	Scope   *engine.Scope // with Each or Target set
}

// runValue is what playbooks see as run.
func runValue(id engine.Identity) cty.Value {
	return cty.ObjectVal(map[string]cty.Value{
		"id":         cty.StringVal(id.ID),
		"started_at": cty.StringVal(id.StartedAt.UTC().Format(time.RFC3339)),
		"user":       cty.StringVal(id.User),
		"rehearsal":  cty.BoolVal(id.Rehearsal),
	})
}

// NewScope is the scope in which a program begins.
func NewScope(id engine.Identity) *engine.Scope {
	return &engine.Scope{Run: runValue(id), Tasks: map[string]cty.Value{}}
}

// LoopRounds evaluates what the task loops over. known is false in a plan where that is
// known only during the run.
func LoopRounds(t *engine.Task, address string, s *engine.Scope) (rs []Round, known bool, ds engine.Diagnostics) {
	if !t.Looping() {
		return []Round{{Address: address, Scope: s}}, true, nil
	}
	over := choosingTask(t).OnEach
	if over == nil {
		over = choosingTask(t).ForEach
	}
	rs, known, ds = listRounds(t, address, s, Choosing(s), over)
	return withPresentElements(t, address, s, rs), known, ds
}

// listRounds returns a round with the scope s for each element that over has in the scope from.
func listRounds(t *engine.Task, address string, s, from *engine.Scope, over engine.Expr) (rs []Round, known bool, ds engine.Diagnostics) {
	v, ds := over.Eval(from)
	if ds.HasErrors() {
		return nil, false, ds
	}
	v, _ = v.Unmark()
	if !v.IsKnown() {
		return nil, false, ds
	}
	wrong := func(detail string) ([]Round, bool, engine.Diagnostics) {
		return nil, false, append(ds, TaskFinding(t, outcome.CodeLoop, "Invalid loop", detail, address, over))
	}
	if v.IsNull() || !v.CanIterateElements() {
		return wrong("A loop needs a list or a map.")
	}
	s = s.With(func(s *engine.Scope) { s.Kept = &sync.Map{} })
	seen := map[string]bool{}
	for k, elem := range v.Elements() {
		if !v.Type().IsMapType() && !v.Type().IsObjectType() {
			k = elementName(elem)
		}
		switch {
		case k.IsMarked():
			return wrong("The keys of a loop are shown, so they must not be sensitive.")
		case !k.IsKnown():
			return nil, false, ds
		case k.IsNull() || k.Type() != cty.String:
			return wrong("Each element of a loop must be a string or an object with a name.")
		case seen[k.AsString()]:
			return wrong(fmt.Sprintf("The key %q occurs twice.", k.AsString()))
		}
		key := k.AsString()
		seen[key] = true
		rs = append(rs, newRound(t, address, s, key, elem))
	}
	return rs, true, ds
}

// ResumedRounds is LoopRounds for a loop that an earlier process has begun with these keys; nil if none has. If the
// loop's collection comes from a lost result, the rounds have their keys and unknown elements.
func ResumedRounds(t *engine.Task, address string, s *engine.Scope, begun []string) (rs []Round, known bool, ds engine.Diagnostics) {
	rs, known, ds = LoopRounds(t, address, s)
	if known || ds.HasErrors() || begun == nil {
		return keepOrder(rs, begun), known, ds
	}
	for _, key := range begun {
		rs = append(rs, newRound(t, address, s, key, cty.DynamicVal))
	}
	return rs, true, ds
}

// newRound returns the round of a loop for one element.
func newRound(t *engine.Task, address string, s *engine.Scope, key string, elem cty.Value) Round {
	s = s.With(func(s *engine.Scope) {
		if t.OnEach != nil {
			s.Target = elem
		} else {
			s.Chosen.Each, s.Named.Each = cty.NilVal, cty.NilVal
			s.Each = cty.ObjectVal(map[string]cty.Value{"key": cty.StringVal(key), "value": elem})
		}
	})
	return Round{Key: key, Address: fmt.Sprintf("%s[%q]", address, key), Scope: s}
}

// keepOrder returns the rounds in the order in which a process before this one began the
// loop, if they are the same. What a playbook orders them by, such as who is the leader, may
// have changed since.
func keepOrder(rs []Round, begun []string) []Round {
	order := map[string]int{}
	for i, key := range begun {
		order[key] = i
	}
	for _, r := range rs {
		if _, ok := order[r.Key]; !ok || len(rs) != len(begun) {
			return rs
		}
	}
	return slices.SortedFunc(slices.Values(rs), func(a, b Round) int { return order[a.Key] - order[b.Key] })
}

// elementName is elem's name if it is an object that has one, else elem.
func elementName(elem cty.Value) cty.Value {
	plain, marks := elem.Unmark()
	if !hasAttribute(plain, "name") {
		return elem
	}
	return plain.GetAttr("name").WithMarks(marks)
}

// TargetHost evaluates on, and returns the host that the round runs on, "" for none.
// known is false in a plan where that is known only during the run.
func TargetHost(t *engine.Task, s *engine.Scope) (host string, in *engine.Scope, known bool, ds engine.Diagnostics) {
	if t.On != nil {
		v, ds := choosingTask(t).On.Eval(Choosing(s))
		if ds.HasErrors() {
			return "", s, false, ds
		}
		s = s.With(func(s *engine.Scope) { s.Target = v })
	}
	if s.Target == cty.NilVal && t.Type.Opaque && t.Type.Where == engine.Either {
		return Localhost, s, true, nil
	}
	if s.Target == cty.NilVal {
		return "", s, true, nil
	}
	name, _ := elementName(s.Target).Unmark()
	if !name.IsKnown() || name.IsNull() || name.Type() != cty.String {
		return "", s, false, nil
	}
	// Prepare works without a host, and what it has found would be of no use to a read through a connection.
	readsDirectly := t.Type.Prepares() && t.Type.Where == engine.Either && t.Type.Effect == engine.Read && t.Become == nil
	if readsDirectly && t.On != nil && name.AsString() == Localhost {
		return "", s, true, nil
	}
	return name.AsString(), s, true, nil
}

// HostSpec finds a host of the inventory, with become as the task wants it.
func HostSpec(p *engine.Program, t *engine.Task, name string, s *engine.Scope) (engine.HostSpec, engine.Diagnostics) {
	spec, found := FindHost(p, name)
	if !found {
		return spec, engine.Diagnostics{TaskFinding(t, outcome.CodeTask, "Unknown host", fmt.Sprintf("The inventory has no host %q.", name), "", t.On)}
	}
	if t.Become == nil {
		return spec, nil
	}
	v, ds := t.Become.Eval(s)
	if b, known := Bool(v); !ds.HasErrors() && known {
		spec.Connection.Become = "none"
		if b {
			spec.Connection.Become = "sudo"
		}
	}
	return spec, ds
}

// FindHost finds a host of the inventory; localhost need not be in it.
func FindHost(p *engine.Program, name string) (engine.HostSpec, bool) {
	for i := range p.Hosts { // there may be thousands, and a copy of each would take most of the time
		if p.Hosts[i].Name == name {
			return p.Hosts[i], true
		}
	}
	return engine.HostSpec{Name: name, Address: "127.0.0.1", Connection: engine.Connection{Kind: "local"}}, name == Localhost
}

// Bool is v as a bool; known is false where it is unknown or null.
func Bool(v cty.Value) (b, known bool) {
	if v == cty.NilVal {
		return false, false
	}
	v, _ = v.Unmark()
	if !v.IsKnown() || v.IsNull() || v.Type() != cty.Bool {
		return false, false
	}
	return v.True(), true
}

// plainValue evaluates e to a value of type ty without marks; cty.NilVal where e
// is nil or its value is not known.
func plainValue(e engine.Expr, s *engine.Scope, ty cty.Type) (cty.Value, engine.Diagnostics) {
	if e == nil {
		return cty.NilVal, nil
	}
	v, ds := e.Eval(s)
	if ds.HasErrors() {
		return cty.NilVal, ds
	}
	v, _ = v.Unmark()
	if !v.IsKnown() || v.IsNull() || v.Type() != ty {
		return cty.NilVal, ds
	}
	return v, ds
}

// Duration evaluates e, a duration in Go's syntax. It returns otherwise if e is nil or
// its value is not known.
func Duration(e engine.Expr, s *engine.Scope, otherwise time.Duration) (time.Duration, engine.Diagnostics) {
	v, ds := plainValue(e, s, cty.String)
	if v == cty.NilVal {
		return otherwise, ds
	}
	d, err := time.ParseDuration(v.AsString())
	if err != nil || d <= 0 {
		r := e.Range()
		return otherwise, append(ds, engine.Diagnostic{
			Severity: engine.Error, Code: outcome.CodeArgument, Summary: "Invalid duration", Subject: &r,
			Detail: fmt.Sprintf("%q is not a duration above zero, such as \"90s\" or \"5m\".", v.AsString()),
		})
	}
	return d, ds
}

// Number evaluates e to a number. It returns otherwise if e is nil or its value is not
// known.
func Number(e engine.Expr, s *engine.Scope, otherwise float64) (float64, engine.Diagnostics) {
	v, ds := plainValue(e, s, cty.Number)
	if v == cty.NilVal {
		return otherwise, ds
	}
	f, _ := v.AsBigFloat().Float64()
	return f, ds
}

// HasDefaultTimeout reports whether no operator and no site has chosen the timeout of a task.
func HasDefaultTimeout(t *engine.Task) bool { return t.Timeout == nil || t.TimeoutIsDefault }

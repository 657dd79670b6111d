package runs

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

// Codes of the diagnostics that this package makes.
const (
	CodeAssert      = "EP4001" // an assertion does not hold
	CodeCondition   = "EP4002" // a precondition or postcondition does not hold
	codeRefused     = "EP4003" // a safety rule refuses the change
	codeUnreachable = "EP4004" // a host or the cluster is unreachable
	codeTask        = "EP4005" // a task failed
	codeDrift       = "EP4006" // the live state is no longer as planned
	codeArgument    = "EP4007" // Check refuses an argument
	codeLoop        = "EP4008" // what a loop runs over cannot be used
	codeEffect      = "EP4009" // the effect of a task is not known
	CodeRemains     = "EP4010" // what an aborted run leaves
	codeJournal     = "EP4011" // the journal could not be written
	codeMembers     = "EP4012" // the members are not those that the run left
	codeParked      = "EP4013" // a run that is closed leaves a manifest parked
	codeServer      = "EP4014" // an API server is not ready, although its etcd runs
)

// localhost is the name of the host that etcdplay itself runs on.
const localhost = "localhost"

// round is one execution of a task: the only one, or one of a loop.
type round struct {
	key     string // "" unless looping
	address string
	scope   *engine.Scope // with Each or Target set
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

// newScope is the scope in which a program begins.
func newScope(id engine.Identity) *engine.Scope {
	return &engine.Scope{Run: runValue(id), Tasks: map[string]cty.Value{}}
}

// loopRounds evaluates what the task loops over. known is false in a plan where that is
// known only during the run.
func loopRounds(t *engine.Task, address string, s *engine.Scope) (rs []round, known bool, ds engine.Diagnostics) {
	var over engine.Expr
	var scope func(key string, elem cty.Value) *engine.Scope
	switch {
	case t.OnEach != nil:
		over, scope = t.OnEach, func(_ string, elem cty.Value) *engine.Scope {
			return s.With(func(s *engine.Scope) { s.Target = elem })
		}
	case t.ForEach != nil:
		over, scope = t.ForEach, func(key string, elem cty.Value) *engine.Scope {
			each := cty.ObjectVal(map[string]cty.Value{"key": cty.StringVal(key), "value": elem})
			return s.With(func(s *engine.Scope) { s.Each = each })
		}
	default:
		return []round{{address: address, scope: s}}, true, nil
	}
	v, ds := over.Eval(s)
	if ds.HasErrors() {
		return nil, false, ds
	}
	v, _ = v.Unmark()
	if !v.IsKnown() {
		return nil, false, ds
	}
	wrong := func(detail string) ([]round, bool, engine.Diagnostics) {
		return nil, false, append(ds, taskFinding(t, codeLoop, "Invalid loop", detail, address, over))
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
		rs = append(rs, round{key: key, address: fmt.Sprintf("%s[%q]", address, key), scope: scope(key, elem)})
	}
	return rs, true, ds
}

// keepOrder returns the rounds in the order in which a process before this one began the
// loop, if they are the same. What a playbook orders them by, such as who is the leader, may
// have changed since.
func keepOrder(rs []round, begun []string) []round {
	order := map[string]int{}
	for i, key := range begun {
		order[key] = i
	}
	for _, r := range rs {
		if _, ok := order[r.key]; !ok || len(rs) != len(begun) {
			return rs
		}
	}
	return slices.SortedFunc(slices.Values(rs), func(a, b round) int { return order[a.key] - order[b.key] })
}

// elementName is elem's name if it is an object that has one, else elem.
func elementName(elem cty.Value) cty.Value {
	plain, marks := elem.Unmark()
	if !plain.Type().IsObjectType() || !plain.Type().HasAttribute("name") {
		return elem
	}
	if !plain.IsKnown() || plain.IsNull() {
		return elem
	}
	return plain.GetAttr("name").WithMarks(marks)
}

// targetHost evaluates on, and returns the host that the round runs on, "" for none.
// known is false in a plan where that is known only during the run.
func targetHost(t *engine.Task, s *engine.Scope) (host string, in *engine.Scope, known bool, ds engine.Diagnostics) {
	if t.On != nil {
		v, ds := t.On.Eval(s)
		if ds.HasErrors() {
			return "", s, false, ds
		}
		s = s.With(func(s *engine.Scope) { s.Target = v })
	}
	if s.Target == cty.NilVal && t.Type.Opaque && t.Type.Where == engine.Either {
		return localhost, s, true, nil
	}
	if s.Target == cty.NilVal {
		return "", s, true, nil
	}
	name, _ := elementName(s.Target).Unmark()
	if !name.IsKnown() || name.IsNull() || name.Type() != cty.String {
		return "", s, false, nil
	}
	return name.AsString(), s, true, nil
}

// hostSpec finds a host of the inventory, with become as the task wants it.
func hostSpec(p *engine.Program, t *engine.Task, name string, s *engine.Scope) (engine.HostSpec, engine.Diagnostics) {
	spec, found := findHost(p, name)
	if !found {
		return spec, engine.Diagnostics{taskFinding(t, codeTask, "Unknown host", fmt.Sprintf("The inventory has no host %q.", name), "", t.On)}
	}
	if t.Become == nil {
		return spec, nil
	}
	v, ds := t.Become.Eval(s)
	if b, known := boolOf(v); !ds.HasErrors() && known {
		spec.Connection.Become = "none"
		if b {
			spec.Connection.Become = "sudo"
		}
	}
	return spec, ds
}

// findHost finds a host of the inventory; localhost need not be in it.
func findHost(p *engine.Program, name string) (engine.HostSpec, bool) {
	for i := range p.Hosts { // there may be thousands, and a copy of each would take most of the time
		if p.Hosts[i].Name == name {
			return p.Hosts[i], true
		}
	}
	return engine.HostSpec{Name: name, Address: "127.0.0.1", Connection: engine.Connection{Kind: "local"}}, name == localhost
}

// boolOf is v as a bool; known is false where it is unknown or null.
func boolOf(v cty.Value) (b, known bool) {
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

// durationOf evaluates e, a duration in Go's syntax. It returns otherwise if e is nil or
// its value is not known.
func durationOf(e engine.Expr, s *engine.Scope, otherwise time.Duration) (time.Duration, engine.Diagnostics) {
	v, ds := plainValue(e, s, cty.String)
	if v == cty.NilVal {
		return otherwise, ds
	}
	d, err := time.ParseDuration(v.AsString())
	if err != nil || d <= 0 {
		r := e.Range()
		return otherwise, append(ds, engine.Diagnostic{
			Severity: engine.Error, Code: codeArgument, Summary: "Invalid duration", Subject: &r,
			Detail: fmt.Sprintf("%q is not a duration above zero, such as \"90s\" or \"5m\".", v.AsString()),
		})
	}
	return d, ds
}

// numberOf evaluates e to a number. It returns otherwise if e is nil or its value is not
// known.
func numberOf(e engine.Expr, s *engine.Scope, otherwise float64) (float64, engine.Diagnostics) {
	v, ds := plainValue(e, s, cty.Number)
	if v == cty.NilVal {
		return otherwise, ds
	}
	f, _ := v.AsBigFloat().Float64()
	return f, ds
}

// taskFinding is an error about the task. Its place is e, or the task's header.
func taskFinding(t *engine.Task, code, summary, detail, address string, e engine.Expr) engine.Diagnostic {
	r := t.Range
	if e != nil {
		r = e.Range()
	}
	return engine.Diagnostic{
		Severity: engine.Error, Code: code, Summary: summary, Detail: detail,
		Subject: &r, In: fmt.Sprintf("task %q %q", t.Type.Name, t.Name), Task: address,
	}
}

// conditionFinding is the finding about a condition that does not hold.
func conditionFinding(t *engine.Task, code, summary string, c engine.Condition, address string, s *engine.Scope) engine.Diagnostic {
	text := "The condition does not hold."
	if v, ds := plainValue(c.Message, s, cty.String); v != cty.NilVal && !ds.HasErrors() {
		text = v.AsString()
	}
	d := taskFinding(t, code, summary, text, address, c.Condition)
	d.Values = c.Condition.Values(s)
	return d
}

// evalConditions evaluates them in order. open means that the value of one is not known yet.
func evalConditions(t *engine.Task, cs []engine.Condition, summary, address string, s *engine.Scope) (open bool, ds engine.Diagnostics) {
	for _, c := range cs {
		v, eds := c.Condition.Eval(s)
		if eds.HasErrors() {
			return open, eds
		}
		switch holds, known := boolOf(v); {
		case !known:
			open = true
		case !holds:
			return open, engine.Diagnostics{conditionFinding(t, CodeCondition, summary, c, address, s)}
		}
	}
	return open, nil
}

// argumentFinding turns an error of Type.Check into a finding at the argument.
func argumentFinding(t *engine.Task, err error, address string) engine.Diagnostics {
	if err == nil {
		return nil
	}
	if e, ok := err.(*engine.ArgError); ok {
		return engine.Diagnostics{taskFinding(t, codeArgument, "Invalid argument", e.Text, address, t.Args.Expr(e.Arg))}
	}
	return engine.Diagnostics{taskFinding(t, codeArgument, "Invalid argument", sentence(err.Error()), address, nil)}
}

// clusterWithPeers is the cluster with the peer URLs of all hosts.
func clusterWithPeers(p *engine.Program) engine.Cluster {
	c := p.Cluster
	if c.PeerURLs != nil {
		return c
	}
	c.PeerURLs = map[string][]string{}
	for _, h := range p.Hosts {
		c.PeerURLs[h.Name] = h.Member.PeerURLs
	}
	return c
}

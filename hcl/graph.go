package hcl

import (
	"maps"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/check"
	"github.com/etcdplay/etcdplay/hcl/scope"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// Node is one task in the graph of a playbook.
type Node struct {
	Name  string       `json:"name"`
	Type  string       `json:"type"`
	Phase string       `json:"phase,omitempty"`
	Place engine.Place `json:"place"`
	Uses  []string     `json:"uses,omitempty"` // tasks whose results it uses, also through locals
	Calls string       `json:"calls,omitempty"`
}

// Graph lists the tasks of a playbook in the order of the run, each with the earlier tasks
// whose results it uses.
func (p *Playbook) Graph() []Node {
	nodes := make([]Node, 0, len(p.Tasks))
	for _, t := range p.Tasks {
		n := Node{Name: t.Name, Type: t.Task.Type, Phase: t.Phase.Name, Place: t.In}
		var refs []scope.Reference
		for _, x := range taskExpressions(t) {
			if x != nil {
				refs = append(refs, p.usesOf(x).refs...)
			}
		}
		if !p.valid { // its locals may have a cycle
			refs = slices.DeleteFunc(refs, func(r scope.Reference) bool { return r.Root == "local" })
		}
		for _, name := range p.listTasks(refs) {
			if name != t.Name {
				n.Uses = append(n.Uses, name)
			}
		}
		if c := p.callees[t.Task]; c != nil {
			n.Calls = c.File.Name
		}
		nodes = append(nodes, n)
	}
	return nodes
}

// Types returns the types of the tasks of a playbook and of those that it calls, by name.
func (p *Playbook) Types() map[string]*engine.Type {
	types := map[string]*engine.Type{}
	for _, t := range p.Tasks {
		types[t.Task.Type] = t.Type
		if c := p.callees[t.Task]; c != nil {
			maps.Copy(types, c.Types())
		}
	}
	return types
}

// Runs reports whether a playbook, or one that it calls, has a task of the type.
func (p *Playbook) Runs(taskType string) bool { return p.Types()[taskType] != nil }

// Serves reports whether a playbook, or one that it calls, has a task whose type has the purpose.
func (p *Playbook) Serves(purpose engine.Purpose) bool {
	for _, t := range p.Types() {
		if t.Purpose == purpose {
			return true
		}
	}
	return false
}

// taskExpressions returns all expressions of a task and the when of its phase. Those that
// are not written are nil.
func taskExpressions(t *check.Task) []*syntax.Expr {
	list := append([]*syntax.Expr{t.Phase.When, t.On, t.OnEach, t.Parallel, t.Become, t.ForEach, t.When, t.Timeout}, t.Args...)
	for _, c := range slices.Concat(t.Pre, t.Post) {
		list = append(list, c.Condition, c.Message)
	}
	if r := t.Retry; r != nil {
		list = append(list, r.Attempts, r.Interval, r.Backoff, r.MaxInterval, r.Until)
	}
	return list
}

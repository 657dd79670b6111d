package hcl

import (
	"slices"
	"sync"

	"github.com/etcdplay/etcdplay/hcl/scope"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// uses is what an expression refers to. It is found once, since each round of a loop needs it.
type uses struct {
	refs  []scope.Reference
	tasks func() []string
}

// Tasks names the tasks whose results the value depends on, also through locals, in the order
// of their first mention.
func (u *uses) Tasks() []string { return u.tasks() }

// usesOf returns what an expression of the playbook refers to.
func (p *Playbook) usesOf(x *syntax.Expr) *uses {
	if known, ok := p.uses.Load(x); ok {
		return known.(*uses)
	}
	refs := scope.References(x.Expression)
	found, _ := p.uses.LoadOrStore(x, &uses{refs: refs, tasks: sync.OnceValue(func() []string { return p.listTasks(refs) })})
	return found.(*uses)
}

// listTasks takes the tasks of each local from that local's own list, so a chain of locals is followed once. The locals
// must have no cycle, which loading refuses.
func (p *Playbook) listTasks(refs []scope.Reference) (tasks []string) {
	isListed := map[string]bool{}
	add := func(names ...string) {
		for _, name := range names {
			if !isListed[name] {
				tasks, isListed[name] = append(tasks, name), true
			}
		}
	}
	for _, r := range refs {
		switch r.Root {
		case "task":
			add(r.Name)
		case "local":
			if x := p.Local(r.Name); x != nil {
				add(p.usesOf(x).Tasks()...)
			}
		}
	}
	return slices.Clip(tasks)
}

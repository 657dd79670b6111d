package hcl

import (
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/hcl/check"
	"github.com/etcdplay/etcdplay/hcl/scope"
)

func (e *expr) UsesAny(task string, results []string) bool {
	p := e.bindings.playbook
	if !slices.Contains(e.Tasks(), task) {
		return false
	}
	f := newResultFinder(p)
	f.add(e.x.Expression)
	return slices.ContainsFunc(f.listResults(p.Task(task)), func(name string) bool { return slices.Contains(results, name) })
}

// resultFinder collects what expressions refer to, also through locals.
type resultFinder struct {
	p      *Playbook
	locals map[string]bool
	refs   []scope.Reference
	// selected has the attributes that are taken from computed values, such as stdout in task.a[target.name].stdout
	// and in [for round in task.a : round.stdout].
	selected []string
}

func newResultFinder(p *Playbook) *resultFinder {
	return &resultFinder{p: p, locals: map[string]bool{}}
}

func (f *resultFinder) add(x hclsyntax.Expression) {
	scope.Visit(x, func(n hclsyntax.Node) {
		switch n := n.(type) {
		case *hclsyntax.RelativeTraversalExpr:
			f.addSelected(n.Traversal)
		case *hclsyntax.ScopeTraversalExpr:
			root := n.Traversal.RootName()
			if root == "local" && len(n.Traversal) > 2 {
				f.addSelected(n.Traversal[2:])
			} else if root == "each" || !slices.Contains(scope.Roots(), root) {
				f.addSelected(n.Traversal[1:])
			}
		}
	})
	for _, r := range scope.References(x) {
		f.refs = append(f.refs, r)
		if r.Root != "local" || f.locals[r.Name] {
			continue
		}
		f.locals[r.Name] = true
		if local := f.p.Local(r.Name); local != nil {
			f.add(local.Expression)
		}
	}
}

func (f *resultFinder) addSelected(steps hcl.Traversal) {
	for _, step := range steps {
		if name, ok := scope.StepName(step); ok {
			f.selected = append(f.selected, name)
		}
	}
}

// listResults returns the results of t that the expressions use. If they select none, they use all.
func (f *resultFinder) listResults(t *check.Task) (used []string) {
	position := 0 // of the result's name behind task.NAME
	if t.Looping() {
		position = 1
	}
	for _, r := range f.refs {
		if r.Root != "task" || r.Name != t.Name {
			continue
		}
		if len(r.Rest) > position {
			name, _ := scope.StepName(r.Rest[position])
			used = lists.AppendNew(used, name)
			continue
		}
		all := listResultNames(t)
		selected := lists.Filter(all, func(name string) bool { return slices.Contains(f.selected, name) })
		if len(selected) == 0 {
			return all
		}
		used = lists.AppendNew(used, selected...)
	}
	return used
}

func listResultNames(t *check.Task) []string {
	names := []string{"status"}
	for _, r := range t.Type.Results {
		names = append(names, r.Name)
	}
	if t.Callee != nil {
		for _, o := range t.Callee.Playbook.Outputs {
			names = append(names, o.Name)
		}
	}
	return names
}

package hcl

import (
	"slices"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/hcl/check"
	"github.com/etcdplay/etcdplay/hcl/scope"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// A task's results are recorded before any expression uses them. So the results that the playbook turns into secrets
// are found in its text: those that reach sensitive(), a sensitive output, or a sensitive variable of a called playbook.

// secretSources are the results and the variables of one playbook from which secrets are made.
type secretSources struct {
	p         *Playbook
	results   map[string][]string // by task
	variables map[string]bool
}

// findSecretSources returns the sources of secrets in p. outputs are those that its caller turns into secrets.
func (p *Playbook) findSecretSources(outputs []string) *secretSources {
	s := &secretSources{p: p, results: map[string][]string{}, variables: map[string]bool{}}
	written := p.Playbook.Playbook
	for _, v := range written.Variables {
		s.variables[v.Name] = v.Sensitive
	}
	for _, l := range written.Locals {
		s.addCallsIn(l.Expr, nil)
	}
	for _, o := range written.Outputs {
		s.addCallsIn(o.Value, nil)
		if o.Sensitive || slices.Contains(outputs, o.Name) {
			s.add(o.Value.Expression, nil)
		}
	}
	for _, t := range slices.Backward(p.Tasks) { // later tasks decide which outputs of a call are secrets
		for _, x := range slices.Concat(t.Args, []*syntax.Expr{t.ForEach, t.When}) {
			s.addCallsIn(x, t)
		}
		s.addPassedValues(t)
	}
	return s
}

// loopSource is the collection from which a loop's variable takes its values.
type loopSource struct {
	variable   string
	collection hclsyntax.Expression
}

// listTaskLoop returns the source of each in the task, which may be nil.
func listTaskLoop(t *check.Task) []loopSource {
	if t == nil || t.ForEach == nil {
		return nil
	}
	return []loopSource{{"each", t.ForEach.Expression}}
}

// addCallsIn adds the arguments of sensitive() in x, which belongs to the task t. Both may be nil.
func (s *secretSources) addCallsIn(x *syntax.Expr, t *check.Task) {
	if x == nil {
		return
	}
	var loops []*hclsyntax.ForExpr
	scope.Visit(x.Expression, func(n hclsyntax.Node) {
		if loop, isLoop := n.(*hclsyntax.ForExpr); isLoop {
			loops = append(loops, loop)
		}
		call, isCall := n.(*hclsyntax.FunctionCallExpr)
		if !isCall || call.Name != "sensitive" {
			return
		}
		around := listTaskLoop(t)
		for _, loop := range loops {
			if loop.Range().ContainsPos(call.NameRange.Start) {
				around = append(around, loopSource{loop.ValVar, loop.CollExpr})
			}
		}
		s.add(call, around)
	})
}

// addPassedValues adds the values that a call gives to variables from which the called playbook makes secrets.
func (s *secretSources) addPassedValues(t *check.Task) {
	callee, with := s.p.callees[t.Task], t.Arg("with")
	if callee == nil || with == nil {
		return
	}
	isSecret := callee.findSecretSources(s.results[t.Name]).variables
	items, isObject := check.CallItems(with)
	for _, item := range items {
		if isSecret[item.Name] {
			s.add(item.Expression, listTaskLoop(t))
		}
	}
	takesSecret := slices.ContainsFunc(t.Callee.Variables, func(v *check.Variable) bool { return isSecret[v.Name] })
	if !isObject && takesSecret {
		s.add(with.Expression, listTaskLoop(t))
	}
}

// add notes what a secret is made of. around are the loops in which it is written, the outermost first.
func (s *secretSources) add(secret hclsyntax.Expression, around []loopSource) {
	f := newResultFinder(s.p)
	f.add(secret)
	for _, loop := range slices.Backward(around) {
		if slices.ContainsFunc(f.refs, func(r scope.Reference) bool { return r.Root == loop.variable }) {
			f.add(loop.collection)
		}
	}
	for _, r := range f.refs {
		switch r.Root {
		case "var":
			s.variables[r.Name] = true
		case "task":
			s.results[r.Name] = lists.AppendNew(s.results[r.Name], f.listResults(s.p.Task(r.Name))...)
		}
	}
}

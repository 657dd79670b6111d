package hcl

import (
	"bytes"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/hcl/check"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// A timeout that somebody has chosen limits a whole task, and a shipped default does not: see
// engine.Task.TimeoutIsDefault. This file follows a value back through calls to where it was written.

// call is the task that calls a playbook, with the bindings of its own playbook. It is zero for the playbook of a run.
type call struct {
	bindings *bindings
	task     *check.Task
}

// isShippedDefault reports whether x, which may be nil, is only a variable whose value no operator and no site has chosen.
func (bound *bindings) isShippedDefault(x *syntax.Expr) bool {
	if x == nil {
		return false
	}
	refs := bound.playbook.usesOf(x).refs
	if _, isName := x.Expression.(*hclsyntax.ScopeTraversalExpr); !isName || len(refs) != 1 {
		return false
	}
	switch name := refs[0].Name; refs[0].Root {
	case "local":
		return bound.isShippedDefault(bound.playbook.Local(name))
	case "var":
		return bound.hasShippedDefault(name)
	}
	return false
}

func (bound *bindings) hasShippedDefault(variable string) bool {
	isDefault := func(in engine.Input) bool { return in.Name == variable && in.Source == "default" }
	if slices.ContainsFunc(bound.inputs, isDefault) {
		return bound.playbook.loader.isShippedVariable(bound.playbook.Variable(variable).Variable)
	}
	caller := bound.caller
	if caller.task == nil || caller.task.Arg("with") == nil {
		return false
	}
	items, computed := caller.bindings.playbook.listPassed(caller.task.Arg("with"))
	passed := lists.Filter(items, func(x *syntax.Expr) bool { return x.Name == variable })
	return len(computed) == 0 && len(passed) > 0 && caller.bindings.isShippedDefault(passed[len(passed)-1])
}

// isShippedVariable reports whether a variable is declared as in a shipped file, which also holds in a copy that has
// left it alone. A later release may have added sentences to the description, which is the last argument.
func (s *loader) isShippedVariable(v *syntax.Variable) bool {
	if isShipped(v.File.Name) {
		return true
	}
	if s.shipped == nil || v.Description == "" {
		return false
	}
	words := func(text []byte) string { return strings.Join(strings.Fields(string(text)), " ") }
	header := []byte("variable " + strconv.Quote(v.Name))
	declaration := strings.TrimSuffix(words(v.Block.Range().SliceBytes(v.File.Source)), `" }`)
	if known, ok := s.shippedVariables.Load(declaration); ok {
		return known.(bool)
	}
	isFound := false
	_ = fs.WalkDir(s.shipped, ".", func(path string, _ fs.DirEntry, _ error) error { // the function returns no error
		text, _ := fs.ReadFile(s.shipped, path) // a directory has none
		isFound = isFound || (bytes.Contains(text, header) && strings.Contains(words(text), declaration))
		return nil
	})
	s.shippedVariables.Store(declaration, isFound)
	return isFound
}

package hcl

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// maxCallDepth is how many playbooks can call each other in a row. If the shipped playbooks get a further level,
// this must grow too, so that the callers of sites still fit.
const maxCallDepth = 6

// loadCallees loads the playbooks that tasks call.
func (s *loader) loadCallees(p *Playbook, decoded *syntax.Playbook, stack []string) engine.Diagnostics {
	found := s.checkWayBack(decoded)
	for _, ph := range decoded.Phases {
		for _, t := range ph.All() {
			if ty := s.types.Type(t.Type); ty == nil || ty.Role != engine.Calls {
				continue
			}
			x := t.Arg("source")
			if x == nil {
				continue
			}
			callee, d := s.loadCallee(x, t, stack)
			if d != nil {
				found = append(found, *d)
			}
			if callee != nil {
				p.callees[t] = callee
			}
		}
	}
	return found
}

// loadCallee loads the playbook that the source argument x of a task names. stack holds
// the files that led to it.
func (s *loader) loadCallee(x *syntax.Expr, t *syntax.Task, stack []string) (*Playbook, *engine.Diagnostic) {
	finding := func(code diag.Code, summary, format string, args ...any) *engine.Diagnostic {
		return new(diag.New(code, summary, x.Range(), x.Place, format, args...))
	}
	name, ok := literalString(x.Expression)
	switch {
	case !ok:
		return nil, finding(diag.NotLiteral, "Literal required",
			"source must be a string in quotes, because the called playbook is read before any name has a value.")
	case name == "" || filepath.IsAbs(name):
		return nil, finding(diag.CallUnreadable, "Relative path required", "source must be a path relative to the file that it is written in, for example \"scale.hcl\".")
	}
	var warning *engine.Diagnostic
	folder, _, _ := s.readBeside(x.File.Folder(), name) // an error is reported below
	path := filepath.Join(folder, filepath.FromSlash(name))
	if strings.HasPrefix(name, Shipped+"/") {
		path = name
	} else if shipped := s.findShipped(path, name); shipped != "" {
		if _, err := s.read(path + ".hcl"); err == nil && !slices.Contains(stack, path+".hcl") {
			warning = new(diag.Warn(*finding(diag.CallUnreadable, "A file of that name is not used",
				"This calls the playbook that comes with etcdplay, not %s.hcl. Write source = \"%s.hcl\" for the file, or %q.", path, name, shipped)))
		}
		path = shipped
	}
	if i := slices.Index(stack, path); i >= 0 {
		return nil, finding(diag.CallCycle, "Playbook calls itself", "%s calls itself: %s. Remove one of these calls.",
			path, strings.Join(append(slices.Clone(stack[i:]), path), " -> "))
	}
	callee, known := s.loaded[path]
	height := 1
	if callee != nil {
		height = callee.callHeight()
	}
	if len(stack)+height > maxCallDepth {
		return nil, finding(diag.CallDepth, "Too many nested calls", "Playbooks can call each other up to %d levels deep, and %s exceeds that: %s.",
			maxCallDepth, path, strings.Join(append(slices.Clone(stack), path), " -> "))
	}
	if known {
		return callee, warning // nil if it has errors, which were reported
	}
	src, err := s.read(path)
	if err != nil && s.shipped != nil && !strings.ContainsAny(name, `/\.`) {
		return nil, finding(diag.CallUnreadable, "Called playbook cannot be read", "There is no file %s, and etcdplay has no playbook of that name.%s", path, s.suggestShipped(name))
	}
	if err != nil {
		return nil, finding(diag.CallUnreadable, "Called playbook cannot be read", "%s: %s.", path, withoutPath(err))
	}
	callee, found := s.loadPlaybook(path, src, stack)
	s.loaded[path] = callee
	s.calleeFindings = append(s.calleeFindings, found...)
	return callee, warning
}

// findShipped returns the path of the shipped playbook that source names; "" if it names none, or if there
// is a file at path, which source means otherwise.
func (s *loader) findShipped(path, source string) string {
	if s.shipped == nil || strings.ContainsAny(source, `/\.`) {
		return ""
	}
	shipped := Shipped + "/" + source + ".hcl"
	if _, err := s.read(shipped); err != nil {
		return ""
	}
	if _, err := s.read(path); err == nil {
		return ""
	}
	return shipped
}

// Calls reports whether the playbook calls the one at this path, directly or through others.
func (p *Playbook) Calls(path string) bool {
	for _, callee := range p.callees {
		if callee.File.Name == path || callee.Calls(path) {
			return true
		}
	}
	return false
}

// callHeight returns the length of the longest chain of calls that starts with this
// playbook, itself included.
func (p *Playbook) callHeight() int {
	most := 0
	for _, c := range p.callees {
		most = max(most, c.callHeight())
	}
	return most + 1
}

// literalString returns the value of a string without interpolation; ok is false for any
// other expression.
func literalString(x hclsyntax.Expression) (s string, ok bool) {
	t, ok := x.(*hclsyntax.TemplateExpr)
	if !ok || !t.IsStringLiteral() {
		return "", false
	}
	v, found := t.Value(nil)
	if found.HasErrors() || v.Type() != cty.String || !v.IsKnown() || v.IsNull() {
		return "", false
	}
	return v.AsString(), true
}

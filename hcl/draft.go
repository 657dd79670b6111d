package hcl

import (
	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/eval"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// Draft returns the value as far as it is known: see engine.UnknownText.
func (e *expr) Draft(s *engine.Scope) cty.Value { return e.bindings.on(s).draft(e.x, s) }

func (bound *bindings) draft(x *syntax.Expr, s *engine.Scope) cty.Value {
	if x == nil {
		return cty.StringVal(engine.UnknownText)
	}
	p := bound.playbook
	ctx, _ := valueSource{bindings: bound, file: x.File, scope: s}.evalContext(p.usesOf(x).refs) // what has failed is unknown
	load := func(path string) (*eval.Template, error) { return p.loader.templates.Load(x.File.Folder(), path) }
	return eval.Draft(x.Expression, ctx, load, func(local string) cty.Value { return bound.draft(p.Local(local), s) })
}

// ListSensitiveParts returns the sensitive values from which the expression puts its text together.
func (e *expr) ListSensitiveParts(s *engine.Scope) []string {
	return e.bindings.on(s).listSensitiveParts(e.x, s)
}

func (bound *bindings) listSensitiveParts(x *syntax.Expr, s *engine.Scope) []string {
	if x == nil {
		return nil
	}
	p := bound.playbook
	ctx, _ := valueSource{bindings: bound, file: x.File, scope: s}.evalContext(p.usesOf(x).refs) // what has failed is unknown
	load := func(path string) (*eval.Template, error) { return p.loader.templates.Load(x.File.Folder(), path) }
	return eval.ListSensitiveParts(x.Expression, ctx, load, func(local string) []string { return bound.listSensitiveParts(p.Local(local), s) })
}

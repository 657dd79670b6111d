package hcl

import (
	"bytes"
	"io/fs"
	"path/filepath"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/hcl/scope"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// templateCall is a call of templatefile with a literal path.
type templateCall struct {
	name string
	file *syntax.File
}

// findOwnTemplates returns the site's templates for the arguments of each task, by the name of the task.
func (s *loader) findOwnTemplates(p *Playbook) map[string][]engine.OwnTemplate {
	found := map[string][]engine.OwnTemplate{}
	for _, t := range p.Tasks {
		if t.Type == nil {
			continue
		}
		for _, arg := range t.Type.Args {
			for _, call := range p.listTemplateCalls(t.Arg(arg.Name), map[string]bool{}) {
				if own, isOwn := s.judgeTemplate(call); isOwn {
					own.Arg = arg.Name
					found[t.Name] = lists.AppendNew(found[t.Name], own)
				}
			}
		}
	}
	return found
}

// listTemplateCalls returns the calls in an expression, which may be nil, and in the locals that it uses.
func (p *Playbook) listTemplateCalls(x *syntax.Expr, seenLocals map[string]bool) (calls []templateCall) {
	if x == nil {
		return nil
	}
	scope.Visit(x.Expression, func(n hclsyntax.Node) {
		call, isCall := n.(*hclsyntax.FunctionCallExpr)
		if !isCall || call.Name != "templatefile" || len(call.Args) == 0 {
			return
		}
		if name, isLiteral := literalString(call.Args[0]); isLiteral {
			calls = append(calls, templateCall{name, x.File})
		}
	})
	for _, v := range scope.Variables(x.Expression) {
		if v.RootName() != "local" || len(v) < 2 {
			continue
		}
		if step, isName := v[1].(hcl.TraverseAttr); isName && !seenLocals[step.Name] {
			seenLocals[step.Name] = true
			calls = append(calls, p.listTemplateCalls(p.Local(step.Name), seenLocals)...)
		}
	}
	return calls
}

// judgeTemplate reports whether the site has its own template for a call. An unchanged copy of a shipped one is not its own.
func (s *loader) judgeTemplate(call templateCall) (own engine.OwnTemplate, isOwn bool) {
	if isShipped(call.name) {
		return own, false
	}
	file := filepath.Join(call.file.Folder(), filepath.FromSlash(call.name))
	if text, exists := s.sources[file]; exists && !s.equalsShipped(call.name, text) {
		return engine.OwnTemplate{Path: file}, true
	}
	caller := call.file.Main()
	if !s.equalsShipped(filepath.Base(caller.Name), caller.Source) {
		return own, false
	}
	for _, folder := range s.siteFolders {
		file := filepath.Join(folder, filepath.FromSlash(call.name))
		if text, err := s.read(file); err == nil && !s.equalsShipped(call.name, text) {
			return engine.OwnTemplate{Path: file, PassedOverBy: caller.Name}, true
		}
	}
	return own, false
}

// equalsShipped reports whether text is that of the shipped file with this name.
func (s *loader) equalsShipped(name string, text []byte) bool {
	if s.shipped == nil {
		return false
	}
	shipped, err := fs.ReadFile(s.shipped, name)
	return err == nil && bytes.Equal(text, shipped)
}

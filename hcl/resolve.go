package hcl

import (
	"fmt"
	"path"
	"path/filepath"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/hashicorp/hcl/v2/hclwrite"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
	"github.com/etcdplay/etcdplay/hcl/scope"
	"github.com/etcdplay/etcdplay/hcl/syntax"
)

// Resolve returns the text of an equivalent playbook without extends and include. For a site playbook
// that is its base, with the changes applied and a comment at each; a playbook of one file, or
// one whose files cannot be read or merged, is returned as it is. Paths in the text are relative to dir, the lowest
// folder that contains all its files.
func (p *Playbook) Resolve() (text []byte, dir string, found engine.Diagnostics) {
	dir = filepath.Dir(p.File.Name)
	if !p.whole || (p.Site == nil && len(p.File.WithFragments()) == 1) {
		return p.File.Source, dir, nil
	}
	dir, err := p.commonFolder()
	if err != nil {
		return nil, dir, engine.Diagnostics{diag.Bare(diag.FileUnreadable, "No common directory", "%s", err.Error())}
	}
	paths := map[*syntax.File][]syntax.Edit{}
	var layers []string
	for layer := p.Playbook.Playbook; layer != nil; layer = layer.Base {
		for _, f := range layer.File.WithFragments() {
			m := pathMover{here: dir == ".", from: f.Folder(), borrowed: p.loader.borrowed}
			if m.to, err = relativeFolder(dir, f); err != nil {
				return nil, dir, engine.Diagnostics{diag.Bare(diag.FileUnreadable, "No common directory", "%s", err.Error())}
			}
			if m.to != "." {
				_ = hclsyntax.VisitAll(f.Body, m.visitNode) // visitNode returns no findings
				paths[f] = m.edits
			}
		}
		layers = append(layers, fmt.Sprintf("%s %s (%s)", layer.Header.Name, layer.Header.Version, layer.File.Name))
	}
	for _, t := range p.Tasks {
		x := t.Arg("source")
		if x == nil || p.callees[t.Task] == nil {
			continue
		}
		if to, err := relativeFolder(dir, x.File); err == nil && to != "." {
			if isShipped(p.callees[t.Task].File.Name) {
				to = Shipped
			}
			name, ok := literalString(x.Expression)
			if byName := p.callees[t.Task].File.Name == Shipped+"/"+name+".hcl"; ok && !byName {
				paths[x.File] = append(paths[x.File], replaceRange(x.Range(), diag.Quote(relocatePath(to, name))))
			}
		}
	}
	head := []string{
		"Resolved from " + strings.Join(layers, ", which extends ") + ".",
		fmt.Sprintf("Keep this file in the directory %q: its paths are relative to that directory.", filepath.ToSlash(dir)),
	}
	out, found := formatWith(p.File.Name, syntax.Resolve(p.Playbook.Playbook, paths, head), hclwrite.Format)
	return out, dir, found
}

// commonFolder returns the lowest folder that contains all files of the playbook.
func (p *Playbook) commonFolder() (string, error) {
	dir := filepath.Dir(p.File.Name)
	for layer := p.Playbook.Playbook; layer != nil; layer = layer.Base {
		for {
			to, err := relativeFolder(dir, layer.File)
			if err != nil {
				return dir, err
			}
			if to != ".." && !strings.HasPrefix(to, "../") {
				break
			}
			dir = filepath.Join(dir, "..")
		}
	}
	return dir, nil
}

// relativeFolder returns the path from a folder to the folder of a file, with slashes.
func relativeFolder(from string, file *syntax.File) (string, error) {
	to := file.Folder()
	if isShipped(file.Name) {
		return filepath.ToSlash(to), nil
	}
	if filepath.IsAbs(from) == filepath.IsAbs(to) && !strings.HasPrefix(filepath.Clean(from), "..") {
		w, err := filepath.Rel(from, to)
		return filepath.ToSlash(w), err
	}
	from, err := filepath.Abs(from)
	if err != nil {
		return "", err
	}
	if to, err = filepath.Abs(to); err != nil {
		return "", err
	}
	w, err := filepath.Rel(from, to)
	return filepath.ToSlash(w), err
}

// isShipped reports whether a file comes with the program.
func isShipped(file string) bool { return strings.HasPrefix(filepath.ToSlash(file), Shipped+"/") }

// relocatePath returns the path of a file that a playbook in the folder to calls name.
func relocatePath(to, name string) string {
	if isShipped(name) {
		return name
	}
	return path.Join(to, name)
}

func replaceRange(r hcl.Range, text string) syntax.Edit {
	return syntax.Edit{Start: r.Start.Byte, End: r.End.Byte, Text: text}
}

// pathMover collects the edits that keep the paths in a file valid in another folder.
type pathMover struct {
	here     bool            // the other folder is the working directory, "."
	to       string          // path from the other folder to that of the file
	from     string          // the folder of the file
	borrowed map[string]bool // see loader
	edits    []syntax.Edit
}

func (m *pathMover) visitNode(n hclsyntax.Node) hcl.Diagnostics {
	switch n := n.(type) {
	case *hclsyntax.FunctionCallExpr:
		if n.Name != "templatefile" && n.Name != "file" || len(n.Args) == 0 {
			break
		}
		if name, ok := literalString(n.Args[0]); ok {
			if m.borrowed[filepath.Join(m.from, name)] {
				name = Shipped + "/" + name
			}
			m.edits = append(m.edits, replaceRange(n.Args[0].Range(), diag.Quote(relocatePath(m.to, name))))
		}
	case *hclsyntax.Attribute:
		for _, x := range scope.Mentions(n.Expr) {
			m.movePathReference(x)
		}
	}
	return nil
}

// movePathReference replaces a reference to path.playbook, or to path as a whole.
func (m *pathMover) movePathReference(x hclsyntax.Expression) {
	if s, ok := x.(*hclsyntax.SplatExpr); ok {
		x = s.Source
	}
	t, ok := x.(*hclsyntax.ScopeTraversalExpr)
	if !ok || t.Traversal.RootName() != "path" {
		return
	}
	value := diag.Quote(m.to)
	if !strings.HasPrefix(m.to, Shipped) {
		value = `"${path.playbook}/` + strings.TrimPrefix(diag.Quote(m.to), `"`)
		if m.here {
			value = "trimprefix(" + value + `, "./")`
		}
	}
	if len(t.Traversal) > 1 {
		m.edits = append(m.edits, replaceRange(hcl.RangeBetween(t.Traversal[0].SourceRange(), t.Traversal[1].SourceRange()), value))
		return
	}
	m.edits = append(m.edits, replaceRange(t.SrcRange, "{ playbook = "+value+" }"))
}

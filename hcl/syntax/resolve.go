package syntax

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/hcl/diag"
)

// Edit replaces a part of a file by another text.
type Edit struct {
	Start, End int // bytes
	Text       string
}

// Resolve returns the text of a merged playbook without extends and include: the file of the lowest
// base, edited as the site playbooks say, with a comment at each change. paths are edits
// that adapt relative paths in each file to the folder of the result. head becomes
// comment lines at the top. The result is not formatted.
func Resolve(p *Playbook, paths map[*File][]Edit, head []string) []byte {
	root := p
	for root.Base != nil {
		root = root.Base
	}
	r := &resolver{p: p, root: root, paths: paths, edits: map[*File][]Edit{}}
	for _, b := range root.File.Body.Blocks {
		if b.Type == "playbook" {
			r.replaceBlock(b, r.playbookBlock(head))
		}
	}
	for _, v := range p.Variables {
		if v.File.Main() == root.File {
			r.addEdits(v.File, r.variableEdits(v)...)
		}
	}
	r.insertAddedPhases()
	for _, ph := range root.Phases {
		r.editPhase(ph)
	}
	headline := r.replaceHeadline()
	var out bytes.Buffer
	out.WriteString(r.splicedText(root.File, nil))
	out.WriteString("\n")
	for _, text := range r.addedDeclarations(p) {
		out.WriteString("\n" + text + "\n")
	}
	out.WriteString(headline)
	return out.Bytes()
}

type resolver struct {
	p, root *Playbook
	paths   map[*File][]Edit
	edits   map[*File][]Edit // of the root's file and its fragments
}

func (r *resolver) addEdits(f *File, edits ...Edit) { r.edits[f] = append(r.edits[f], edits...) }

func (r *resolver) replaceBlock(b *hclsyntax.Block, text string) {
	r.addEdits(r.findFile(b.TypeRange), Edit{b.TypeRange.Start.Byte, b.CloseBraceRange.End.Byte, text})
}

// insertAbove inserts a text above a line and its comments.
func (r *resolver) insertAbove(line hcl.Range, text string) {
	f := r.findFile(line)
	at := leadingCommentStart(f, line.Start.Byte)
	if at == 0 && f.parent != nil { // a comment above the include is about this line too
		r.insertAbove(f.include.TypeRange, text)
		return
	}
	r.addEdits(f, Edit{at, at, text})
}

// editedText returns a part of a file with the edits applied. An edit inside another is
// ignored; several at the same position are applied in their order.
func (r *resolver) editedText(f *File, start, end int, edits []Edit) string {
	all := slices.Concat(edits, r.paths[f], f.renames)
	slices.SortStableFunc(all, func(a, b Edit) int {
		switch {
		case a.Start != b.Start:
			return a.Start - b.Start
		case a.Start == a.End || b.Start == b.End:
			return (a.End - a.Start) - (b.End - b.Start) // insertions come before replacements
		}
		return b.End - a.End
	})
	var out strings.Builder
	at := start
	for _, e := range all {
		if e.Start < at || e.End > end {
			continue
		}
		out.Write(f.Source[at:e.Start])
		out.WriteString(e.Text)
		at = e.End
	}
	out.Write(f.Source[at:end])
	return out.String()
}

// playbookBlock returns the playbook block of the result.
func (r *resolver) playbookBlock(head []string) string {
	var b strings.Builder
	for _, line := range head {
		b.WriteString(commentLine("%s", line))
	}
	h := r.p.Header
	fmt.Fprintf(&b, "playbook %s {\nlanguage = %d\n", diag.Quote(h.Name), h.Language)
	for _, a := range [][2]string{{"required_version", h.RequiredVersion}, {"version", h.Version}, {"description", h.Description}} {
		if a[1] != "" {
			fmt.Fprintf(&b, "%s = %s\n", a[0], diag.Quote(a[1]))
		}
	}
	b.WriteString("}")
	return b.String()
}

// commentLine returns a comment on a line of its own.
func commentLine(format string, args ...any) string {
	return "# " + strings.Join(strings.Fields(diag.Clean(fmt.Sprintf(format, args...))), " ") + "\n"
}

func fileAndLine(r hcl.Range) string { return fmt.Sprintf("%s line %d", r.Filename, r.Start.Line) }

// variableEdits returns the edits that write a preset into a variable block.
func (r *resolver) variableEdits(v *Variable) []Edit {
	if !v.Preset {
		return nil
	}
	x := v.Default
	e := openOneLineBlock(v.Block)
	if old := v.Block.Body.Attributes["default"]; old != nil {
		if at := old.SrcRange.Start.Byte; v.Block.Body.Attributes["type"] == nil && v.Type != nil { // the preset may not show it
			e = append(e, Edit{at, at, "type = " + hcl.ExprAsKeyword(v.Type.Expression) + "\n"})
		}
		e = append(e, r.replaceAttribute(v.File, old, "preset", x.NameRange, "default = "+r.expressionText(x)+trailingComment(x.File, x.Range().End.Byte)))
	} else {
		e = append(e, appendToBlock(v.Block, commentLine("preset at %s", fileAndLine(x.NameRange))+"default = "+r.expressionText(x)+"\n"))
	}
	return e
}

// expressionText returns the text of an expression, with the edits of its file.
func (r *resolver) expressionText(x *Expr) string {
	g := x.Range()
	return strings.TrimRight(r.editedText(x.File, g.Start.Byte, g.End.Byte, nil), "\n")
}

// openOneLineBlock adds line breaks inside the braces of a block that is written on one
// line, so that arguments can be added.
func openOneLineBlock(b *hclsyntax.Block) []Edit {
	if b.OpenBraceRange.Start.Line != b.CloseBraceRange.Start.Line {
		return nil
	}
	open, shut := b.OpenBraceRange.End.Byte, b.CloseBraceRange.Start.Byte
	return []Edit{{open, open, "\n"}, {shut, shut, "\n"}}
}

// appendToBlock inserts a text at the end of a block.
func appendToBlock(b *hclsyntax.Block, text string) Edit {
	return Edit{b.CloseBraceRange.Start.Byte, b.CloseBraceRange.Start.Byte, text}
}

// replaceAttribute replaces an argument and the comment after it. A comment above says
// what (verb) was done where, and the old value if it is short.
func (r *resolver) replaceAttribute(f *File, old *hclsyntax.Attribute, verb string, where hcl.Range, text string) Edit {
	start, end := old.SrcRange.Start.Byte, old.SrcRange.End.Byte
	was := strings.TrimSpace(string(f.Source[old.Expr.Range().Start.Byte:old.Expr.Range().End.Byte]))
	comment := fmt.Sprintf("%s at %s", verb, fileAndLine(where))
	if !strings.Contains(was, "\n") && len(was) <= 60 {
		comment += "; was " + was
	}
	end += len(trailingComment(f, end))
	if strings.HasSuffix(string(f.Source[:end]), "\n") {
		text += "\n" // a heredoc includes the line break after it
	}
	return Edit{start, end, commentLine("%s", comment) + text}
}

// trailingComment returns the comment that follows this byte on the same line, or "".
func trailingComment(f *File, at int) string {
	line, _, _ := bytes.Cut(f.Source[at:], []byte("\n"))
	if at > 0 && f.Source[at-1] == '\n' {
		return ""
	}
	if s := bytes.TrimLeft(line, " \t"); bytes.HasPrefix(s, []byte("#")) || bytes.HasPrefix(s, []byte("//")) {
		return string(line)
	}
	return ""
}

// leadingCommentStart returns where the comments directly above the line of this byte
// start; without any, the start of the line.
func leadingCommentStart(f *File, at int) int {
	start := bytes.LastIndexByte(f.Source[:at], '\n') + 1
	for start > 0 {
		above := bytes.LastIndexByte(f.Source[:start-1], '\n') + 1
		s := bytes.TrimLeft(f.Source[above:start], " \t")
		if !bytes.HasPrefix(s, []byte("#")) && !bytes.HasPrefix(s, []byte("//")) {
			break
		}
		start = above
	}
	return start
}

// addedDeclarations returns the variable, locals and output blocks that site playbooks
// add.
func (r *resolver) addedDeclarations(p *Playbook) []string {
	if p.Base == nil {
		return nil
	}
	texts := r.addedDeclarations(p.Base)
	for _, f := range p.File.WithFragments() {
		for _, b := range f.Body.Blocks {
			if !isDeclaration(b) {
				continue
			}
			var edits []Edit
			for _, v := range r.p.Variables {
				if v.Block == b {
					edits = r.variableEdits(v)
				}
			}
			texts = append(texts, r.addedBlock(f, b, edits))
		}
	}
	return texts
}

// addedBlock returns a block that a site playbook adds, with the comments above it.
func (r *resolver) addedBlock(f *File, b *hclsyntax.Block, edits []Edit) string {
	start := b.TypeRange.Start.Byte
	lead := string(f.Source[leadingCommentStart(f, start):start])
	if !strings.Contains(lead, "\n") {
		lead = "" // indentation
	}
	return strings.TrimRight(lead, " \t") + commentLine("added at %s", fileAndLine(headerRange(b))) + r.editedText(f, start, b.CloseBraceRange.End.Byte, edits)
}

package inventory

import (
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// findParent returns the block of the cluster, or the member block of the correction's host, in the text as
// it is now; nil if there is none.
func (e *editor) findParent(c Correction) *hclsyntax.Block {
	if c.Host == "" {
		return e.findTopBlock("cluster", e.cluster)
	}
	if host := e.findTopBlock("host", c.Host); host != nil {
		return findBlock(host.Body, "member")
	}
	return nil
}

func (e *editor) findTopBlock(kind, name string) *hclsyntax.Block {
	file, found := hclsyntax.ParseConfig([]byte(e.text), "", hcl.InitialPos)
	if found.HasErrors() {
		return nil
	}
	return findBlock(file.Body.(*hclsyntax.Body), kind, name)
}

// setInBlock changes, adds or removes an argument of a block such as tls. It adds a block that is missing.
func (e *editor) setInBlock(c Correction) error {
	parent := e.findParent(c)
	if parent == nil {
		return errUnusualForm
	}
	b := findBlock(parent.Body, c.Block)
	if b == nil {
		return e.appendLines(parent, "", c.Block+" {", "  "+c.String(), "}")
	}
	switch a := b.Body.Attributes[c.Name]; {
	case a == nil:
		if err := e.appendLines(b, c.String()); err != nil {
			return err
		}
		e.alignLastArguments(findBlock(e.findParent(c).Body, c.Block))
	case c.Values[0] != "":
		e.splice(a.Expr.Range().Start.Byte, a.Expr.Range().End.Byte, c.valueText())
	default:
		start, end := e.lineAt(a.SrcRange.Start.Byte)
		if strings.TrimSpace(e.text[start:a.SrcRange.Start.Byte]+e.text[a.SrcRange.End.Byte:end]) != "" { // such as a comment, which stays
			start, end = a.SrcRange.Start.Byte, a.SrcRange.End.Byte
		}
		e.splice(start, end, "")
	}
	return nil
}

// appendLines adds lines at the end of a block whose closing brace begins a line.
func (e *editor) appendLines(b *hclsyntax.Block, lines ...string) error {
	start, _ := e.lineAt(b.CloseBraceRange.Start.Byte)
	indent, lineEnd := e.text[start:b.CloseBraceRange.Start.Byte], "\n"
	if strings.TrimSpace(indent) != "" {
		return errUnusualForm
	}
	if strings.HasSuffix(e.text[:start], "\r\n") {
		lineEnd = "\r\n"
	}
	var text strings.Builder
	for _, line := range lines {
		if line != "" {
			text.WriteString(indent + "  " + line)
		}
		text.WriteString(lineEnd)
	}
	e.splice(start, start, text.String())
	return nil
}

// alignLastArguments puts the equals signs of the last lines of a block into one column, as etcdplay fmt does.
func (e *editor) alignLastArguments(b *hclsyntax.Block) {
	all := sortedAttributes(b.Body)
	first, width := len(all)-1, len(all[len(all)-1].Name)
	for ; first > 0 && all[first-1].SrcRange.Start.Line == all[first].SrcRange.Start.Line-1; first-- {
		width = max(width, len(all[first-1].Name))
	}
	for i := len(all) - 1; i >= first; i-- { // from the end, so that the ranges stay valid
		if from, to := all[i].NameRange.End.Byte, all[i].EqualsRange.Start.Byte; strings.TrimSpace(e.text[from:to]) == "" {
			e.splice(from, to, strings.Repeat(" ", width-len(all[i].Name)+1))
		}
	}
}

// addMissing adds an argument after the last one of its block. It also adds a member block that is missing.
func (e *editor) addMissing(c Correction) error {
	if c.Host != "" && e.findParent(c) == nil {
		if err := e.addMemberBlock(c.Host); err != nil {
			return err
		}
	}
	e.unfold(e.findParent(c))
	b := e.findParent(c)
	switch {
	case b == nil:
		return errUnusualForm
	case c.Block != "":
		return e.setInBlock(c)
	case len(b.Body.Attributes) == 0:
		return e.appendLines(b, c.String())
	}
	all := sortedAttributes(b.Body)
	last := all[len(all)-1].SrcRange
	_, end := e.lineAt(last.End.Byte - 1)
	e.splice(end, end, e.indentAt(last.Start.Byte)+c.String()+e.lineEnd())
	if e.find(c) == nil { // the line is inside a comment
		return errUnusualForm
	}
	e.alignLastArguments(e.findParent(c))
	return nil
}

func (e *editor) addMemberBlock(host string) error {
	e.unfold(e.findTopBlock("host", host))
	b := e.findTopBlock("host", host)
	if b == nil {
		return errUnusualForm
	}
	return e.appendLines(b, "", "member {", "}")
}

// unfold spreads a block that is written on one line over several, so that more can be added. b may be nil.
func (e *editor) unfold(b *hclsyntax.Block) {
	if b == nil || b.OpenBraceRange.Start.Line != b.CloseBraceRange.Start.Line {
		return
	}
	from, to := b.OpenBraceRange.End.Byte, b.CloseBraceRange.Start.Byte
	newLine := e.lineEnd() + e.indentAt(b.TypeRange.Start.Byte)
	text := newLine
	if body := strings.TrimSpace(e.text[from:to]); body != "" {
		text += "  " + body + newLine
	}
	e.splice(from, to, text)
}

// indentAt returns the white space at the start of the line that has this byte.
func (e *editor) indentAt(at int) string {
	start, _ := e.lineAt(at)
	line := e.text[start:at]
	return strings.TrimSuffix(line, strings.TrimLeft(line, " \t"))
}

func (e *editor) lineEnd() string {
	if strings.Contains(e.text, "\r\n") {
		return "\r\n"
	}
	return "\n"
}

package inventory

import (
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
)

// findParent returns the block of the cluster, or the member block of the correction's host, in the text as
// it is now; nil if there is none.
func (e *editor) findParent(c Correction) *hclsyntax.Block {
	file, found := hclsyntax.ParseConfig([]byte(e.text), "", hcl.InitialPos)
	if found.HasErrors() {
		return nil
	}
	top := file.Body.(*hclsyntax.Body)
	if c.Host == "" {
		return findBlock(top, "cluster", e.cluster)
	}
	if host := findBlock(top, "host", c.Host); host != nil {
		return findBlock(host.Body, "member")
	}
	return nil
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

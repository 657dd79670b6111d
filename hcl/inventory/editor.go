package inventory

import (
	"errors"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// editor changes values in the text of a file that was loaded. It works on the bytes as they are on
// disk, with byte order mark and line ends, which hclwrite would lay out anew.
type editor struct {
	text, old string
	cluster   string
	endsWithR bool // lines end with \r alone, which the parser does not take
}

var errUnusualForm = errors.New("it is written in an unusual form")

func newEditor(text []byte, cluster string) *editor {
	e := &editor{text: string(text), cluster: cluster}
	if e.endsWithR = !strings.Contains(e.text, "\n"); e.endsWithR {
		e.text = strings.ReplaceAll(e.text, "\r", "\n")
	}
	e.old = e.text
	return e
}

func (e *editor) bytes() []byte {
	text := alignComments(e.old, e.text)
	if e.endsWithR {
		text = strings.ReplaceAll(text, "\n", "\r")
	}
	return []byte(text)
}

// find returns the value of the argument in the text as it is now; nil if there is none.
func (e *editor) find(c Correction) hclsyntax.Expression {
	if b := e.findParent(c); b != nil && b.Body.Attributes[c.Name] != nil {
		return b.Body.Attributes[c.Name].Expr
	}
	return nil
}

// correct changes one argument; a list one element at a time.
func (e *editor) correct(c Correction) error {
	if c.addsHost {
		e.appendHost(c)
		return nil
	}
	if c.isMissing {
		return e.addMissing(c)
	}
	if c.Block != "" {
		return e.setInBlock(c)
	}
	if !c.IsList {
		return e.replaceString(e.find(c), c.Values[0])
	}
	for now := slices.Clone(c.old); !slices.Equal(now, c.Values); {
		list, ok := e.find(c).(*hclsyntax.TupleConsExpr)
		if !ok || len(list.Exprs) != len(now) {
			return errUnusualForm
		}
		gone := slices.IndexFunc(now, func(v string) bool { return !slices.Contains(c.Values, v) })
		switch added := lists.Without(c.Values, now...); {
		case gone >= 0 && len(added) > 0:
			if err := e.replaceString(list.Exprs[gone], added[0]); err != nil {
				return err
			}
			now[gone] = added[0]
		case gone >= 0:
			e.remove(list, gone)
			now = slices.Delete(now, gone, gone+1)
		case len(added) > 0:
			e.add(list, diag.Quote(added[0]))
			now = append(now, added[0])
		default:
			return errUnusualForm
		}
	}
	return nil
}

func (e *editor) replaceString(expr hclsyntax.Expression, value string) error {
	if expr == nil || e.text[expr.Range().Start.Byte] != '"' {
		return errUnusualForm
	}
	e.splice(expr.Range().Start.Byte, expr.Range().End.Byte, diag.Quote(value))
	return nil
}

// remove takes an element and one comma out of a list that has others. A comment stays.
func (e *editor) remove(list *hclsyntax.TupleConsExpr, i int) {
	from, to := list.Exprs[i].Range().Start.Byte, list.Exprs[i].Range().End.Byte
	comma := e.commaAfter(to)
	if comma >= 0 {
		e.splice(comma, comma+1, "")
	} else if comma = e.commaAfter(list.Exprs[i-1].Range().End.Byte); comma >= 0 {
		e.splice(comma, comma+1, "")
		from, to = from-1, to-1
	}
	start, end := e.lineAt(from)
	before, after := e.text[start:from], strings.TrimLeft(e.text[to:end], " \t")
	switch {
	case strings.TrimSpace(before+after) == "":
		from, to = start, end
	case strings.TrimSpace(before) != "" && !strings.HasPrefix(after, `"`):
		from = start + len(strings.TrimRight(before, " \t"))
	default:
		to = end - len(after)
	}
	e.splice(from, to, "")
}

// add appends an element to a list that has others: on a line of its own if the last one has that.
func (e *editor) add(list *hclsyntax.TupleConsExpr, element string) {
	last := list.Exprs[len(list.Exprs)-1].Range()
	start, end := e.lineAt(last.Start.Byte)
	indent, comma := e.text[start:last.Start.Byte], e.commaAfter(last.End.Byte)
	if strings.TrimSpace(indent) != "" || list.Range().End.Byte <= end || comma >= end {
		e.splice(last.End.Byte, last.End.Byte, ", "+element)
		return
	}
	lineEnd := e.text[len(strings.TrimRight(e.text[:end], "\r\n")):end]
	if comma >= 0 {
		e.splice(end, end, indent+element+","+lineEnd)
		return
	}
	e.splice(end, end, indent+element+lineEnd)
	e.splice(last.End.Byte, last.End.Byte, ",")
}

// commaAfter returns where the comma is that follows an element of a list; -1 if the list ends first.
func (e *editor) commaAfter(at int) int {
	tokens, _ := hclsyntax.LexConfig([]byte(e.text[at:]), "", hcl.Pos{Byte: at}) // the whole text was parsed
	for _, t := range tokens {
		switch t.Type {
		case hclsyntax.TokenComma:
			return t.Range.Start.Byte
		case hclsyntax.TokenCBrack:
			return -1
		}
	}
	return -1
}

// lineAt returns where the line with the byte at begins, and where the next one does.
func (e *editor) lineAt(at int) (start, end int) {
	start, end = strings.LastIndexByte(e.text[:at], '\n')+1, len(e.text)
	if n := strings.IndexByte(e.text[at:], '\n'); n >= 0 {
		end = at + n + 1
	}
	return start, end
}

func (e *editor) splice(from, to int, text string) { e.text = e.text[:from] + text + e.text[to:] }

var lastComment = lazyregexp.New(`^(\s*\S.*?)( +)((?:#|//).*)`)

// alignComments puts the comments at the ends of changed lines back into their columns, where they
// were in one with the comment of the line above or below.
func alignComments(old, now string) string {
	columns := map[string]int{} // by comment; 0 for one that is not aligned
	lines := strings.Split(old, "\n")
	column := func(i int) int {
		if i < 0 || i >= len(lines) {
			return 0
		}
		if m := lastComment.FindStringSubmatch(lines[i]); m != nil {
			return len(m[1]) + len(m[2])
		}
		return 0
	}
	for i, line := range lines {
		if at := column(i); at > 0 && (at == column(i-1) || at == column(i+1)) {
			columns[line[at:]] = at
		}
	}
	changed := strings.Split(now, "\n")
	for i, line := range changed {
		if m := lastComment.FindStringSubmatch(line); m != nil && columns[m[3]] > 0 && !slices.Contains(lines, line) {
			changed[i] = m[1] + strings.Repeat(" ", max(1, columns[m[3]]-len(m[1]))) + m[3]
		}
	}
	return strings.Join(changed, "\n")
}

package syntax

import (
	"bytes"
	"fmt"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// spaceAfterMarker matches the beginning of a heredoc whose marker has a space behind it.
var spaceAfterMarker = lazyregexp.New(`^(<<-?[\pL_][\pL\pN_-]*)[ \t]+\n`)

// explainInvisible explains an error whose cause cannot be seen in the text, if it is one.
func explainInvisible(d *engine.Diagnostic, src []byte) bool {
	at := d.Subject.Start.Byte
	if i, name := diag.UnusualSpace(string(src[at:d.Subject.End.Byte])); i == 0 {
		d.Summary = "Invalid character"
		d.Detail = fmt.Sprintf("This is a %s, not an ordinary space. Replace it.", name)
		return true
	}
	m := spaceAfterMarker.FindSubmatch(src[at:])
	if m == nil {
		return false
	}
	d.Summary = "Unclosed heredoc" // so that what follows is not reported
	d.Detail = fmt.Sprintf("There is a space after %s. Remove it: nothing can follow the marker on its line.", m[1])
	setLength(d, len(m[0])-1)
	return true
}

// unquoted matches an argument whose value is a text without quotes, such as 5m, 10.0.0.1,
// /var/lib/etcd or a URL.
var unquoted = lazyregexp.New(`^\s*[\pL_][\pL\pN_-]*\s*=\s*((?:[0-9][0-9.:]*[\pL.:/_-]|/|~|[a-z]+://)[^\s,"'()\[\]{}#]*)\s*(?:#.*)?$`)

// explainUnquoted explains an error in a text that lacks its quotes, if it is one.
func explainUnquoted(d *engine.Diagnostic, src []byte) bool {
	at := d.Subject.Start.Byte
	line := bytes.LastIndexByte(src[:at], '\n') + 1
	text, _, _ := bytes.Cut(src[line:], []byte("\n"))
	m := unquoted.FindSubmatchIndex(text)
	if m == nil || at < line+m[2] || at > line+m[3] {
		return false
	}
	value := string(text[m[2]:m[3]])
	d.Summary = "String without quotes"
	d.Detail = fmt.Sprintf("A string needs quotes. Write %q.", value)
	d.Subject.Start.Column -= at - (line + m[2])
	d.Subject.Start.Byte = line + m[2]
	setLength(d, len(value))
	return true
}

// UnusualSpaces warns of each string with a character that looks like a space or like nothing:
// a name or a token with it differs from what it seems to be.
func (f *File) UnusualSpaces() engine.Diagnostics {
	if _, name := diag.UnusualSpace(string(f.Source)); name == "" {
		return nil
	}
	tokens, _ := hclsyntax.LexConfig(f.Source, f.Name, hcl.InitialPos)
	var found engine.Diagnostics
	for _, t := range tokens {
		if t.Type != hclsyntax.TokenQuotedLit {
			continue
		}
		if _, name := diag.UnusualSpace(string(t.Bytes)); name != "" {
			found = append(found, diag.Warn(diag.New(diag.UnsuitableValue, "Invisible character", t.Range, diag.Place{},
				"This string has a %s, which cannot be seen. Remove it, or replace it with an ordinary space.", name)))
		}
	}
	return found
}

// setLength makes the finding's range end after this many bytes, which are one character each.
func setLength(d *engine.Diagnostic, n int) {
	d.Subject.End = d.Subject.Start
	d.Subject.End.Column += n
	d.Subject.End.Byte += n
}

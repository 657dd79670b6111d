// Package syntax turns the text of a playbook into a tree of what its author
// wrote, every part with its position. It knows which blocks and arguments exist.
// It must not know task types, values or what names refer to.
//
// Begin reading at Parse, which turns text into the HCL library's tree, and Decode,
// which turns that into a Playbook. Extend merges a site playbook with its base.
package syntax

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// File is one parsed file of any kind.
type File struct {
	Name   string
	Source []byte // as parsed: without byte order mark, lines ended by \n
	Body   *hclsyntax.Body
	Digest string // "sha256:…" over the tokens without comments, line breaks and the headline

	splitSequences []hcl.Range // the "${" and "%{" of sequences that span several lines
	renames        []Edit      // what renameIn changed in Body, for Resolve

	fragments []*File          // that it includes
	parent    *File            // of a fragment, the file that includes it
	include   *hclsyntax.Block // and the block there
	folder    string           // of a fragment; see Folder
}

// Parse reads the text of a playbook, an inventory or a file of variable values. Text
// that is nested too deeply is refused, since the parser would overflow the stack and
// end the process. File is nil if there is a finding.
func Parse(filename string, src []byte) (*File, engine.Diagnostics) {
	if strings.HasSuffix(filename, ".json") {
		return nil, engine.Diagnostics{diag.Bare(diag.FileJSON, "JSON is not supported",
			"%s: etcdplay reads only the native syntax of HCL, since JSON does not keep the order of different blocks. Write the file in HCL, with the extension .hcl.", filename)}
	}
	src, ds := normalizeText(filename, src)
	if ds != nil {
		return nil, ds
	}
	// The parser reports the findings of the lexer again.
	tokens, _ := hclsyntax.LexConfig(src, filename, hcl.InitialPos)
	if ds := checkNesting(tokens); ds != nil {
		return nil, ds
	}
	file, found := hclsyntax.ParseConfig(src, filename, hcl.InitialPos)
	if found.HasErrors() {
		return nil, syntaxFindings(src, file, found)
	}
	body := file.Body.(*hclsyntax.Body)
	return &File{Name: filename, Source: src, Body: body, Digest: digestTokens(withoutHeadline(tokens, body)), splitSequences: findSplitSequences(tokens)}, nil
}

// findSplitSequences returns where template sequences start that span several lines;
// of nested ones, only the outermost.
func findSplitSequences(tokens hclsyntax.Tokens) []hcl.Range {
	var found, open []hcl.Range
	for _, t := range tokens {
		switch {
		case t.Type == hclsyntax.TokenTemplateInterp || t.Type == hclsyntax.TokenTemplateControl:
			open = append(open, t.Range)
		case len(open) == 0:
		case t.Type == hclsyntax.TokenTemplateSeqEnd:
			open = open[:len(open)-1]
		case bytes.IndexByte(t.Bytes, '\n') >= 0 && !slices.Contains(found, open[0]):
			found = append(found, open[0])
		}
	}
	return found
}

// ParseExpression reads one expression, as given on a command line.
func ParseExpression(filename string, src []byte) (hclsyntax.Expression, engine.Diagnostics) {
	src, ds := normalizeText(filename, src)
	if ds != nil {
		return nil, ds
	}
	tokens, _ := hclsyntax.LexExpression(src, filename, hcl.InitialPos)
	if ds := checkNesting(tokens); ds != nil {
		return nil, ds
	}
	expr, found := hclsyntax.ParseExpression(src, filename, hcl.InitialPos)
	if found.HasErrors() {
		return nil, syntaxFindings(src, nil, found)
	}
	return expr, nil
}

// ParseTemplate reads the text of a template file.
func ParseTemplate(filename string, src []byte) (hclsyntax.Expression, engine.Diagnostics) {
	src, ds := normalizeText(filename, src)
	if ds != nil {
		return nil, ds
	}
	tokens, _ := hclsyntax.LexTemplate(src, filename, hcl.InitialPos)
	if ds := checkNesting(tokens); ds != nil {
		return nil, ds
	}
	expr, found := hclsyntax.ParseTemplate(src, filename, hcl.InitialPos)
	if found.HasErrors() {
		return nil, syntaxFindings(src, nil, found)
	}
	return expr, nil
}

// syntaxFindings converts the findings of the parser, with better advice for common
// mistakes. file, which may be nil, is used to name the block around each.
func syntaxFindings(src []byte, file *hcl.File, found hcl.Diagnostics) engine.Diagnostics {
	ds := diag.FromHCL(diag.Syntax, diag.Place{}, found)
	for i, d := range ds {
		if d.Subject == nil {
			continue
		}
		if file != nil {
			if body, ok := file.Body.(*hclsyntax.Body); ok {
				ds[i].In = enclosingBlock(body, d.Subject.Start.Byte)
			}
		}
		if d.Summary == "Attribute redefined" {
			name := string(src[d.Subject.Start.Byte:d.Subject.End.Byte])
			ds[i].Summary = "Argument given twice"
			ds[i].Detail = "The argument " + name + " is already set in this block. Keep one of the two."
		}
		improveDetail(&ds[i], src)
		op := map[string]string{"and": "&&", "or": "||", "not": "!", "=": "==", "in": "contains(LIST, VALUE)", "is": "==", "if": "CONDITION ? VALUE : OTHER"}
		word := string(src[d.Subject.Start.Byte:d.Subject.End.Byte])
		if before, at := wordBefore(src, d.Subject.Start.Byte); before == "not" {
			word = before
			ds[i].Subject.Start.Column -= d.Subject.Start.Byte - at
			ds[i].Subject.Start.Byte = at
			setLength(&ds[i], len(word))
		}
		if write, ok := op[word]; ok && (d.Summary == "Missing newline after argument" || strings.HasPrefix(d.Summary, "Invalid expression") || strings.HasPrefix(d.Summary, "Missing ") || strings.HasPrefix(d.Summary, "Unbalanced") || strings.HasPrefix(d.Summary, "Extra characters")) {
			ds[i].Code = string(diag.NotAnOperator)
			ds[i].Summary = "Unknown operator"
			ds[i].Detail = "There is no operator \"" + word + "\". Write " + write + "."
		}
	}
	return dropFollowingErrors(diag.Sort(ds))
}

// directiveForm matches what looks like a template directive at the end of a text.
var directiveForm = lazyregexp.New(`%\{[^}\n]*\}?$`)

// improveDetail adds what to write where the parser only says what it cannot read.
func improveDetail(d *engine.Diagnostic, src []byte) {
	at := d.Subject.Start.Byte
	word := string(src[at:d.Subject.End.Byte])
	if explainInvisible(d, src) || explainUnquoted(d, src) {
		return
	}
	switch d.Summary {
	case "Invalid escape sequence":
		d.Detail += " For a literal backslash write \\\\."
	case "Invalid template control keyword":
		if directive := directiveForm.FindString(upTo(src, d.Subject.End.Byte, '}')); directive != "" {
			d.Detail = fmt.Sprintf("%q is not a template directive; the directives are if and for. For a literal %s write %%%s.", word, directive, directive)
		}
	case "Invalid block definition":
		line := string(src[:at])
		line = strings.TrimSpace(line[strings.LastIndexByte(line, '\n')+1:])
		if name, value, ok := strings.Cut(line, " "); ok && !strings.ContainsAny(line, "{=") {
			d.Detail += fmt.Sprintf(" An argument needs an equals sign: %s = %s.", name, strings.TrimSpace(value))
		}
	case "Unterminated template string":
		tokens, _ := hclsyntax.LexConfig(src, "", hcl.InitialPos)
		for _, t := range tokens {
			if t.Type != hclsyntax.TokenOHeredoc {
				continue
			}
			marker := strings.TrimLeft(strings.TrimSpace(string(t.Bytes)), "<-")
			d.Summary = "Unclosed heredoc"
			d.Detail = fmt.Sprintf("The heredoc that starts here has no end. Write %s on a line of its own.", marker)
			d.Subject.Start = engine.Pos{Line: t.Range.Start.Line, Column: t.Range.Start.Column, Byte: t.Range.Start.Byte}
			setLength(d, len(t.Bytes)-1)
		}
	}
}

// upTo returns the text through the first end byte that follows from on the same line;
// without one, the text before from.
func upTo(src []byte, from int, end byte) string {
	if i := bytes.IndexAny(src[from:], string(end)+"\n"); i >= 0 && src[from+i] == end {
		from += i + 1
	}
	return string(src[:from])
}

// dropFollowingErrors leaves out findings that an earlier mistake causes: a second one
// at the same position, and all after a string or block without an end.
func dropFollowingErrors(ds engine.Diagnostics) engine.Diagnostics {
	var out engine.Diagnostics
	for _, d := range ds {
		if n := len(out); n > 0 && d.Subject != nil && out[n-1].Subject != nil && d.Subject.Start == out[n-1].Subject.Start {
			continue
		}
		if d.Summary == "Invalid multi-line string" {
			d.Summary = "Unclosed string"
			d.Detail = "A string in quotes must end on the line on which it starts. Write the closing quote. For a text of several lines write <<-EOT, the text, and EOT on a line of its own."
			return append(out, d)
		}
		out = append(out, d)
		if strings.HasPrefix(d.Summary, "Unclosed") || strings.HasPrefix(d.Summary, "Unterminated") {
			return out
		}
	}
	return out
}

// wordBefore returns the word before a byte, without the blanks between, and where it
// starts.
func wordBefore(src []byte, at int) (string, int) {
	end := len(bytes.TrimRight(src[:at], " \t"))
	start := end
	for start > 0 && (src[start-1] == '_' || src[start-1] >= 'a' && src[start-1] <= 'z') {
		start--
	}
	return string(src[start:end]), start
}

// enclosingBlock names the innermost block with labels around a byte; without one, the
// outermost block.
func enclosingBlock(body *hclsyntax.Body, at int) string {
	in := ""
	for {
		var inner *hclsyntax.Block
		for _, b := range body.Blocks {
			r := b.Range()
			if r.Start.Byte <= at && (at < b.CloseBraceRange.End.Byte || b.CloseBraceRange.End.Byte == 0 || at < b.Body.EndRange.End.Byte) {
				inner = b
			}
		}
		if inner == nil {
			return in
		}
		if len(inner.Labels) > 0 || in == "" {
			in = blockTitle(inner)
		}
		body = inner.Body
	}
}

// blockTitle names a block in a finding: `task "systemd_unit" "stop"`.
func blockTitle(b *hclsyntax.Block) string {
	var s strings.Builder
	s.WriteString(b.Type)
	for _, l := range b.Labels {
		s.WriteString(" \"" + l + "\"")
	}
	return s.String()
}

// headerRange is the range of a block's type and labels, without its brace.
func headerRange(b *hclsyntax.Block) hcl.Range {
	r := b.TypeRange
	if n := len(b.LabelRanges); n > 0 {
		r = hcl.RangeBetween(r, b.LabelRanges[n-1])
	}
	return r
}

// digestTokens is the digest of a file's tokens. Comments and line breaks do not
// change it.
func digestTokens(tokens hclsyntax.Tokens) string {
	h := sha256.New()
	for _, t := range tokens {
		switch t.Type {
		case hclsyntax.TokenComment, hclsyntax.TokenNewline, hclsyntax.TokenEOF:
		default:
			h.Write(t.Bytes)
			h.Write([]byte{0})
		}
	}
	return "sha256:" + hex.EncodeToString(h.Sum(nil))
}

// SameTokens reports whether two texts differ in nothing but layout.
func SameTokens(a, b []byte) bool {
	at, _ := hclsyntax.LexConfig(a, "", hcl.InitialPos)
	bt, _ := hclsyntax.LexConfig(b, "", hcl.InitialPos)
	return slices.EqualFunc(at, bt, func(x, y hclsyntax.Token) bool {
		if x.Type == hclsyntax.TokenComment {
			x.Bytes, y.Bytes = bytes.TrimSpace(x.Bytes), bytes.TrimSpace(y.Bytes)
		}
		return x.Type == y.Type && bytes.Equal(x.Bytes, y.Bytes)
	})
}

package syntax

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// maxSyntaxErrors limits the errors of one text. Each is explained and printed from the whole text.
const maxSyntaxErrors = 20

// syntaxFindings converts the findings of the parser, with better advice for common
// mistakes. file, which may be nil, is used to name the block around each.
func syntaxFindings(src []byte, file *hcl.File, found hcl.Diagnostics) engine.Diagnostics {
	all := diag.Sort(diag.FromHCL(diag.Syntax, diag.Place{}, found))
	ds := all[:min(len(all), maxSyntaxErrors)]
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
	ds = dropFollowingErrors(diag.Sort(ds))
	if last := &ds[len(ds)-1]; len(all) > maxSyntaxErrors {
		last.Notes = append(last.Notes, "Later syntax errors are not shown.")
	}
	return ds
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
			d.Detail = "A string in quotes must end on the line on which it starts. Write the closing quote. " +
				"For a string of several lines write <<-EOT, the text, and EOT on a line of its own."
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

package diag

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"strings"
	"unicode"

	"github.com/charmbracelet/x/ansi"
	"github.com/mitchellh/go-wordwrap"

	"github.com/etcdplay/etcdplay/engine"
)

// Options say how findings are written.
type Options struct {
	Color bool
	Width int // columns; 0 means 76
}

// Write writes findings as text: severity and summary, the place, the source line with
// carets under the range, the detail, and the values of a failed condition. sources holds
// the files by name; without its file, a finding is written without the line.
func Write(w io.Writer, ds engine.Diagnostics, sources map[string][]byte, o Options) error {
	o.Width = cmp.Or(o.Width, 76)
	var b bytes.Buffer
	for i, d := range ds {
		if i > 0 {
			b.WriteString("\n")
		}
		writeFinding(&b, withoutSecrets(d, sources), sources, o)
	}
	_, err := w.Write(b.Bytes())
	return err
}

func writeFinding(b *bytes.Buffer, d engine.Diagnostic, sources map[string][]byte, o Options) {
	title, mark := "Error", "\x1b[31m"
	if d.Severity == engine.Warning {
		title, mark = "Warning", "\x1b[33m"
	}
	paint := func(code, s string) string {
		if !o.Color {
			return s
		}
		return code + s + "\x1b[0m"
	}
	fmt.Fprintf(b, "%s %s\n", paint(mark+"\x1b[1m", title+":"), paint("\x1b[1m", Clean(d.Summary)))
	if d.Subject != nil {
		in := ""
		if d.In != "" {
			in = ", in " + Clean(d.In)
		}
		fmt.Fprintf(b, "\n  on %s line %d%s:\n", Clean(d.Subject.File), d.Subject.Start.Line, in)
		number := fmt.Sprintf("%4d", d.Subject.Start.Line)
		if d.Hidden {
			fmt.Fprintf(b, "%s | (not shown, because it may contain a secret)\n", number)
		} else if s, ok := snippet(*d.Subject, sources[d.Subject.File]); ok {
			fmt.Fprintf(b, "%s | %s\n", number, s.text)
			carets := strings.Repeat("^", s.carets)
			fmt.Fprintf(b, "%s | %s%s\n", strings.Repeat(" ", len(number)), strings.Repeat(" ", s.indent), paint(mark, carets))
		}
	}
	if d.Detail != "" {
		for paragraph := range strings.SplitSeq(d.Detail, "\n\n") {
			b.WriteString("\n")
			for line := range strings.SplitSeq(paragraph, "\n") {
				for _, l := range wrapLine(Clean(line), max(o.Width-2, 20)) {
					fmt.Fprintf(b, "  %s\n", strings.TrimRight(l, " "))
				}
			}
		}
	}
	if len(d.Values) > 0 {
		b.WriteString("\n")
		for _, v := range d.Values {
			fmt.Fprintf(b, "    %s = %s\n", Clean(v.Name), Clean(Value(v.Value, "(not known yet)")))
		}
	}
	if len(d.Notes) > 0 {
		b.WriteString("\n")
		for _, n := range d.Notes {
			fmt.Fprintf(b, "    %s\n", Clean(n))
		}
	}
}

// wrapLine breaks a line between words, but never within backquotes: a command there can
// be copied, however long it is.
func wrapLine(line string, width int) []string {
	const space = "\u00a0" // wordwrap does not break there
	parts := strings.Split(line, "`")
	for i := 1; i < len(parts)-1; i += 2 {
		parts[i] = strings.ReplaceAll(parts[i], " ", space)
	}
	wrapped := wordwrap.WrapString(strings.Join(parts, "`"), uint(width))
	return strings.Split(strings.ReplaceAll(wrapped, space, " "), "\n")
}

// sourceLine is one line of a file, ready to print on a terminal.
type sourceLine struct {
	text           string
	indent, carets int // columns of the terminal
	line           string
	start, end     int // bytes of the subject in line
}

const tab = "    "

// snippet returns the line that r starts on. If r spans several lines, the carets end with
// the first.
func snippet(r engine.Range, src []byte) (sourceLine, bool) {
	if src == nil || r.Start.Byte < 0 || r.Start.Byte > len(src) || r.End.Byte < r.Start.Byte {
		return sourceLine{}, false
	}
	first := bytes.LastIndexByte(src[:r.Start.Byte], '\n') + 1
	line, _, _ := strings.Cut(string(src[first:]), "\n")
	start := min(max(r.Start.Byte-first, 0), len(line))
	end := min(max(r.End.Byte-first, start), len(line))
	s := sourceLine{line: line, start: start, end: end}
	before, within := printable(line[:start]), printable(line[start:end])
	s.text = strings.TrimRight(before+within+printable(line[end:]), " ")
	s.indent = ansi.StringWidth(before)
	s.carets = max(ansi.StringWidth(strings.TrimRight(within, " ")), 1)
	return shortenLine(s), true
}

// shortenLine cuts a very long line before and after the subject.
func shortenLine(s sourceLine) sourceLine {
	const most, lead = 1000, 60
	if len(s.text) <= most {
		return s
	}
	runes := []rune(s.text)
	from := max(min(s.indent-lead, len(runes)), 0)
	to := min(from+most/4, len(runes))
	head, tail := "", ""
	if from > 0 {
		head = "…"
	}
	if to < len(runes) {
		tail = "…"
	}
	s.text = head + string(runes[from:to]) + tail
	s.indent = s.indent - from + len([]rune(head))
	s.carets = min(s.carets, max(to-from-(s.indent-len([]rune(head))), 1))
	return s
}

func printable(s string) string { return Clean(strings.ReplaceAll(s, "\t", tab)) }

// Clean replaces characters that would control the terminal or change the direction of text
// by visible ones.
func Clean(s string) string {
	bad := func(r rune) bool {
		return unicode.IsControl(r) && r != '\n' || unicode.Is(unicode.Bidi_Control, r) || r == '\ufeff' || r == '\u2028' || r == '\u2029'
	}
	if !strings.ContainsFunc(s, bad) {
		return s
	}
	return strings.Map(func(r rune) rune {
		switch {
		case !bad(r):
			return r
		case r < 0x20:
			return '\u2400' + r
		case r == 0x7f:
			return '\u2421'
		default:
			return unicode.ReplacementChar
		}
	}, s)
}

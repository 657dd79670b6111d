package render

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// ownStyle matches the sequences of Paint and of findings: bold, faint, six colours and the reset.
// None of them moves the cursor or hides text.
var ownStyle = lazyregexp.New(`\x1b\[(?:(?:[012]|3[1-6])(?:;(?:[012]|3[1-6]))*)?m`)

const resetStyle = "\x1b[0m"

// makeSafe returns text in which only line ends, tabs and, if colour is on, ownStyle act on a terminal.
// Other control characters become visible signs. No style lasts beyond the text.
func (p Paint) makeSafe(text string) string {
	if !p.On {
		return showControls(text)
	}
	var b strings.Builder
	at, last := 0, resetStyle
	for _, style := range ownStyle.FindAllStringIndex(text, -1) {
		last = text[style[0]:style[1]]
		b.WriteString(showControls(text[at:style[0]]) + last)
		at = style[1]
	}
	b.WriteString(showControls(text[at:]))
	if last != resetStyle && last != "\x1b[m" {
		return strings.TrimSuffix(b.String(), "\n") + resetStyle + text[len(strings.TrimSuffix(text, "\n")):]
	}
	return b.String()
}

func showControls(text string) string {
	return cleanCells(strings.ReplaceAll(strings.ToValidUTF8(text, "\uFFFD"), "\r\n", "\n"))
}

// cleanCells is diag.Clean for a text whose tabs stay.
func cleanCells(text string) string {
	return strings.Join(lists.Map(strings.Split(text, "\t"), diag.Clean), "\t")
}

// escapeControls returns the same JSON, with escapes for the control characters that JSON allows in strings.
func escapeControls(doc string) string {
	var b strings.Builder
	for _, r := range doc {
		if r >= utf8.RuneSelf-1 && diag.Clean(string(r)) != string(r) {
			fmt.Fprintf(&b, `\u%04x`, r)
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}

package render

import (
	"slices"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
)

// unbroken matches a word with the spaces before it. A command in backquotes is a part of its word, so that it
// can be copied.
var unbroken = lazyregexp.New(" *(?:`[^`]*`|[^ ])+")

// breakLine breaks a line between words, so that its parts fit into width cells. Parts after the first are
// indented by hang, or by less if a word needs the room. A width of zero has no limit.
func breakLine(line string, width, hang int) []string {
	if width <= 0 || ansi.StringWidth(line) <= width {
		return []string{line}
	}
	var lines []string
	part := ""
	for _, word := range unbroken.FindAllString(line, -1) {
		if part == "" || ansi.StringWidth(part+word) <= width {
			part += word
			continue
		}
		word = strings.TrimLeft(word, " ")
		lines = append(lines, part)
		part = strings.Repeat(" ", max(0, min(hang, width/2, width-ansi.StringWidth(word)))) + word
	}
	return append(lines, part)
}

// Fit makes the text of p fit a terminal of this size, for this screen.
func (p *Paint) Fit(s *Screen, width, height int) { p.screen, p.Width, p.Height = s, width, height }

// withoutSecrets removes them before lines are broken: the screen would not find one that is on two lines.
func (p Paint) withoutSecrets(text string) string {
	if p.screen == nil {
		return text
	}
	p.screen.mu.Lock()
	defer p.screen.mu.Unlock()
	if p.screen.clean == nil {
		return text
	}
	return p.screen.clean(text)
}

// padding matches the spaces that align the last column of a task's line.
var padding = lazyregexp.New(`([^ ])   +`)

// Wrap breaks each line of a text that is too long for the terminal. The rest is indented like the line, or
// like the details if it is a task's. A line that is a command, or a line of a file, stays whole.
func (p Paint) Wrap(text string) string {
	if p.Width <= 0 {
		return text
	}
	lines := strings.Split(p.withoutSecrets(text), "\n")
	for i, line := range lines {
		plain := ansi.Strip(line)
		words := strings.TrimLeft(plain, " ")
		hang := len(plain) - len(words)
		switch {
		case ansi.StringWidth(plain) <= p.Width, strings.HasPrefix(words, "etcdplay "):
			continue
		case p.isLineOfFile(hang, words):
			continue
		case taskLineStart.MatchString(plain):
			line, hang = removePadding(line, hang+len(beneath)), hang+len(beneath)-2
		}
		lines[i] = strings.Join(breakLine(line, p.Width, hang), "\n")
	}
	return strings.Join(lines, "\n")
}

// isLineOfFile reports whether a line with this indentation is a part of a diff. The line of a destructive task also
// begins with "- ", but never in the same column, because each call indents both by four.
func (p Paint) isLineOfFile(indent int, words string) bool {
	calls := indent - len(p.detailMargin()) - 2
	hasSign := strings.HasPrefix(words, "+ ") || strings.HasPrefix(words, "- ")
	return hasSign && calls >= 0 && calls%4 == 0
}

// taskLineStart matches marker, number and effect of a task's line.
var taskLineStart = lazyregexp.New(`^ +[-=~>.!?] [ \d]+  \w+ `)

// removePadding shortens the gaps in a line that are beyond this column.
func removePadding(line string, column int) string {
	gaps := padding.FindAllStringSubmatchIndex(line, -1)
	for _, gap := range slices.Backward(gaps) {
		if ansi.StringWidth(line[:gap[3]]) >= column {
			line = line[:gap[3]] + "  " + line[gap[1]:]
		}
	}
	return line
}

// countRows returns how many rows of a terminal the lines take.
func countRows(lines []string, width int) (rows int) {
	for _, line := range lines {
		rows += max(1, (ansi.StringWidth(line)+width-1)/width)
	}
	return rows
}

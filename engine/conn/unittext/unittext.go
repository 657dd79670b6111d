// Package unittext splits the text of systemd's unit files, drop-ins and environment files into
// settings, and their values into words, as systemd does. It must not know what a setting means,
// or read files. Begin reading at Parse.
package unittext

import (
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine/prose"
)

// maxLine is the length in bytes that systemd allows for a line with its continuations.
const maxLine = 1 << 20

// Setting is one assignment. Its continued lines are joined, and the comments between them
// removed.
type Setting struct {
	Section, Name, Value string
	Line                 int // where it begins, from 1
}

// Parse returns the settings of a unit file or drop-in. systemd ignores lines that it cannot
// parse, and so does Parse: err is about the first of them, and the settings are complete
// with any error.
func Parse(text string) (settings []Setting, err error) {
	var p parser
	var joined strings.Builder
	n, begun, continued := 0, 0, false
	for line := range strings.Lines(strings.TrimPrefix(text, "\uFEFF")) {
		n++
		line = strings.TrimRight(line, "\r\n")
		if plain := strings.TrimSpace(line); plain != "" && (plain[0] == '#' || plain[0] == ';') {
			continue // also between continued lines
		}
		if !continued {
			begun = n
			joined.Reset()
		}
		if continued = endsInBackslash(line); continued {
			joined.WriteString(line[:len(line)-1] + " ")
			continue
		}
		joined.WriteString(line)
		p.parseLine(joined.String(), begun)
	}
	if continued {
		p.parseLine(joined.String(), begun)
	}
	return p.settings, p.err
}

// endsInBackslash reports whether the line ends in a backslash that no other one escapes.
func endsInBackslash(line string) bool {
	return (len(line)-len(strings.TrimRight(line, `\`)))%2 == 1
}

// parser collects settings.
type parser struct {
	section  string
	settings []Setting
	err      error // about the first line that cannot be parsed
}

func (p *parser) skip(line int, format string, args ...any) {
	if p.err == nil {
		p.err = fmt.Errorf("line %d %s", line, fmt.Sprintf(format, args...))
	}
}

func (p *parser) parseLine(line string, n int) {
	long := len(line) > maxLine
	line = strings.TrimSpace(line)
	name, value, assigned := strings.Cut(line, "=")
	name = strings.TrimSpace(name)
	switch {
	case long:
		p.skip(n, "is longer than %d bytes", maxLine)
	case line == "":
	case line[0] == '[':
		section, closed := strings.CutSuffix(line[1:], "]")
		if !closed || strings.TrimSpace(section) == "" || strings.ContainsRune(section, '[') {
			p.skip(n, "is not the name of a section in brackets: %s", shorten(line))
			section = ""
		}
		p.section = section
	case p.section == "":
		p.skip(n, "is outside any section; begin with one, such as [Service]")
	case !assigned:
		p.skip(n, "has no equals sign: %s", shorten(line))
	case name == "":
		p.skip(n, "has no name before the equals sign: %s", shorten(line))
	default:
		p.settings = append(p.settings, Setting{p.section, name, strings.TrimSpace(value), n})
	}
}

// shorten returns the beginning of a line for a message.
func shorten(line string) string { return prose.Shorten(line, 60) }

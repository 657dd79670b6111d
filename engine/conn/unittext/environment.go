package unittext

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
)

// CommentRule says where a comment in an environment file ends if its line ends in a backslash. The file alone
// does not tell, because the versions of systemd differ.
type CommentRule int

// The rules of systemd.
const (
	CommentEnds      CommentRule = iota // from systemd 254 on: with its line
	CommentContinues                    // up to systemd 253: the next line belongs to it
)

const (
	blanks   = " \t\n\r"
	newlines = "\n\r"
)

var variableName = lazyregexp.New(`^[A-Za-z_][A-Za-z0-9_]*$`)

// ParseEnvironment returns the assignments in a file of EnvironmentFile=, which have no section. It follows systemd
// (parse_env_file_internal in src/basic/env-file.c): blanks around the equals sign are ignored, quotes have a meaning
// only at the beginning of a value, a quoted value may have several lines, and nothing is expanded.
//
// Like systemd, it skips lines that are not assignments, and ends an open quote with the file. err is about the
// first such mistake, and the variables are complete with any error.
func ParseEnvironment(text string, comments CommentRule) (variables []Setting, err error) {
	p := envFile{text: text, line: 1}
	for p.text != "" {
		switch c := p.text[0]; {
		case strings.IndexByte(blanks, c) >= 0:
			p.nextByte()
		case c == '#' || c == ';':
			p.skipComment(comments)
		default:
			mistake := p.readAssignment()
			err = cmp.Or(err, mistake)
		}
	}
	return p.variables, err
}

// envFile is a position in an environment file, and the variables before it.
type envFile struct {
	text      string // the rest
	line      int
	variables []Setting
}

// nextByte returns the next byte; 0 at the end.
func (p *envFile) nextByte() byte {
	if p.text == "" {
		return 0
	}
	c := p.text[0]
	p.text = p.text[1:]
	if c == '\n' {
		p.line++
	}
	return c
}

func (p *envFile) skipComment(rule CommentRule) {
	for p.text != "" {
		c := p.nextByte()
		if strings.IndexByte(newlines, c) >= 0 {
			return
		}
		if c == '\\' && rule == CommentContinues {
			p.nextByte()
		}
	}
}

// readAssignment reads a line with its continuations, also if it returns an error.
func (p *envFile) readAssignment() error {
	line := p.line
	end := strings.IndexAny(p.text, newlines+"=")
	if end < 0 {
		end = len(p.text)
	}
	name := strings.TrimRight(p.text[:end], blanks)
	p.text = p.text[end:]
	if p.nextByte() != '=' {
		return fmt.Errorf("line %d: %q is not an assignment NAME=value", line, name)
	}
	value, isClosed := p.readValue()
	if !variableName.MatchString(name) {
		return fmt.Errorf("line %d: %q is not the name of a variable", line, name)
	}
	p.variables = append(p.variables, Setting{Name: name, Value: value, Line: line})
	if !isClosed {
		return fmt.Errorf("line %d: unbalanced quote", line)
	}
	return nil
}

// readValue reads what follows the equals sign. isClosed is false if the file ends within quotes.
func (p *envFile) readValue() (value string, isClosed bool) {
	var b strings.Builder
	quote, begun := byte(0), false // begun: an unquoted value, in which quotes are plain
	kept := 0                      // the length without the blanks at its end
	for {
		c := p.nextByte()
		switch {
		case c == 0, quote == 0 && strings.IndexByte(newlines, c) >= 0:
			if begun {
				return b.String()[:kept], true
			}
			return b.String(), quote == 0
		case quote != 0 && c == quote:
			quote = 0
		case quote == '"' && c == '\\':
			if c = p.nextByte(); strings.IndexByte("\"\\`$", c) < 0 && c != '\n' {
				b.WriteByte('\\')
			}
			if c != '\n' && c != 0 {
				b.WriteByte(c)
			}
		case quote != 0:
			b.WriteByte(c)
		case c == '\\':
			begun = true
			if c = p.nextByte(); c != 0 && strings.IndexByte(newlines, c) < 0 {
				b.WriteByte(c)
			}
			kept = b.Len()
		case !begun && (c == '"' || c == '\''):
			quote = c
		case begun || strings.IndexByte(blanks, c) < 0:
			begun = true
			b.WriteByte(c)
			if strings.IndexByte(blanks, c) < 0 {
				kept = b.Len()
			}
		}
	}
}

package unitfile

import (
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
)

// ReadEnvironment parses the content of an EnvironmentFile= as systemd does: one
// assignment on each line, with quotes similar to those of a shell, and without expansion
// of variables. Like systemd, it skips what is no assignment; the error is about the first such
// line.
func ReadEnvironment(content string) ([]string, error) {
	p := envParser{state: preKey, line: 1}
	for i := 0; i < len(content); i++ {
		if content[i] == '\r' && i+1 < len(content) && content[i+1] == '\n' {
			continue
		}
		p.feed(content[i])
	}
	p.end()
	return p.out, p.err
}

type envState int

const (
	preKey envState = iota
	inKey
	preValue
	inValue
	valueEscape
	singleQuote
	doubleQuote
	doubleEscape
	inComment
	commentEscape
)

type envParser struct {
	state      envState
	line       int
	key, value strings.Builder
	solid      int // length of value without the blanks at its end
	out        []string
	err        error // about the first line that was skipped
}

// skip forgets the line that was read last.
func (p *envParser) skip(format string, args ...any) {
	if p.err == nil {
		p.err = fmt.Errorf("line %d: %s", p.line-1, fmt.Sprintf(format, args...))
	}
	p.begin()
}

// begin begins the next assignment.
func (p *envParser) begin() {
	p.state, p.solid = preKey, 0
	p.key.Reset()
	p.value.Reset()
}

func (p *envParser) feed(c byte) {
	if c == '\n' {
		p.line++
	}
	newline := c == '\n' || c == '\r'
	space := newline || c == ' ' || c == '\t'
	switch p.state {
	case preKey:
		switch {
		case c == '#' || c == ';':
			p.state = inComment
		case !space:
			p.state = inKey
			p.key.WriteByte(c)
		}
	case inKey:
		switch {
		case newline:
			p.skip("%q is not an assignment NAME=value", strings.TrimSpace(p.key.String()))
		case c == '=':
			p.state = preValue
		default:
			p.key.WriteByte(c)
		}
	case preValue, inValue:
		p.feedValue(c, newline, space)
	case valueEscape:
		p.state = inValue
		if !newline {
			p.put(c, true)
		}
	case singleQuote:
		if c == '\'' {
			p.state = preValue
		} else {
			p.put(c, true)
		}
	case doubleQuote:
		switch c {
		case '"':
			p.state = preValue
		case '\\':
			p.state = doubleEscape
		default:
			p.put(c, true)
		}
	case doubleEscape:
		p.state = doubleQuote
		if !newline {
			if strings.IndexByte("\"\\`$", c) < 0 {
				p.put('\\', true)
			}
			p.put(c, true)
		}
	case inComment:
		if c == '\\' {
			p.state = commentEscape
		} else if newline {
			p.state = preKey
		}
	case commentEscape:
		p.state = inComment
	}
}

func (p *envParser) feedValue(c byte, newline, space bool) {
	switch {
	case newline:
		p.push()
	case p.state == preValue && c == '\'':
		p.state = singleQuote
	case p.state == preValue && c == '"':
		p.state = doubleQuote
	case c == '\\':
		p.state = valueEscape
	case p.state == preValue && space:
	default:
		p.state = inValue
		p.put(c, !space)
	}
}

func (p *envParser) put(c byte, solid bool) {
	p.value.WriteByte(c)
	if solid {
		p.solid = p.value.Len()
	}
}

func (p *envParser) push() {
	key := strings.TrimSpace(p.key.String())
	if !variable.MatchString(key) {
		p.skip("%q is not the name of a variable", key)
		return
	}
	p.out = append(p.out, key+"="+p.value.String()[:p.solid])
	p.begin()
}

func (p *envParser) end() {
	p.line++
	switch p.state {
	case preKey, inComment, commentEscape:
	case inKey:
		p.skip("%q is not an assignment NAME=value", strings.TrimSpace(p.key.String()))
	case singleQuote, doubleQuote, doubleEscape:
		p.skip("unbalanced quote")
	default:
		p.push()
	}
}

// Expand replaces the variables in the argv of a command as systemd does. A word that
// consists of $NAME alone becomes the words of the value, possibly none. ${NAME} anywhere
// becomes the unchanged value, and $$ a dollar sign. Any other dollar sign stays.
func (c Command) Expand(env []string) ([]string, error) {
	if c.Literal {
		return c.Argv, nil
	}
	values := map[string]string{}
	for _, a := range env {
		name, value, _ := strings.Cut(a, "=")
		values[name] = value
	}
	var out []string
	for _, arg := range c.Argv {
		if len(arg) > 1 && arg[0] == '$' && arg[1] != '{' && arg[1] != '$' {
			split, err := splitWords(values[arg[1:]])
			if err != nil {
				return nil, fmt.Errorf("value of %s: %w", arg, err)
			}
			for _, w := range split {
				out = append(out, w.text)
			}
			continue
		}
		out = append(out, expandBraced(arg, values))
	}
	return out, nil
}

// expandBraced replaces ${NAME} and $$ in s.
func expandBraced(s string, values map[string]string) string {
	return braced.ReplaceAllStringFunc(s, func(found string) string {
		if found == "$$" {
			return "$"
		}
		return values[found[2:len(found)-1]]
	})
}

var braced = lazyregexp.New(`\$\$|\$\{[^}]*\}`)

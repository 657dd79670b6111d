package unitfile

import (
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn/unittext"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
)

// ReadEnvironment returns the variables of an EnvironmentFile= as NAME=value, as systemd 253 and earlier read them.
// Like systemd, it skips lines that are not assignments; the error is about the first mistake.
func ReadEnvironment(content string) ([]string, error) {
	variables, err := unittext.ParseEnvironment(content, unittext.CommentContinues)
	var env []string
	for _, v := range variables {
		env = append(env, v.Name+"="+v.Value)
	}
	return env, err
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

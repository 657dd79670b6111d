package cmdline

import (
	"strings"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
)

const blanks = " \t\n\r"

var variableName = lazyregexp.New(`^[A-Za-z_][A-Za-z0-9_]*$`)

var inBraces = lazyregexp.New(`\$\{([A-Za-z_][A-Za-z0-9_]*)\}`)

// ExpandVariables expands variables in the words of a command as systemd does: a word
// $NAME is split into words, ${NAME} stays within its word, and $$ is a dollar sign.
func ExpandVariables(argv []string, env map[string]string) []string {
	var out []string
	for i, w := range argv {
		if name, ok := strings.CutPrefix(w, "$"); ok && i > 0 && name != "" && !strings.ContainsAny(name, "${}") {
			out = append(out, SplitWords(env[name])...)
			continue
		}
		parts := strings.Split(w, "$$")
		for j, p := range parts {
			parts[j] = inBraces.ReplaceAllStringFunc(p, func(v string) string { return env[v[2:len(v)-1]] })
		}
		out = append(out, strings.Join(parts, "$"))
	}
	return out
}

// SplitWords splits the value of $NAME as systemd does: at blanks, with quotes and
// backslashes removed.
func SplitWords(value string) (all []string) {
	var word []byte
	quote, in := byte(0), false
	for i := 0; i < len(value); i++ {
		switch c := value[i]; {
		case c == '\\' && i+1 < len(value):
			i++
			word, in = append(word, value[i]), true
		case quote != 0 && c == quote:
			quote = 0
		case quote == 0 && (c == '"' || c == '\''):
			quote, in = c, true
		case quote == 0 && strings.IndexByte(blanks, c) >= 0:
			if in {
				all = append(all, string(word))
			}
			word, in = nil, false
		default:
			word, in = append(word, c), true
		}
	}
	if in {
		all = append(all, string(word))
	}
	return all
}

package managed

import (
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn/unittext"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
)

// Setting is a name and a value, as a file spells them: "--name", "ETCD_NAME" or "client-transport-security.cert-file".
// A line that is not a setting has no name, and its text as the value.
type Setting struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// word is a word of a command, whose parts may be in quotes.
const word = `(?:"(?:[^"\\]|\\.)*"|'[^']*'|[^\s"'])`

var (
	continuation = lazyregexp.New(`\\\n(?:[ \t]*[#;].*\n)*`) // systemd skips comments in a continued line
	section      = lazyregexp.New(`^\[[\w-]+\]$`)
	assignment   = lazyregexp.New(`^(?:export\s+)?([A-Za-z_][\w.-]*)\s*=\s*(.*)$`)
	yamlKey      = lazyregexp.New(`^["']?([A-Za-z_][\w.-]*)["']?:(?:\s+(.*))?$`)
	yamlComment  = lazyregexp.New(`\s+#[^"']*$`)
	words        = lazyregexp.New(word + `+`)
	flag         = lazyregexp.New(`^--[a-z][\w-]*(?:=|$)`)
)

// listSettings returns the settings of a unit, an environment file, a start script or a YAML file. It does not
// have to know which of these the text is, since settings are only compared.
func listSettings(text string) (all []Setting) {
	if strings.Contains(text, "-----BEGIN ") { // a line of a key must not be taken for a setting
		return []Setting{{Value: text}}
	}
	text = strings.ReplaceAll(strings.TrimPrefix(text, "\ufeff"), "\r\n", "\n")
	var parents yamlParents
	for line := range strings.Lines(continuation.ReplaceAllString(text, " ")) {
		indent := len(line) - len(strings.TrimLeft(line, " -"))
		line = strings.TrimPrefix(strings.TrimSpace(line), "- ")
		if line == "" || comment.MatchString(line) || section.MatchString(line) {
			continue
		}
		m := yamlKey.FindStringSubmatch(line)
		if m == nil {
			all = append(all, parseLine(line)...)
			continue
		}
		name := parents.enter(indent, m[1])
		if m[2] != "" {
			all = append(all, parseValue(name, yamlComment.ReplaceAllString(m[2], ""))...)
		}
	}
	return all
}

// yamlParents are the keys that a line of YAML is below, from the outermost one.
type yamlParents []yamlParent

type yamlParent struct {
	indent int
	name   string
}

// enter returns the full name of a key, and makes it the parent of lines that are indented further.
func (p *yamlParents) enter(indent int, key string) string {
	for len(*p) > 0 && (*p)[len(*p)-1].indent >= indent {
		*p = (*p)[:len(*p)-1]
	}
	if len(*p) > 0 {
		key = (*p)[len(*p)-1].name + "." + key
	}
	*p = append(*p, yamlParent{indent, key})
	return key
}

// parseLine returns the settings of a line that is not a key of YAML.
func parseLine(line string) []Setting {
	m := assignment.FindStringSubmatch(unquote(line))
	if m == nil {
		flags, rest := splitFlags(line)
		switch {
		case len(flags) == 0:
			return []Setting{{Value: line}}
		case rest == "":
			return flags
		}
		return append(flags, Setting{"command", rest})
	}
	name, value := m[1], m[2]
	mayBeBase64 := strings.Trim(value, "=") == "" && !strings.HasPrefix(name, "ETCD_")
	switch {
	case name == "ExecStart" && value == "":
		return nil // it only makes room for the next one
	case mayBeBase64:
		return []Setting{{Value: line}}
	case name == "Environment":
		return parseEnvironment(value)
	}
	return parseValue(name, value)
}

func parseEnvironment(text string) (all []Setting) {
	variables, err := unittext.Words(text)
	if err != nil {
		return []Setting{{Value: text}}
	}
	for _, v := range variables {
		name, value, _ := strings.Cut(v, "=")
		all = append(all, parseValue(name, value)...)
	}
	return all
}

// parseValue returns one setting; or, of a command or of a variable such as ETCD_OPTS, also each flag in it.
func parseValue(name, value string) []Setting {
	value = unquote(value)
	flags, rest := splitFlags(value)
	switch {
	case len(flags) == 0:
		return []Setting{{name, value}}
	case rest == "":
		return flags
	}
	return append(flags, Setting{name, rest})
}

// splitFlags returns the long flags of a command, and its other words.
func splitFlags(command string) (flags []Setting, rest string) {
	var others []string
	all := words.FindAllString(command, -1)
	for i := 0; i < len(all); i++ {
		w := unquote(all[i])
		if !flag.MatchString(w) {
			others = append(others, all[i])
			continue
		}
		name, value, hasValue := strings.Cut(w, "=")
		isValueNext := !hasValue && i+1 < len(all) && !strings.HasPrefix(unquote(all[i+1]), "-")
		if isValueNext {
			i++
			value = all[i]
		} else if !hasValue {
			value = "true"
		}
		flags = append(flags, Setting{name, unquote(value)})
	}
	return flags, strings.Join(others, " ")
}

// unquote removes the quotes around a text that is one quoted word.
func unquote(text string) string {
	for _, quote := range []string{`"`, `'`} {
		inner, begins := strings.CutPrefix(text, quote)
		inner, ends := strings.CutSuffix(inner, quote)
		if begins && ends && !strings.Contains(strings.ReplaceAll(inner, `\`+quote, ""), quote) {
			return inner
		}
	}
	return text
}

// Package textedit finds where a text may have a setting, and proposes texts in which it is changed, added or removed.
// It must not know hosts, or what reads the text. So a proposal may be wrong: the caller has to read each one, and
// keep the first that changes this setting alone.
package textedit

import (
	"regexp"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/cmdline"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/spelling"
)

// form is how a text sets something.
type form int

const (
	asVariable form = iota // NAME=value
	asFlag                 // --name=value or --name value
	asKey                  // name: value, in YAML
)

// Place is where a text may set something. Whether it does, only an edit can show: the
// name may be that of another program's option, or the place may be overridden.
type Place struct {
	Path     string // as the caller has named the text
	text     string
	form     form
	name     [2]int // offsets of the name
	value    [2]int // offsets of the value, without quotes
	quote    string // around the value: `"`, `'`, or `\"` within another quote
	section  string // of a configuration file; "" for its main part
	isMapped bool   // a key that is the name of a variable, as under environment: of a Compose file
	glue     string // to write before a new value, if nothing separates it from the name
}

// Find returns the places of a setting in a text: those of its variable first.
func Find(path, text, flag string, yaml bool) []Place {
	if yaml {
		return findKeys(path, text, flag)
	}
	return append(FindVariables(path, text, spelling.VariableOf(flag)), findFlags(path, text, flag)...)
}

// FindVariables returns the places of a variable in a text.
func FindVariables(path, text, name string) []Place {
	if !strings.Contains(text, name) { // much faster than the pattern
		return nil
	}
	all := findNames(path, text, asVariable, `(?:^|[\s"';=])(`+regexp.QuoteMeta(name)+`)([ \t]*=[ \t]*)`)
	for _, p := range findNames(path, text, asKey, `(?:^|[{,\s])(["']?`+regexp.QuoteMeta(name)+`["']?)([ \t]*:[ \t]+)`) {
		p.isMapped = true
		all = append(all, p)
	}
	return all
}

// nextItem is what separates two items of a list in YAML, in block or in flow style.
const nextItem = `["']?[ \t]*\r?\n *- +|["'],\s*`

func findFlags(path, text, flag string) []Place {
	if !strings.Contains(text, "-"+flag) { // much faster than the patterns
		return nil
	}
	const blank = `[ \t]+|[ \t]*\\\r?\n[ \t]*`
	all := findNames(path, text, asFlag, `(?:^|[\s"'=])(--?`+regexp.QuoteMeta(flag)+`)(=|`+blank+`)`)
	for _, p := range findNames(path, text, asFlag, `(?:^|[\s"'])(--?`+regexp.QuoteMeta(flag)+`)(`+nextItem+`)`) {
		if !cmdline.IsFlag(p.text[p.value[0]:p.value[1]]) {
			all = append(all, p)
		}
	}
	// Without a value, the flag means true.
	for _, at := range regexp.MustCompile(`(?:^|[\s"'=])(--?`+regexp.QuoteMeta(flag)+`)(?:[\s"']|\\|$)`).FindAllStringSubmatchIndex(text, -1) {
		if !isComment(text, at[2]) {
			all = append(all, Place{Path: path, text: text, form: asFlag, name: [2]int{at[2], at[3]}, value: [2]int{at[3], at[3]}, glue: "="})
		}
	}
	return all
}

// findNames returns the places that a pattern finds, with the name as its first group, and
// what separates it from the value as its second.
func findNames(path, text string, f form, pattern string) (all []Place) {
	for _, at := range regexp.MustCompile(`(?m)`+pattern).FindAllStringSubmatchIndex(text, -1) {
		if isComment(text, at[2]) {
			continue
		}
		p := Place{Path: path, text: text, form: f, name: [2]int{at[2], at[3]}}
		if f == asKey && strings.HasSuffix(text[at[4]:at[5]], ":") {
			p.glue = " "
		}
		for _, v := range findValues(text, at[5], f) {
			if f == asFlag && text[at[4]] != '=' && v.quote == "" && v.at[0] == v.at[1] {
				continue // the flag has no value, and its line is continued
			}
			p.value, p.quote = v.at, v.quote
			all = append(all, p)
		}
	}
	return all
}

// isComment reports whether the line is a comment.
func isComment(text string, at int) bool {
	line := strings.TrimLeft(text[strings.LastIndexByte(text[:at], '\n')+1:], " \t")
	return strings.HasPrefix(line, "#") || strings.HasPrefix(line, ";")
}

type valueAt struct {
	at    [2]int
	quote string
}

// findValues returns what may be the value that begins at an offset: up to its closing
// quote, the next blank, the next quote, or the end of the line.
func findValues(text string, from int, f form) (all []valueAt) {
	rest := text[from:]
	for _, quote := range []string{`\"`, `"`, `'`} {
		if inner, ok := strings.CutPrefix(rest, quote); ok {
			if n := closingQuote(inner, quote); n >= 0 {
				begin := from + len(quote)
				all = append(all, valueAt{[2]int{begin, begin + n}, quote})
			}
			if f != asFlag {
				return all
			}
		}
	}
	ends := []string{" \t\r\n\"'\\", " \t\r\n", "\r\n\"'", "\r\n"}
	if f == asKey {
		ends = []string{"\r\n", ",}\r\n"}
		if before, _, ok := strings.Cut(rest, " #"); ok && !strings.Contains(before, "\n") {
			all = append(all, valueAt{[2]int{from, from + len(strings.TrimRight(before, " \t"))}, ""})
		}
		if n := blockLength(text, from); n > 0 {
			defer func() { all = append(all, valueAt{[2]int{from, from + n}, ""}) }()
		}
	}
	if n := findSemicolon(text, from); f != asKey && n >= 0 {
		all = append(all, valueAt{[2]int{from, from + n}, ""})
	}
	for _, end := range ends {
		n := strings.IndexAny(rest, end)
		if n < 0 {
			n = len(rest)
		}
		v := valueAt{[2]int{from, from + len(strings.TrimRight(rest[:n], " \t"))}, ""}
		all = lists.AppendNew(all, v)
	}
	return all
}

// findSemicolon returns the length of an unquoted value after which a semicolon may end a shell command; -1 if there
// is none. Outside a script, a semicolon within a word is a part of the value.
func findSemicolon(text string, from int) int {
	word := text[from:]
	if n := strings.IndexAny(word, " \t\r\n\"'\\"); n >= 0 {
		word = word[:n]
	}
	if !strings.HasPrefix(text, "#!") && !strings.HasSuffix(word, ";") {
		return -1
	}
	return strings.IndexByte(word, ';')
}

// closingQuote returns the offset of the closing quote; -1 if there is none.
func closingQuote(text, quote string) int {
	for i := 0; i < len(text); i++ {
		switch {
		case strings.HasPrefix(text[i:], quote):
			return i
		case text[i] == '\\' && quote == `"`:
			i++
		}
	}
	return -1
}

// Write returns the text with another value at this place, in each way in which it could
// be written there: with as few quotes and escapes as possible first.
func (p Place) Write(value string) (texts []string) {
	return lists.Map(p.spell(value), func(written string) string { return p.text[:p.value[0]] + p.glue + written + p.text[p.value[1]:] })
}

var (
	escapedInQuotes = strings.NewReplacer(`\`, `\\`, `"`, `\"`)
	escapedForShell = strings.NewReplacer(`\`, `\\`, `"`, `\"`, `$`, `\$`, "`", "\\`")
)

func (p Place) spell(value string) []string {
	if p.isMapped { // Compose takes a dollar sign for the beginning of a variable
		return p.spellYAML(strings.ReplaceAll(value, "$", "$$"))
	}
	if p.form == asKey {
		return p.spellYAML(value)
	}
	percent := strings.ReplaceAll(value, "%", "%%")
	// A unit must get the escaped form, whatever follows the percent sign. No other file is read as this value with it.
	forms := []string{percent, strings.ReplaceAll(percent, "$", "$$"), value}
	for _, plain := range slices.Clone(forms) {
		if p.quote != "'" {
			forms = append(forms, escapedInQuotes.Replace(plain), escapedForShell.Replace(plain))
		}
		if p.quote == "" {
			forms = append(forms, `"`+escapedInQuotes.Replace(plain)+`"`, `"`+escapedForShell.Replace(plain)+`"`, `'`+plain+`'`)
		}
	}
	return lists.AppendNew(nil, forms...)
}

// reference is a value that consists of a variable alone, which may have a default.
var reference = lazyregexp.New(`^\$\{?([A-Za-z_][A-Za-z0-9_]*)(?::?[-?][^}]*)?\}?$`)

// Reference returns the variable that is the whole value at this place; "" if the value is anything else.
func (p Place) Reference() string {
	if name := reference.FindStringSubmatch(p.text[p.value[0]:p.value[1]]); name != nil {
		return name[1]
	}
	return ""
}

// IsVariable reports whether the place has the form NAME=value.
func (p Place) IsVariable() bool { return p.form == asVariable }

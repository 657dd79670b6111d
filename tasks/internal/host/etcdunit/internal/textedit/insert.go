package textedit

import (
	"slices"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/spelling"
)

// Insert returns the text with a new setting after this place, in the same form: on a line
// of its own if this one has its own line, else as the next word.
func (p Place) Insert(flag, value string) (texts []string) {
	begin, end, gap := p.word()
	if line, whole := p.line(); whole {
		begin, end, gap = line[0], line[1], "\n"
		if strings.HasSuffix(p.text[:line[0]], "\r\n") || strings.HasPrefix(p.text[line[1]:], "\r\n") {
			gap = "\r\n"
		}
	}
	after, _, _ := strings.Cut(p.text[p.value[1]:end], "#")
	for _, written := range p.writeOther(flag, value, strings.TrimRight(after, " \t"), false) {
		texts = append(texts, p.text[:end]+gap+p.text[begin:p.name[0]]+written+p.text[end:])
	}
	if item, ok := p.flowItem(); ok {
		setting := map[form]string{asVariable: spelling.VariableOf(flag), asFlag: "--" + flag}[p.form] + "=" + strings.ReplaceAll(value, "$", "$$")
		texts = slices.Insert(texts, 0, p.text[:item[1]]+", "+strconv.Quote(setting)+p.text[item[1]:])
	}
	return texts
}

// flowItem returns the offsets of the setting with its quotes, if it is in a list of YAML that has brackets and commas.
func (p Place) flowItem() (at [2]int, ok bool) {
	at = [2]int{p.name[0] - 1, p.value[1] + 1}
	if p.form == asKey || at[0] < 0 || at[1] > len(p.text) {
		return at, false
	}
	isQuoted := strings.Contains(`"'`, p.text[at[0]:at[0]+1]) && strings.Contains(`"'`, p.text[at[1]-1:at[1]])
	before := strings.TrimRight(p.text[:at[0]], " \t\r\n")
	return at, isQuoted && (strings.HasSuffix(before, "[") || strings.HasSuffix(before, ","))
}

// Rename returns the text with another setting in this place. same means that it has the same
// value, which may then stay as it is written, such as a reference to a variable.
func (p Place) Rename(flag, value string, same bool) (texts []string) {
	return lists.Map(p.writeOther(flag, value, p.text[p.value[1]:], same), func(written string) string { return p.text[:p.name[0]] + written })
}

// writeOther returns another setting in the form of this one, from its name on, in each way in
// which its value could be written: first as here, if it is the same. after is what follows the
// value.
func (p Place) writeOther(flag, value, after string, same bool) (texts []string) {
	section, key := spelling.KeyOf(flag)
	if p.isMapped {
		section, key = "", spelling.VariableOf(flag)
	}
	if p.form == asKey && section != p.section {
		return nil
	}
	name := map[form]string{asVariable: spelling.VariableOf(flag), asFlag: strings.Repeat("-", p.dashes()) + flag, asKey: key}[p.form]
	if old := p.text[p.name[0]:p.name[1]]; p.form == asKey && strings.ContainsAny(old[:1], `"'`) {
		name = old[:1] + key + old[:1]
	}
	glue := p.text[p.name[1]:p.value[0]] + p.glue
	if p.form == asFlag && etcdflags.KindOf(flag) == etcdflags.Bool && glue[0] != '=' {
		glue = "=" + wordGap.ReplaceAllString(itemGap.ReplaceAllString(glue, ""), "") // etcd would take the next word as another argument
	}
	if p.form == asKey && !p.isMapped && etcdflags.KindOf(flag) != etcdflags.Text { // in quotes, etcd would refuse a number, a truth value or a list
		glue, after, p.quote = strings.TrimSuffix(glue, p.quote), strings.TrimPrefix(after, p.quote), ""
	}
	values := (Place{form: p.form, quote: p.quote, text: name, name: [2]int{0, len(name)}, section: section, isMapped: p.isMapped}).spell(value)
	if same {
		values = append([]string{p.text[p.value[0]:p.value[1]]}, values...)
	}
	return lists.Map(values, func(written string) string { return name + glue + written + after })
}

// Remove returns the text without this setting.
func (p Place) Remove() string {
	if line, whole := p.line(); whole {
		rest := p.text[line[1]:]
		for _, end := range []string{"\r\n", "\n"} {
			if after, ok := strings.CutPrefix(rest, end); ok {
				return p.text[:line[0]] + after
			}
		}
		return strings.TrimSuffix(strings.TrimSuffix(p.text[:line[0]], "\n"), "\r") + rest
	}
	if item, ok := p.flowItem(); ok {
		before := strings.TrimRight(p.text[:item[0]], " \t\r\n")
		if others, follows := strings.CutSuffix(before, ","); follows {
			return others + p.text[item[1]:]
		}
		return p.text[:item[0]] + strings.TrimLeft(p.text[item[1]:], ", ")
	}
	begin, end, gap := p.word()
	before, isExported := strings.CutSuffix(p.text[:begin], "export ")
	next, endsCommand := strings.CutPrefix(p.text[end:], ";")
	if isExported && endsCommand { // export alone would print all variables
		if strings.HasPrefix(next, ";") { // the end of a branch of case
			return before + p.text[end:]
		}
		return before + strings.TrimLeft(next, " \t")
	}
	if strings.HasSuffix(p.text[:begin], gap) {
		begin -= len(gap)
	}
	return p.text[:begin] + p.text[end:]
}

// wordGap are what separates two words, which may be a continued line.
var wordGap = lazyregexp.New(`[ \t]*\\\r?\n[ \t]*|[ \t]+`)

// itemGap is nextItem with the quote that follows.
var itemGap = lazyregexp.New(`(?:` + nextItem + `)["']?`)

// variableOption matches the option with which a container gets the variable that follows. The two are one setting.
var variableOption = lazyregexp.New(`\s((?:-e|--env)(?:=|[ \t]+)["']?)$`)

func (p Place) dashes() int {
	name := p.text[p.name[0]:p.name[1]]
	return len(name) - len(strings.TrimLeft(name, "-"))
}

// word returns the offsets of the word with the name and the value, and the wordGap before
// it, which may go over a continued line.
func (p Place) word() (begin, end int, gap string) {
	begin, end = p.name[0], p.value[1]+len(p.quote)
	for _, quote := range []string{`\"`, `"`, `'`} { // around name and value
		if strings.HasSuffix(p.text[:begin], quote) && strings.HasPrefix(p.text[end:], quote) && p.opensWord(begin-len(quote)) {
			begin, end = begin-len(quote), end+len(quote)
			break
		}
	}
	if p.form == asKey {
		return begin, end, ", "
	}
	if option := variableOption.FindStringSubmatch(p.text[:begin]); p.form == asVariable && option != nil {
		begin -= len(option[1])
	}
	before := strings.TrimRight(p.text[:begin], " \t\r\n\\")
	if gap = p.text[len(before):begin]; gap == "" {
		gap = " "
	}
	return begin, end, gap
}

// opensWord reports whether a quote at this offset is the beginning of a word.
func (p Place) opensWord(at int) bool {
	return at == 0 || strings.ContainsRune(" \t\n=", rune(p.text[at-1]))
}

var beforeName = lazyregexp.New(`^[ \t]*(export[ \t]+|Environment[ \t]*=[ \t]*)?["']?$`)

// beforeItem is what a line of a manifest has before a flag or a variable.
var beforeItem = lazyregexp.New(`^ *- +["']?$`)

// line returns the offsets of the lines with name and value, without the last line end.
// whole reports whether they have nothing else, so that a setting can be added or removed
// as a line.
func (p Place) line() (at [2]int, whole bool) {
	at[0] = strings.LastIndexByte(p.text[:p.name[0]], '\n') + 1
	at[1] = p.value[1] + len(p.quote)
	rest := p.text[at[1]:]
	if i := strings.IndexAny(rest, "\r\n"); i >= 0 {
		rest = rest[:i]
	}
	at[1] += len(rest)
	before := p.text[at[0]:p.name[0]]
	rest = strings.TrimLeft(rest, " \t\"'")
	if p.form != asKey && beforeItem.MatchString(before) {
		return at, rest == "" || rest[0] == '#'
	}
	endsLine := rest == "" || (p.form == asKey && rest[0] == '#')
	return at, p.form != asFlag && beforeName.MatchString(before) && endsLine
}

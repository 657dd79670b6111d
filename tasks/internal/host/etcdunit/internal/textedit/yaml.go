package textedit

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/spelling"
)

// findKeys returns the places of a setting in a configuration file.
func findKeys(path, text, flag string) (all []Place) {
	section, key := spelling.KeyOf(flag)
	from, to := 0, len(text)
	if section != "" {
		at := regexp.MustCompile(`(?im)^["']?` + section + `["']?[ \t]*:`).FindStringIndex(text)
		if at == nil {
			return nil
		}
		from, to = at[1], at[1]+blockLength(text, at[1])
	}
	for _, p := range findNames(path, text, asKey, `(?i)(?:^|[{,\s])(["']?`+regexp.QuoteMeta(key)+`["']?)([ \t]*:[ \t]*)`) {
		if p.name[0] >= from && p.value[1] <= to {
			p.section = section
			all = append(all, p)
		}
	}
	return all
}

// blockLength returns the length of a YAML value of several lines: all lines that are
// indented more than that of its key.
func blockLength(text string, from int) int {
	indent := func(line string) int { return len(line) - len(strings.TrimLeft(line, " ")) }
	begin := strings.LastIndexByte(text[:from], '\n') + 1
	depth, n := indent(text[begin:]), 0
	for i, line := range slices.Collect(strings.Lines(text[from:])) {
		if i > 0 && strings.TrimSpace(line) != "" && indent(line) <= depth {
			break
		}
		n += len(line)
	}
	n = len(strings.TrimRight(text[from:from+n], " \t\r\n"))
	if !strings.Contains(text[from:from+n], "\n") {
		return 0
	}
	return n
}

// spellYAML writes a value for YAML. Where etcd wants text, a number needs quotes; a list has
// its items in brackets.
func (p Place) spellYAML(value string) []string {
	quoted, _ := json.Marshal(value) // every text can be encoded
	kind := etcdflags.KindOf(spelling.FlagOf(p.section, strings.ToLower(strings.Trim(p.text[p.name[0]:p.name[1]], `"'`))))
	if kind == etcdflags.List && p.quote == "" {
		items, _ := json.Marshal(strings.Split(value, ",")) // likewise
		return []string{string(items)}
	}
	switch p.quote {
	case `"`:
		return []string{string(quoted[1 : len(quoted)-1])}
	case "'":
		return []string{strings.ReplaceAll(value, "'", "''")}
	}
	var plain any
	err := yaml.Unmarshal([]byte(value), &plain)
	text, isText := plain.(string)
	staysSameText := isText && text == value
	isTypedValue := !isText && kind != etcdflags.Text
	if err == nil && (staysSameText || isTypedValue) {
		return []string{value, string(quoted)}
	}
	return []string{string(quoted)}
}

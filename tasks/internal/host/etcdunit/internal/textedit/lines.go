package textedit

import (
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/spelling"
)

// LinesOf returns the setting that begins in a line, with its continued lines.
func LinesOf(text string, line int) string {
	var all strings.Builder
	for i, l := range slices.Collect(strings.Lines(text)) {
		if i+1 < line {
			continue
		}
		all.WriteString(l)
		if plain := strings.TrimRight(l, "\r\n"); !strings.HasSuffix(plain, `\`) && !isComment(l, 0) {
			break
		}
	}
	return strings.TrimRight(all.String(), "\r\n") + "\n"
}

// AppendVariable returns an environment file with one more line, in each way in which the value could be written.
// The last line of text must be complete.
func AppendVariable(text, flag, value string) (texts []string) {
	p := Place{form: asVariable}
	if strings.Contains(text, `="`) {
		p.quote = `"`
	}
	return lists.Map(p.spell(value), func(written string) string {
		return text + spelling.VariableOf(flag) + "=" + p.quote + written + p.quote + "\n"
	})
}

// EnvironmentLine returns the line of a unit file that sets the variable of a flag.
func EnvironmentLine(flag, value string) string {
	value = strings.ReplaceAll(value, "%", "%%")
	if strings.ContainsAny(value, " \t\"'\\") {
		return `Environment="` + spelling.VariableOf(flag) + "=" + escapedInQuotes.Replace(value) + "\"\n"
	}
	return "Environment=" + spelling.VariableOf(flag) + "=" + value + "\n"
}

// NewSection returns the section of a configuration file that has only this TLS setting.
func NewSection(flag, value string) string {
	section, key := spelling.KeyOf(flag)
	p := Place{form: asKey, text: key, name: [2]int{0, len(key)}, section: section}
	return section + ":\n  " + key + ": " + p.spell(value)[0] + "\n"
}

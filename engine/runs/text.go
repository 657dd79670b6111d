package runs

import (
	"maps"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
)

// sentence turns an error's text into a sentence: with a capital letter at the start, unless
// it begins with a name such as that of a unit, and a full stop at the end.
func sentence(text string) string {
	text = oneLine(text)
	if text == "" {
		return text
	}
	text = engine.Capitalize(text)
	if strings.HasSuffix(text, ".") || strings.HasSuffix(text, ":") {
		return text
	}
	return text + "."
}

// oneLine joins the lines of text.
func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// sortedNames is the keys of m in order.
func sortedNames[V any](m map[string]V) []string {
	return slices.Sorted(maps.Keys(m))
}

// purposeOf returns the task's description as a paragraph of its own. If its host is
// unreachable, it helps to decide what to do instead.
func purposeOf(t *engine.Task) string {
	if t.Description == "" {
		return ""
	}
	return "\n\n" + sentence(t.Description)
}

// sortedValues returns the values of m in the order of their keys.
func sortedValues[V any](m map[string]V) []V {
	var values []V
	for _, name := range sortedNames(m) {
		values = append(values, m[name])
	}
	return values
}

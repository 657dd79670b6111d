package reference

import (
	"strconv"

	"github.com/etcdplay/etcdplay/engine"
)

// exampleTask returns the type's own example, or else a task with its required arguments. Each is set to a
// variable of its name, or to its first choice: the kind of an argument does not say which
// value would make sense.
func exampleTask(t *engine.Type) string {
	if t.Example != "" {
		return t.Example
	}
	type line struct{ name, value string }
	var lines []line
	if t.Where == engine.OnHost {
		lines = append(lines, line{"on", "var.host"})
	}
	for _, a := range t.Args {
		switch {
		case a.Required && len(a.Enum) > 0:
			lines = append(lines, line{a.Name, strconv.Quote(a.Enum[0])})
		case a.Required:
			lines = append(lines, line{a.Name, "var." + a.Name})
		}
	}
	text := "task " + strconv.Quote(t.Name) + " \"example\" {"
	if len(lines) == 0 {
		return text + "}"
	}
	width := 0
	for _, l := range lines {
		width = max(width, len(l.name))
	}
	for _, l := range lines {
		text += "\n  " + pad(l.name, width) + " = " + l.value
	}
	return text + "\n}"
}

package eval

import (
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/hcl/diag"
)

// quote returns s as a string literal of the language.
func quote(s string) string { return diag.Quote(s) }

// Sentence makes text begin with a capital letter, unless that is a name, and end with a full stop.
func Sentence(text string) string {
	text = strings.TrimSpace(text)
	if text == "" {
		return ""
	}
	text = engine.Capitalize(text)
	if !strings.ContainsAny(text[len(text)-1:], ".?!") {
		text += "."
	}
	return text
}

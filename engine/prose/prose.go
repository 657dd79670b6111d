// Package prose puts values into the words of a message. It knows English lists and plurals, and must not know
// what a message is about.
package prose

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
)

// List returns "a, b and c".
func List(texts []string) string {
	if n := len(texts); n > 1 {
		return strings.Join(texts[:n-1], ", ") + " and " + texts[n-1]
	}
	return strings.Join(texts, "")
}

// Count returns "1 member", "2 members" or "3 entries". The noun must have a regular plural.
func Count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	if stem, ok := strings.CutSuffix(noun, "y"); ok && strings.TrimRight(stem, "aeou") == stem {
		noun = stem + "ie"
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// OneLine joins the lines of a text, with one space between words.
func OneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// LastLine returns the last line of a program's output that is not blank, as valid UTF-8.
func LastLine[T string | []byte](output T) string {
	text := strings.TrimSpace(strings.ToValidUTF8(string(output), "\uFFFD"))
	return strings.TrimSpace(text[strings.LastIndexByte(text, '\n')+1:])
}

// OnHost returns " on HOST", to follow the name of a task, or "" if there is no host.
func OnHost(host string) string {
	if host == "" {
		return ""
	}
	return " on " + host
}

// JSON is json.Marshal that leaves <, > and & as they are.
func JSON(v any) ([]byte, error) {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	err := enc.Encode(v)
	return bytes.TrimSpace(b.Bytes()), err
}

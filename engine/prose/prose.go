// Package prose puts values into the words of a message. It knows English lists and plurals, and must not know
// what a message is about.
package prose

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/dustin/go-humanize/english"
)

// List returns "a, b and c".
func List(texts []string) string { return english.WordSeries(texts, "and") }

// Count returns "1 member", "2 members" or "3 entries". The noun must have a regular plural.
func Count(n int, noun string) string {
	return fmt.Sprintf("%d %s", n, english.PluralWord(n, noun, ""))
}

// Duration writes d as playbooks and inventories do, without zero minutes and seconds at the end: "3m" for "3m0s".
func Duration(d time.Duration) string {
	return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(d.String())
}

// Shorten returns the first most characters of a text, followed by "…" if it has more. Unlike a cut at a width on the
// screen, it also bounds a text of control characters.
func Shorten(text string, most int) string {
	if utf8.RuneCountInString(text) <= most {
		return text
	}
	return fmt.Sprintf("%.*s…", most, text)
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

package input

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// The language converts every string to Unicode's composed form (NFC), and run journals and plans hold only UTF-8.
// Protect and Restore take the text of a file through the language unchanged. Other text that would change is refused.

const (
	escape       = "\uFDD0" // a noncharacter, which Unicode reserves for such internal use
	escapeDigits = 6
)

// WhyChanged says why a string of the language cannot hold the text, without showing the text; "" if it can.
func WhyChanged(text string) string {
	switch {
	case !utf8.ValidString(text):
		return "is not UTF-8"
	case strings.Contains(text, escape):
		return "contains the noncharacter U+FDD0"
	case !norm.NFC.IsNormalString(text):
		return "has a character that is not in Unicode's composed form (NFC), such as a letter with a separate accent"
	}
	return ""
}

// Protect returns a text that the language does not change, and from which Restore makes this UTF-8 text again.
func Protect(text string) string {
	if WhyChanged(text) == "" {
		return text
	}
	var b strings.Builder
	for text != "" {
		end := norm.NFC.NextBoundaryInString(text, true)
		segment := text[:end]
		isKept := WhyChanged(segment) == ""
		for _, r := range segment {
			if isKept || r < utf8.RuneSelf {
				b.WriteRune(r)
			} else {
				fmt.Fprintf(&b, "%s%0*X", escape, escapeDigits, r)
			}
		}
		text = text[end:]
	}
	return b.String()
}

// Restore undoes Protect, also in a text that was made from its result.
func Restore(text string) string {
	if !strings.Contains(text, escape) {
		return text
	}
	parts := strings.Split(text, escape)
	for i, part := range parts[1:] {
		parts[i+1] = escape + part
		if len(part) < escapeDigits {
			continue
		}
		if r, err := strconv.ParseUint(part[:escapeDigits], 16, 32); err == nil {
			parts[i+1] = string(rune(r)) + part[escapeDigits:]
		}
	}
	return strings.Join(parts, "")
}

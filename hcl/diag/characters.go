package diag

import (
	"bytes"
	"fmt"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/transform"
)

// EncodingProblem says why a text is not UTF-8, or returns "". The text of the problem follows the name of the file.
func EncodingProblem(src []byte) string {
	if at := bytes.IndexByte(src, 0); at >= 0 {
		return fmt.Sprintf("has a NUL byte at offset %d, as binary files and UTF-16 do. Save it as UTF-8.", at)
	}
	if _, at, err := transform.Bytes(encoding.UTF8Validator, src); err != nil {
		return fmt.Sprintf("has an invalid UTF-8 byte at offset %d. Save it as UTF-8.", at)
	}
	return ""
}

// unusual names characters that look like a space or like nothing. Word processors and web
// pages put them into texts.
var unusual = map[rune]string{
	'\u00a0': "no-break space", '\u202f': "narrow no-break space", '\u2007': "figure space", '\u2009': "thin space",
	'\u3000': "ideographic space", '\u200b': "zero-width space", '\u2060': "word joiner",
	'\ufeff': "byte order mark", '\u00ad': "soft hyphen", '\r': "carriage return",
}

// UnusualSpace returns where the first character is in s that looks like a space or like
// nothing, and its name; "" if there is none.
func UnusualSpace(s string) (at int, name string) {
	at = strings.IndexFunc(s, func(r rune) bool {
		return (r == '\r' || r >= utf8.RuneSelf) && unusual[r] != "" // most texts are ASCII
	})
	if at < 0 {
		return -1, ""
	}
	r, _ := utf8.DecodeRuneInString(s[at:])
	return at, unusual[r]
}

package input

import (
	"bytes"
	"strings"
	"unicode"

	encoding "golang.org/x/text/encoding/unicode"
)

const byteOrderMark = '\uFEFF'

// Decode returns a text in UTF-8 without a byte order mark. UTF-16 is known by its mark.
func Decode(raw []byte) []byte {
	return bytes.TrimPrefix(fromUTF16(raw), []byte(string(byteOrderMark)))
}

// fromUTF16 returns what has no byte order mark of UTF-16 as it is. The mark gives the byte order. An odd byte at the end
// is dropped, because it is the line end that a shell has appended.
func fromUTF16(raw []byte) []byte {
	text, noMark := encoding.UTF16(encoding.LittleEndian, encoding.ExpectBOM).NewDecoder().Bytes(raw[:len(raw)&^1])
	if noMark != nil || len(raw) < 2 {
		return raw
	}
	return text
}

// Text is Decode with \n at the end of each line. A \r alone ends lines only in a file that has no \n. Otherwise the rest of
// a comment could become a task, or a trusted key.
func Text(raw []byte) []byte {
	text, lineEnd := string(Decode(raw)), "\r"
	if strings.Contains(text, "\n") {
		lineEnd = "\r\n"
	}
	return []byte(strings.ReplaceAll(text, lineEnd, "\n"))
}

// TrimLines is Text without spaces around the lines, which copies from YAML or mail have, and without
// the byte order marks of files that were joined.
func TrimLines(raw []byte) []byte {
	lines := bytes.Split(Text(raw), []byte("\n"))
	for i, line := range lines {
		lines[i] = bytes.TrimFunc(line, func(r rune) bool { return unicode.IsSpace(r) || r == byteOrderMark })
	}
	return bytes.Join(lines, []byte("\n"))
}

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

// fromUTF16 returns what has no byte order mark of UTF-16 as it is. The mark gives the byte order.
func fromUTF16(raw []byte) []byte {
	text, noMark := encoding.UTF16(encoding.LittleEndian, encoding.ExpectBOM).NewDecoder().Bytes(raw)
	if noMark != nil {
		return raw
	}
	return text
}

var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// Text is Decode with \n at the end of each line.
func Text(raw []byte) []byte { return []byte(lineEnds.Replace(string(Decode(raw)))) }

// listText is Text for files that say whom to trust. OpenSSH ends their lines only at \n. So a \r within such a line stays,
// or the rest of a comment could become a trusted key.
func listText(raw []byte) []byte {
	text := Decode(raw)
	if bytes.Contains(text, []byte("\n")) {
		return bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	}
	return Text(text)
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

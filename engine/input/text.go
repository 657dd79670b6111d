package input

import (
	"bytes"
	"encoding/binary"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

const byteOrderMark = '\uFEFF'

// Decode returns a text in UTF-8 without a byte order mark. UTF-16 is known by its mark.
func Decode(raw []byte) []byte {
	return bytes.TrimPrefix(fromUTF16(raw), []byte(string(byteOrderMark)))
}

func fromUTF16(raw []byte) []byte {
	var order binary.ByteOrder
	switch {
	case bytes.HasPrefix(raw, []byte{0xFF, 0xFE}):
		order = binary.LittleEndian
	case bytes.HasPrefix(raw, []byte{0xFE, 0xFF}):
		order = binary.BigEndian
	default:
		return raw
	}
	units := make([]uint16, 0, len(raw)/2)
	for rest := raw[2:]; len(rest) >= 2; rest = rest[2:] {
		units = append(units, order.Uint16(rest))
	}
	return []byte(string(utf16.Decode(units)))
}

// Text is Decode with \n at the end of each line. A \r alone ends a line only in a text without any \n,
// as old Macs wrote it.
func Text(raw []byte) []byte {
	text := Decode(raw)
	switch {
	case bytes.IndexByte(text, '\r') < 0:
		return text
	case bytes.IndexByte(text, '\n') < 0:
		return bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
	}
	return bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
}

// TrimLines is Text without spaces around the lines, which copies from YAML or mail have, and without
// the byte order marks of files that were joined. What is not text, such as DER, stays as it is.
func TrimLines(raw []byte) []byte {
	text := Decode(raw)
	if bytes.IndexByte(text, 0) >= 0 || !utf8.Valid(text) && !bytes.Contains(text, []byte("-----BEGIN ")) {
		return text
	}
	lines := bytes.Split(bytes.ReplaceAll(Text(text), []byte("\r"), []byte("\n")), []byte("\n"))
	for i, line := range lines {
		lines[i] = bytes.TrimFunc(line, func(r rune) bool { return unicode.IsSpace(r) || r == byteOrderMark })
	}
	return bytes.Join(lines, []byte("\n"))
}

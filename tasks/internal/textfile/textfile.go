// Package textfile reads text files as editors and other systems write them.
package textfile

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"strings"
	"unicode/utf16"
)

// ReadCredential reads a file that the inventory names, such as a certificate. It
// removes a byte order mark and converts UTF-16, which some editors write. Except in a
// password, it also removes spaces around lines, which copies from YAML have. arg is the name
// of the argument, for errors.
func ReadCredential(arg, path string) ([]byte, error) {
	raw, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("%w (%s)", err, arg)
	}
	text := Decode(raw)
	if arg == "password_file" || bytes.IndexByte(text, 0) >= 0 || !bytes.Contains(text, []byte("-----BEGIN ")) {
		return text, nil
	}
	lines := strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(text)), "\n")
	for i, line := range lines {
		lines[i] = strings.TrimSpace(line)
	}
	return []byte(strings.Join(lines, "\n")), nil
}

// Decode returns a text in UTF-8 without a byte order mark.
func Decode(raw []byte) []byte {
	var order binary.ByteOrder
	switch {
	case bytes.HasPrefix(raw, []byte{0xFF, 0xFE}):
		order = binary.LittleEndian
	case bytes.HasPrefix(raw, []byte{0xFE, 0xFF}):
		order = binary.BigEndian
	default:
		return bytes.TrimPrefix(raw, []byte("\uFEFF"))
	}
	var units []uint16
	for rest := raw[2:]; len(rest) >= 2; rest = rest[2:] {
		units = append(units, order.Uint16(rest))
	}
	return []byte(string(utf16.Decode(units)))
}

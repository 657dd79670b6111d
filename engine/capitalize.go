package engine

import (
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Capitalize begins a text with a capital letter, unless its first word looks like a name: that of a host, a
// file, an argument or a program.
func Capitalize(text string) string {
	word, _, _ := strings.Cut(text, " ")
	word = strings.TrimRight(word, ".,:;")
	isProgram := strings.HasPrefix(word, "etcd") || slices.Contains([]string{"systemd", "systemctl", "journalctl", "ssh", "sshd", "sudo", "sh"}, word)
	if word == "" || isProgram || strings.ContainsAny(word, ".-_/[(=0123456789") {
		return text
	}
	r, n := utf8.DecodeRuneInString(text)
	return string(unicode.ToUpper(r)) + text[n:]
}

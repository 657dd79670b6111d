package keyset

import (
	"bytes"
	"strconv"
	"strings"
)

// Pattern selects keys. The zero Pattern selects all.
type Pattern struct {
	prefix    []byte
	parts     [][]byte // what follows each wildcard
	isExact   bool
	namespace []byte // the key of the Kubernetes namespace whose objects the pattern selects; nil if there is none
}

// ParsePattern reads a prefix, in which * stands for any bytes, including slashes. A text in double quotes has
// Go's escapes and no wildcards. A pattern of the form ROOT/*/NAME/ also selects ROOT/namespaces/NAME, because
// the objects of a Kubernetes namespace are of no use without it.
func ParsePattern(text string) Pattern {
	if name, isQuoted := unquote(text); isQuoted {
		return Pattern{prefix: name}
	}
	parts := bytes.Split([]byte(text), []byte("*"))
	p := Pattern{prefix: parts[0], parts: parts[1:]}
	root, rest, _ := strings.Cut(text, "/*/")
	name, isDirectory := strings.CutSuffix(rest, "/")
	if len(p.parts) == 1 && isDirectory && !strings.Contains(name, "/") {
		p.namespace = []byte(root + namespaces + name)
	}
	return p
}

// ParseKey returns the pattern that selects only the key with this name, which is written as Show does.
func ParseKey(text string) Pattern {
	name, _ := unquote(text)
	return Pattern{prefix: name, isExact: true}
}

// Below returns the pattern that selects all keys with this prefix.
func Below(prefix []byte) Pattern { return Pattern{prefix: prefix} }

func unquote(text string) (name []byte, isQuoted bool) {
	if unquoted, err := strconv.Unquote(text); err == nil && text[0] == '"' {
		return []byte(unquoted), true
	}
	return []byte(text), false
}

// Prefix returns the bytes with which all selected keys begin.
func (p Pattern) Prefix() []byte { return p.prefix }

// IsExact reports whether Prefix is the only key that is selected.
func (p Pattern) IsExact() bool { return p.isExact }

// Matches reports whether the pattern selects a key.
func (p Pattern) Matches(name []byte) bool {
	rest, hasPrefix := bytes.CutPrefix(name, p.prefix)
	switch {
	case !hasPrefix:
		return false
	case p.isExact:
		return len(rest) == 0
	case p.namespace != nil && bytes.Equal(name, p.namespace):
		return true
	}
	for _, part := range p.parts {
		var found bool
		if _, rest, found = bytes.Cut(rest, part); !found {
			return false
		}
	}
	return true
}

// String returns the text that ParsePattern or ParseKey reads.
func (p Pattern) String() string {
	if len(p.parts) == 0 {
		return Show(p.prefix)
	}
	return string(p.prefix) + "*" + string(bytes.Join(p.parts, []byte("*")))
}

// Show returns a key as it is if that is one word of ASCII without a wildcard, and else in quotes, with Go's escapes.
func Show(name []byte) string {
	quoted := strconv.QuoteToASCII(string(name))
	if len(name) > 0 && len(quoted) == len(name)+2 && !strings.ContainsAny(quoted, " `*") {
		return string(name)
	}
	return strings.ReplaceAll(quoted, "`", `\x60`) // backquotes mark a command in a message
}

// Parent returns a name up to its last slash; nothing if it has none.
func Parent(name []byte) []byte { return name[:bytes.LastIndexByte(name, '/')+1] }

// CommonPrefix returns the bytes with which both names begin.
func CommonPrefix(a, b []byte) []byte {
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return a[:n]
}

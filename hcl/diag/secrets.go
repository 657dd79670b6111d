package diag

import (
	"bytes"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/secret"
)

// Hide returns a finding about a line that may contain a secret. What the parser says of a line may quote
// it, so only its summary stays.
func Hide(d engine.Diagnostic) engine.Diagnostic {
	if d.Hidden = true; d.Code == string(Syntax) {
		d.Detail = `Correct the line. An argument is written NAME = "TEXT", on one line, with \\ for a backslash and $${ for ${.`
	}
	return d
}

var (
	firstWord = lazyregexp.New(`^[\s#]*([\w-]+)`)
	// loneWord is a line of a file with a key or a password, or the rest of a line that a paste has broken.
	loneWord    = lazyregexp.New(`^\s*[^\s={}\[\]]{6,}=*\s*$`)
	blockHeader = lazyregexp.New(`(?m)^(\w+) +"[^"\n]*" *\{`)
	isSensitive = lazyregexp.New(`(?m)^\s*sensitive\s*=\s*true`)
)

// withoutSecrets returns a finding without what looks like a secret, in its line and in its texts.
func withoutSecrets(d engine.Diagnostic, sources map[string][]byte) engine.Diagnostic {
	if d.Subject != nil && !d.Hidden {
		if s, ok := snippet(*d.Subject, sources[d.Subject.File]); ok && mayHaveSecret(d, s.line, sources[d.Subject.File]) {
			d = Hide(d)
		}
	}
	d.Detail, d.Notes = secret.Mask(d.Detail), lists.Map(d.Notes, secret.Mask)
	return d
}

// mayHaveSecret reports whether the line of a finding may contain a secret, also if it is broken.
func mayHaveSecret(d engine.Diagnostic, line string, src []byte) bool {
	word := ""
	if m := firstWord.FindStringSubmatch(line); m != nil {
		word = m[1]
	}
	broken := d.Code == string(Syntax)
	if secret.InFile(line) || broken && (secret.IsName(word) || loneWord.MatchString(line)) {
		return true
	}
	kind, block := blockAround(src, d.Subject.Start.Byte)
	switch kind {
	case "notify":
		return strings.Contains(line, "://") || broken && !slices.Contains([]string{"notify", "on", "template", "url_file"}, word)
	case "variable":
		return isSensitive.MatchString(string(block)) && (word == "default" || broken && !slices.Contains([]string{"variable", "type", "description", "sensitive"}, word))
	}
	return false
}

// blockAround returns the kind and the text of the outermost block around a byte. It needs no parser, which
// may have failed.
func blockAround(src []byte, at int) (kind string, block []byte) {
	for _, m := range blockHeader.FindAllStringSubmatchIndex(string(src), -1) {
		if m[0] > at {
			break
		}
		kind, block = string(src[m[2]:m[3]]), src[m[0]:]
		if end := bytes.Index(block, []byte("\n}")); end >= 0 {
			if block = block[:end]; m[0]+end < at {
				kind = ""
			}
		}
	}
	return kind, block
}

package bugreport

import (
	"bytes"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
)

// leftOut takes the place of what a bug report does not have. It is valid where an inventory has the name of
// a variable or of a file.
const leftOut = "left_out"

// secretWords are the words in the names of settings that hold secrets.
const secretWords = `(?:passw(?:or)?d|passphrase|secret|token|api[-_]?key|access[-_]?key|private[-_]?key|credentials?|_env)`

var secretPatterns = []struct {
	pattern *lazyregexp.Regexp
	with    string
}{
	{lazyregexp.New(`(?s)-----BEGIN [A-Z0-9 ]+-----.*?(?:-----END [A-Z0-9 ]+-----|\z)`), leftOut},
	{lazyregexp.New(`AGE-SECRET-KEY-[0-9A-Za-z]+`), leftOut},
	{lazyregexp.New(`\b(?:AKIA|ASIA)[0-9A-Z]{16}\b`), leftOut},
	{lazyregexp.New(`\beyJ[A-Za-z0-9_-]{8,}\.[A-Za-z0-9_-]+\.[A-Za-z0-9_-]*`), leftOut}, // a JSON web token
	{lazyregexp.New(`(?i)\b(bearer|basic) +[A-Za-z0-9+/=._-]{6,}`), "${1} " + leftOut},
	{lazyregexp.New(`(://)[^/@\s"']+@`), "${1}"},                            // user and password
	{lazyregexp.New(`(://[^\s"'?]+)\?[^\s"']*`), "${1}"},                    // signatures
	{lazyregexp.New(`(://[^\s"'?]*/)[A-Za-z0-9_-]{20,}`), "${1}" + leftOut}, // of notices and of discovery
	// NAME = "VALUE", --NAME VALUE, and NAME: VALUE on a line of its own
	{lazyregexp.New(`(?i)(` + secretName + `\\?"?\s*[=:]\s*\\?["'])([^"'\\$]+)`), "${1}" + leftOut},
	{lazyregexp.New(`\barn:aws[a-z-]*:[^\s"'\\]+`), leftOut}, // has the number of an account
	{lazyregexp.New(`(credentials_command\s*=\s*)\[[^\]]*\]`), `${1}["` + leftOut + `"]`},
	{lazyregexp.New(`(?m)(^\s*description\s*=\s*)"(?:[^"\\]|\\.)*"`), `${1}"` + leftOut + `"`}, // of whatever, for whomever
	{lazyregexp.New(`(?i)(--?` + secretName + ` +)([^\s"'\\$=({-][^\s"'\\]*)`), "${1}" + leftOut},
	{lazyregexp.New(`(?im)(^\s*` + secretName + `: +)([^\s"'\\$({]+)`), "${1}" + leftOut},
}

// secretName is the name of a setting that holds a secret.
const secretName = `[A-Za-z0-9_-]*` + secretWords + `[A-Za-z0-9_-]*`

// assigned is NAME=VALUE, as variables and flags are given.
var assigned = lazyregexp.New(`(?i)(` + secretName + `=)([^\s"'\\$=({]+)`)

// reference begins an expression of a playbook.
var reference = lazyregexp.New(`^(?:(?:cluster|var|local|task|host|group|run|each|target|self|error)[.\[]|(?:null|true|false)$)`)

// withoutSecrets returns a text without what looks like a secret, whether or not it was marked
// as one.
func withoutSecrets(text string) string {
	for _, p := range secretPatterns {
		text = p.pattern.ReplaceAllString(text, p.with)
	}
	return assigned.ReplaceAllStringFunc(text, func(found string) string {
		m := assigned.FindStringSubmatch(found)
		if reference.MatchString(m[2]) {
			return found
		}
		return m[1] + leftOut
	})
}

// secretFields are fields of journals and plans of which a bug report has only the type: what programs
// printed and were given.
var secretFields = map[string]bool{"stdout": true, "stderr": true, "stdin": true, "env": true}

// clean changes a value of a JSON document: it calls text for every string and every name of a field,
// and leaves out the values of secretFields.
func clean(v any, text func(string) string) any {
	switch v := v.(type) {
	case string:
		return text(v)
	case []any:
		for i := range v {
			v[i] = clean(v[i], text)
		}
	case map[string]any:
		out := make(map[string]any, len(v))
		for name, value := range v {
			if secretFields[name] {
				value = emptied(value)
			} else {
				value = clean(value, text)
			}
			out[text(name)] = value
		}
		return out
	}
	return v
}

// emptied returns a value with the same structure, but without any text.
func emptied(v any) any {
	switch v := v.(type) {
	case string:
		if v == "" || v == "string" || v == "map" { // perhaps the type of a value
			return v
		}
		return leftOut
	case []any:
		out := make([]any, len(v))
		for i := range v {
			out[i] = emptied(v[i])
		}
		return out
	case map[string]any:
		return map[string]any{}
	}
	return v
}

// withoutComments returns a playbook or an inventory without its comments. Its lines keep their numbers.
func withoutComments(src []byte) []byte {
	tokens, _ := hclsyntax.LexConfig(src, "", hcl.InitialPos) // what is no HCL has no comments
	var b bytes.Buffer
	from := 0
	for _, t := range tokens {
		if t.Type != hclsyntax.TokenComment {
			continue
		}
		b.Write(src[from:t.Range.Start.Byte])
		b.Write(bytes.Repeat([]byte("\n"), bytes.Count(t.Bytes, []byte("\n"))))
		from = t.Range.End.Byte
	}
	b.Write(src[from:])
	return b.Bytes()
}

// Package secret recognizes secrets that nobody has marked, by their form: in the files and logs of hosts,
// in URLs, and in what a user has mistyped. It must not know where a text is from or where it goes.
//
// Begin with Mask. A secret with neither a telling name nor a known form is not recognized.
package secret

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// Masked takes the place of a secret.
const Masked = "(sensitive)"

// name is what may be the name of a secret; IsName decides.
const name = `([\w-]*(?:passw(?:or)?d|passphrase|pass|pwd?|secret|key|token|authorization|cookie))`

var (
	secretName = lazyregexp.New(`(?:passw(?:or)?d|passphrase|_(?:pass|pwd?)|secret|(?:secret|access|api)_?key|\w_token|^(?:proxy_)?authorization|^cookie)$`)
	// etcd's own tokens name a cluster, or a kind of login.
	harmlessName = lazyregexp.New(`(?:cluster|discovery)_token$|^(?:etcd_)?auth_token$|^nopasswd$`)
	// harmlessValue is an expression of a playbook, a placeholder, or the end of a string in JSON.
	harmlessValue = lazyregexp.New(`^(?:(?:var|local|task|each|self|cluster)\.|\(sensitive|\$[{(A-Z]|[,:}\]] *$|[,:]\s*[\[{]|[}\]][,}\]]|(?:null|true|false|VALUE|PASSWORD|\.\.\.|…)[,.]?$)`)
)

// IsName reports whether a setting, a flag or a variable of this name holds a secret.
func IsName(s string) bool {
	s = strings.ReplaceAll(strings.ToLower(strings.TrimLeft(s, "-")), "-", "_")
	return secretName.MatchString(s) && !harmlessName.MatchString(s)
}

// The patterns also hold in JSON, where a quote may have a backslash, and they leave it valid.
const (
	quote = `\\*"`
	value = `(?:` + quote + `((?:[^"\\\n]|\\[^"\nn])+)|'([^'"\\\n]+)|([^\s"'\\` + "`" + `]+))`
)

var (
	// named have a name as their first group, and the secret as the last one that matches.
	named = []*lazyregexp.Regexp{
		lazyregexp.New(`(?i)` + name + `(?:=|["']? += +)` + value),
		lazyregexp.New(`(?i)` + name + quote + ` ?: ?` + quote + `((?:[^"\\\n]|\\[^"\n])+)`),
		lazyregexp.New(`(?i)--` + name + `(?: +|` + quote + `, ?)` + value),
		lazyregexp.New(`(?i)` + name + `[\\", ]+variable-value[\\":= ]+([^"\\\n]+)`), // etcd's log
	}
	// formed have the secret as their only group.
	formed = []*lazyregexp.Regexp{
		lazyregexp.New(`(?i)https?://([^\s/:@"'\\]+)@`),
		lazyregexp.New(`(?i)(?:[?&]|\\u0026)(?:[\w-]*(?:token|signature|secret|password|credential)|sig|key|apikey|api_key)=([^\s&"'\\]+)`),
		lazyregexp.New(`(?i)://[^\s/"'\\]+/(?:services/T|api/webhooks/|webhookb?2?/|hooks/)([\w/@-]{12,})`),
		lazyregexp.New(`(?i)\b(?:authorization: *(?:bearer|basic|token)|x-[\w-]*(?:token|key):) +([\w+/=.~-]{6,})`),
		lazyregexp.New(`(?:unknown anchor|find alias) \\*['"]([^'"\\\n]+)`), // what YAML makes of a password that begins with *
		lazyregexp.New(`(?i)AGE-SECRET-KEY-(\w+)`),
		lazyregexp.New(`-----BEGIN [A-Z ]*PRIVATE KEY-----(?:\\n|\s)*((?:[\w+/=]|\\n|\n)*[\w+/=])`),
	}
	inURL  = lazyregexp.New(`://[^\s/:@"'\\]*:([^\s"'\\]+)@`)
	isPort = lazyregexp.New(`^\d+[/,]`)
	// login is USER:PASSWORD as etcdctl and curl take it.
	login = lazyregexp.New(`(?:(?:--user|\s-u)[= ]|ETCDCTL_USER=)(?:\\*"|')?([a-zA-Z][\w.-]*):([^\s"'\\]+)`)
	// setting is a line of a file that sets a name. Its value is the whole rest.
	setting = lazyregexp.New(`(?im)^[ \t#;]*(?:export +|Environment=)?["']?` + name + `["']?[ \t]*[=:][ \t]*(\S[^\r\n]*)`)
)

// span is where a secret is in a text.
type span struct{ from, to int }

func find(text string) (found []span) {
	lower := strings.ToLower(text)
	has := func(words ...string) bool { // much faster than the patterns
		return slices.ContainsFunc(words, func(word string) bool { return strings.Contains(lower, word) })
	}
	hasName := has("pass", "pw", "secret", "key", "token", "authorization", "cookie")
	if !hasName && !has("@", "?", "&", "\\u0026", "hook", "/services/", "user", " -u", "anchor", "alias") {
		return nil
	}
	add := func(m []int) {
		for i := len(m) - 2; i > 0; i -= 2 {
			if m[i] >= 0 {
				if !harmlessValue.MatchString(text[m[i]:m[i+1]]) {
					found = append(found, span{m[i], m[i+1]})
				}
				return
			}
		}
	}
	for _, p := range named {
		if !hasName {
			break
		}
		for _, m := range p.FindAllStringSubmatchIndex(text, -1) {
			if IsName(text[m[2]:m[3]]) {
				add(m)
			}
		}
	}
	for _, p := range formed {
		for _, m := range p.FindAllStringSubmatchIndex(text, -1) {
			add(m)
		}
	}
	for _, m := range inURL.FindAllStringSubmatchIndex(text, -1) {
		if !isPort.MatchString(text[m[2]:m[3]]) {
			add(m)
		}
	}
	for _, m := range login.FindAllStringSubmatchIndex(text, -1) {
		if user, password := text[m[2]:m[3]], text[m[4]:m[5]]; user != password { // else user and group of a container
			add(m)
		}
	}
	return found
}

func findInFile(text string) []span {
	found := find(text)
	for _, m := range setting.FindAllStringSubmatchIndex(text, -1) {
		if IsName(text[m[2]:m[3]]) && !harmlessValue.MatchString(strings.Trim(text[m[4]:m[5]], `"' `)) && strings.Trim(text[m[4]:m[5]], `"' `) != "" {
			found = append(found, span{m[4], m[5]})
		}
	}
	return found
}

func mask(text string, found []span) string {
	if len(found) == 0 {
		return text
	}
	slices.SortFunc(found, func(a, b span) int { return a.from - b.from })
	var b strings.Builder
	at := 0
	for i, s := range found {
		if i == 0 || s.from > at {
			b.WriteString(text[at:s.from] + Masked)
		}
		at = max(at, s.to)
	}
	return b.String() + text[at:]
}

// Mask returns a text with Masked in the place of what looks like a secret. JSON stays valid.
func Mask(text string) string {
	masked := mask(text, find(text))
	if masked == text || !json.Valid([]byte(text)) || json.Valid([]byte(masked)) {
		return masked
	}
	return jsonString.ReplaceAllStringFunc(text, func(quoted string) string { // a match has gone beyond its string
		var s string
		_ = json.Unmarshal([]byte(quoted), &s) // the document is valid
		again, _ := json.Marshal(mask(s, find(s)))
		return string(again)
	})
}

var jsonString = lazyregexp.New(`"(?:[^"\\]|\\.)*"`)

// MaskFile is Mask for lines of a file with settings, in which a value goes on to the end of its line.
func MaskFile(text string) string { return mask(text, findInFile(text)) }

// Find returns what Mask would replace.
func Find(text string) []string { return listTexts(text, find(text)) }

// FindInFile returns what MaskFile would replace.
func FindInFile(text string) []string { return listTexts(text, findInFile(text)) }

func listTexts(text string, found []span) []string {
	return lists.Map(found, func(s span) string { return text[s.from:s.to] })
}

// InFile reports whether the lines of a file have a secret.
func InFile(text string) bool { return len(findInFile(text)) > 0 }

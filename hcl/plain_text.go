package hcl

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
)

// This is the grammar of lists and maps without HCL's quotes, as docs/reference/inputs.md states it. Text that could
// mean two things is refused. No error shows any of the text, which may be a secret.

// wordForm matches one word of a list, in quotes or without. hostForm matches a host as the
// command vars prints it, also after a shell removed the quotes.
var (
	wordForm = lazyregexp.New(`^(?:"([^"\\{]*)"|'([^']*)'|([^\s"'“”„‘’(){}\[\]]+))$`)
	hostForm = lazyregexp.New(`^host\[\s*([^\[\]]+?)\s*\]$`)
)

// splitWords returns the words in a text such as a,b or [a, "b"] or host["a"]. ok is false
// if the text has anything else in it.
func splitWords(text string) (words []string, ok bool) {
	text = strings.TrimSpace(text)
	if inner, found := strings.CutPrefix(text, "["); found {
		if text, ok = strings.CutSuffix(inner, "]"); !ok {
			return nil, false
		}
	}
	for part := range strings.SplitSeq(text, ",") {
		part = strings.TrimSpace(part)
		if part == "" {
			continue
		}
		if m := hostForm.FindStringSubmatch(part); m != nil {
			part = m[1]
		}
		m := wordForm.FindStringSubmatch(part)
		if m == nil {
			return nil, false
		}
		words = append(words, m[1]+m[2]+m[3])
	}
	return words, true
}

// checkSecretWords refuses a list of secrets from which splitWords has removed spaces, quotes or empty parts.
func checkSecretWords(text string, words []string, isSecret bool) error {
	if joined := strings.Join(words, ","); isSecret && text != joined && text != "["+joined+"]" {
		return errors.New("spaces, quotes or commas around a secret may belong to it")
	}
	return nil
}

var (
	entryForm   = lazyregexp.New(`(?s)^\s*([\w.-]+)\s*=(.*)$`)
	hiddenEntry = lazyregexp.New(`[\s;][\w.-]+=`)
	quotedForm  = lazyregexp.New(`^['“„‘].*['”“’]$`)
)

// splitEntries returns the entries of a text such as a=b,c=d or {a = b, c = d}.
func splitEntries(text string, isSecret bool) (map[string]string, error) {
	if inner, hasBrace := strings.CutPrefix(strings.TrimSpace(text), "{"); hasBrace && strings.HasSuffix(inner, "}") {
		text = strings.TrimSuffix(inner, "}")
	}
	entries, name := map[string]string{}, ""
	for part := range strings.SplitSeq(text, ",") {
		entry := entryForm.FindStringSubmatch(part)
		startsEntry := entry != nil && !etcdflags.IsOptionOf(name, entry[1])
		if startsEntry {
			name, part = entry[1], entry[2]
		}
		_, hasName := entries[name]
		if !isSecret {
			part = strings.TrimSpace(part)
		}
		switch {
		case startsEntry && hasName:
			return nil, errors.New("a name is given twice")
		case startsEntry:
			entries[name] = part
		case strings.TrimSpace(part) == "":
			return nil, errors.New("an entry is empty")
		case name == "" || !(isSecret || etcdflags.TakesCommas(name)):
			return nil, errors.New("an entry has no name, or a value contains a comma")
		default:
			entries[name] += "," + part
		}
	}
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		if err := checkPlainValue(entries[name]); err != nil {
			return nil, err
		}
	}
	return entries, nil
}

func checkPlainValue(value string) error {
	switch {
	case strings.ContainsAny(value, `"{}`) || quotedForm.MatchString(value):
		return errors.New("a value contains quotes or braces")
	case strings.ContainsAny(value, "\x00\r\n"):
		return errors.New("a value contains a line break or a NUL byte")
	case hiddenEntry.MatchString(strings.ReplaceAll(value, ", ", ",")):
		return errors.New("a value seems to contain another entry, but entries are separated by commas")
	case value != strings.TrimSpace(value):
		return errors.New("a secret begins or ends with a space, which may belong to it")
	}
	return nil
}

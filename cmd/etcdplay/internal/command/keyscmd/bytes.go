package keyscmd

import (
	"bytes"
	"encoding/base64"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/etcdplay/etcdplay/cmd/internal/render"
	"github.com/etcdplay/etcdplay/tasks/keyspace"
)

// Names and values are any bytes. These are the rules for printing them:
//
//   - A terminal gets text as it is, and anything else in quotes, with Go's escapes.
//   - A pipe gets the exact bytes. Only a name that would not be one line is in quotes. Otherwise a script that
//     deletes each listed key would delete other keys. A name that begins with a quote is too, to tell them apart.
//   - JSON has a string if the bytes are valid UTF-8, and else base64 in a field whose name ends in _base64.

// formatName returns a name for one line of a list.
func (o *output) formatName(name []byte) string {
	if o.isTerminal {
		return keyspace.Show(name)
	}
	if bytes.ContainsRune(name, '\n') || bytes.HasPrefix(name, []byte(`"`)) {
		o.hasQuoted = true
		return keyspace.Show(name)
	}
	return string(name)
}

// explainQuotes says so if a name in a pipe was not exact.
func (o *output) explainQuotes() {
	if o.hasQuoted {
		text := "Note: names that contain a line break or begin with a quote are in quotes, with escapes. --json has the exact names."
		o.remark(render.Record{Level: "warn", Type: "note", Message: text})
	}
}

// formatValue returns a value after a margin, and a line break. On a terminal, each of its lines has the margin.
func (o *output) formatValue(margin string, value []byte) string {
	switch {
	case !o.isTerminal:
		return margin + string(value) + "\n"
	case !isText(value):
		return margin + strconv.QuoteToASCII(string(value)) + "\n"
	}
	return margin + strings.ReplaceAll(strings.TrimSuffix(string(value), "\n"), "\n", "\n"+margin) + "\n"
}

// isText reports whether a terminal shows every character of a value, and there is something to show.
func isText(value []byte) bool {
	isHidden := func(r rune) bool { return r != '\n' && r != '\t' && !strconv.IsPrint(r) }
	return len(value) > 0 && utf8.Valid(value) && !bytes.ContainsFunc(value, isHidden)
}

// fields is the data of a record.
type fields map[string]any

// setBytes sets the field name, or else name_base64.
func (f fields) setBytes(name string, content []byte) {
	if utf8.Valid(content) {
		f[name] = string(content)
	} else {
		f[name+"_base64"] = base64.StdEncoding.EncodeToString(content)
	}
}

// describeKey returns the fields of a key, without its name.
func describeKey(k keyspace.Key, withValue bool) fields {
	f := fields{"size": len(k.Value), "create_revision": k.Created, "mod_revision": k.Modified, "version": k.Version, "leased": k.Leased}
	if withValue {
		f.setBytes("value", k.Value)
	}
	return f
}

func makeKeyRecord(k keyspace.Key, withValue bool) render.Record {
	f := describeKey(k, withValue)
	f.setBytes("key", k.Name)
	return render.Record{Type: "key", Message: keyspace.Show(k.Name), Data: f}
}

package dbrows

import (
	"fmt"
)

// Verdict says why a file cannot be used. Its text follows the name of the file.
type Verdict string

// The verdicts, in the order in which a full check reaches them.
const (
	Empty     Verdict = "is empty"
	TooShort  Verdict = "is truncated, or is not an etcd snapshot"
	NoHeader  Verdict = "is damaged, or is not an etcd snapshot"
	Truncated Verdict = "is truncated"
	Corrupt   Verdict = "is damaged"
	Foreign   Verdict = "is a database, but not an etcd database"
)

// Damage is the error for a file that cannot be used. Any other error says nothing about the file's content.
type Damage struct {
	Verdict Verdict
	Reason  string // may be empty
	name    string
}

func refuse(v Verdict, name, format string, args ...any) error {
	return &Damage{Verdict: v, Reason: fmt.Sprintf(format, args...), name: name}
}

func (d *Damage) Error() string {
	text := d.name + " " + string(d.Verdict)
	if d.Reason != "" {
		text += ": " + d.Reason
	}
	return text + ". Copy it again, or use another snapshot or backup"
}

// Package sourcename splits the text by which an operator names a snapshot, for commands, task types and playbooks.
// It does not know which hosts, files or backups exist.
package sourcename

import (
	"path"
	"strings"
)

// MomentPrefix makes a moment of a text that could also name a backup, as in at:latest.
const MomentPrefix = "at:"

// Form is the way in which a source is written.
type Form int

const (
	Word     Form = iota // any other text, such as latest or the name of a backup
	Path                 // /PATH
	HostPath             // HOST:/PATH
	Moment               // at:MOMENT
)

// Split returns the form of a text, the host of a HostPath, and the text without that host or MomentPrefix.
func Split(text string) (form Form, host, rest string) {
	if path.IsAbs(text) {
		return Path, "", text
	}
	if host, below, hasHost := strings.Cut(text, ":/"); hasHost {
		return HostPath, host, "/" + below
	}
	if moment, isMoment := strings.CutPrefix(text, MomentPrefix); isMoment {
		return Moment, "", moment
	}
	return Word, "", text
}

// Kind is what a variable of a playbook declares that it names.
type Kind string

const (
	OfSnapshot Kind = "snapshot" // a whole snapshot: a backup, a moment or a file
	OfMoment   Kind = "moment"   // a moment of a continuous backup
	OfKeys     Kind = "keys"     // any source of keys
)

// ListKinds returns all kinds.
func ListKinds() []Kind { return []Kind{OfSnapshot, OfMoment, OfKeys} }

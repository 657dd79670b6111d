package keysource

import (
	"cmp"
	"fmt"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/sourcename"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/step/when"
)

// Kind says where a source has its keys.
type Kind int

const (
	Live         Kind = iota // the live cluster, now or at a revision
	OneDeletion              // the keys that one deletion in the live cluster's history has removed
	AllDeletions             // the keys that any deletion in that history has removed
	Backup
	File // a snapshot or a data directory on this machine
	HostFile
	Recorded // a moment of a continuous backup
)

// The words for sources in the live cluster.
const (
	liveWord         = "live"
	deletionWord     = "deletion"
	allDeletionsWord = "deletions"
)

// Name is a source as the operator has written it.
type Name struct {
	Kind     Kind
	Host     string // of a HostFile
	Text     string // the backup, the moment with its prefix, or the path
	Revision int64  // zero for the last one
}

// Parse reads the name of a source. An empty text is the live cluster.
func Parse(text string) (Name, error) {
	n := Name{Text: text}
	at := strings.LastIndex(text, "@")
	revision, err := strconv.ParseInt(text[at+1:], 10, 64)
	hasRevision := err == nil
	if hasRevision {
		n.Text, n.Revision = text[:max(at, 0)], revision
	}
	form, host, remotePath := sourcename.Split(n.Text)
	hasHost := host != "" && !strings.Contains(host, ":")
	switch {
	case hasRevision && revision < 1:
		return n, refuseName(text)
	case n.Text == "", n.Text == liveWord:
		n.Kind, n.Text = Live, ""
	case n.Text == deletionWord && hasRevision:
		n.Kind = OneDeletion
	case n.Text == allDeletionsWord && !hasRevision:
		n.Kind = AllDeletions
	case form == sourcename.Path:
		n.Kind = File
	case backup.IsChoice(n.Text) && form == sourcename.Moment:
		n.Kind = Recorded
	case backup.IsChoice(n.Text):
		n.Kind = Backup
	case hasHost:
		n.Kind, n.Host, n.Text = HostFile, host, path.Clean(remotePath)
	default:
		return n, refuseName(text)
	}
	return n, nil
}

// SpellMoment returns the source for a moment of a continuous backup: latest, a revision or a time. The moment
// may have its prefix already.
func SpellMoment(at string) string {
	return sourcename.MomentPrefix + strings.TrimPrefix(at, sourcename.MomentPrefix)
}

func refuseName(text string) error {
	if form, _, at := sourcename.Split(text); form == sourcename.Moment {
		const forms = "Use latest, a revision above 0, or a time with its zone, such as 2026-12-24T14:05:00Z"
		return fmt.Errorf("%q is not a recorded moment. %s", at, cmp.Or(when.Advise(at, time.Now()), forms))
	}
	if remedy := when.Advise(text, time.Now()); remedy != "" {
		return fmt.Errorf("%q is not a source. %s", text, remedy)
	}
	return fmt.Errorf("%q is not a source. Use a revision above 0, deletion@REVISION, latest, a name from %s, a time such as 2026-12-24 or "+
		"2026-12-24T02:00Z, at:MOMENT, the absolute path of a snapshot or a data directory, or HOST:/PATH", text, advice.Inline("backups"))
}

// NameDeletion returns the source that has the keys of the deletion with this revision.
func NameDeletion(revision int64) Name {
	return Name{Kind: OneDeletion, Text: deletionWord, Revision: revision}
}

// NameAllDeletions returns the source that has the keys of all deletions.
func NameAllDeletions() Name { return Name{Kind: AllDeletions, Text: allDeletionsWord} }

// IsInCluster reports whether the source is the live cluster or a part of its history.
func (n Name) IsInCluster() bool {
	return n.Kind == Live || n.Kind == OneDeletion || n.Kind == AllDeletions
}

// String returns the text that Parse reads.
func (n Name) String() string {
	text := n.Text
	if n.Kind == HostFile {
		text = n.Host + ":" + text
	}
	switch {
	case text == "" && n.Revision == 0:
		return liveWord
	case text == "":
		return fmt.Sprint(n.Revision)
	case n.Revision == 0:
		return text
	}
	return fmt.Sprintf("%s@%d", text, n.Revision)
}

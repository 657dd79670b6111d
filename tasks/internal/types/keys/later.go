package keys

import (
	"context"
	"crypto/sha256"
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/internal/data/keysource"
	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
)

// laterValues says whether a continuous backup has later values of the keys to write than their source.
type laterValues struct {
	text  string // a clause; "" if it has none
	from  string // the source that has all of them; "" if there is none
	notes []string
}

// describe returns the sentences for the plan's summary, without the last full stop.
func (l laterValues) describe(a compareArgs) string {
	switch {
	case l.text == "":
		return ""
	case l.from == "":
		return fmt.Sprintf("Warning: %s. To see the changes: %s", l.text, advice.Inline(a.pattern().Words("log")...))
	}
	return fmt.Sprintf("Warning: %s. To restore those instead: %s", l.text, a.adviseRun(l.from))
}

// trace follows one key to write through the recording, up to the change that the restore undoes.
type trace struct {
	sum            [sha256.Size]byte // of the source's value
	created, seen  int64             // as in entry
	written        int64             // the revision of the last value that could be restored
	isOutdated     bool              // that is not the source's value
	ended, endedAt int64             // the revision after which the key no longer had it, and its time as in keyset.Facts
}

func (t *trace) add(r keyset.Row, value []byte) {
	isCurrent := t.seen != 0 && r.Revision >= t.seen
	isRestorable := !r.Deleted && !r.Leased && !isCurrent && !keyset.IsBeingDeleted(value)
	switch {
	case r.Revision <= t.written:
	case isRestorable:
		t.written, t.ended = r.Revision, 0
		t.isOutdated = sha256.Sum256(value) != t.sum
	case t.ended == 0:
		t.ended, t.endedAt = r.Revision-1, r.Arrived
	}
}

// findLater reads the recording of the source's own history for the keys of the last comparison.
func (s *search) findLater(ctx context.Context, from *keysource.Source) (l laterValues, err error) {
	recording, err := from.FindRecording(ctx)
	if err != nil || !recording.MayContinue(from.Revision) {
		return l, err
	}
	traces := map[string]*trace{}
	for e, err := range keyset.Read[entry](s.file) {
		if err != nil {
			return l, err
		}
		if !recording.IsLive { // the live revisions say nothing about those of the source
			e.Seen = 0
		}
		if e.Wanted {
			traces[string(e.Name)] = &trace{sum: sha256.Sum256(e.Value), created: e.Created, seen: e.Seen, written: e.Then}
		}
	}
	reached, unread := recording.Scan(ctx, from.Revision, func(r keyset.Row, value []byte) {
		t := traces[string(r.Name)]
		if t == nil {
			return
		}
		// An export does not name its cluster, so only the revision that created a key ties it to the recording.
		isUnrelated := from.IsExport && !r.Deleted && r.Created != t.created
		if !isUnrelated {
			t.add(r, value)
		}
	})
	l = summarizeTraces(traces, recording, reached)
	if unread != nil {
		l.notes = []string{keysource.NoteUnread(unread)}
	}
	if unread != nil && l.text == "" {
		l.text = "it is not known whether a continuous backup has later values"
	}
	return l, ctx.Err()
}

// summarizeTraces looks for the last moment at which each key had its last value. reached is where the traces end.
func summarizeTraces(traces map[string]*trace, recording *keysource.Recording, reached int64) (l laterValues) {
	var outdated int
	var example string
	var next time.Time
	first, last := int64(0), reached
	for name, t := range traces {
		first = max(first, t.written)
		if t.ended != 0 && t.ended < last {
			last, next = t.ended, time.Unix(0, t.endedAt)
		}
		if !t.isOutdated {
			continue
		}
		outdated++
		if example == "" || name < example {
			example = name
		}
	}
	if outdated == 0 {
		return l
	}
	l.text = fmt.Sprintf("the continuous backup has later values of %s, such as %s", prose.Count(outdated, "key"), keyset.Show([]byte(example)))
	if name, ok := recording.NameMoment(last, next); ok && first <= last {
		l.from = name.String()
	}
	return l
}

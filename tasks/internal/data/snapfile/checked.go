package snapfile

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
)

// A command verifies the checksum and the pages of a snapshot once. What it has found also holds for
// each copy with the same SHA-256, which a host computes while the copy arrives.

// NoteChecked remembers that the file with this stamp is an intact snapshot.
func NoteChecked(l engine.Look, stamp string, c dbcheck.Contents) {
	memo.Put(l.Kept, stamp, memo.SHA256(c.SHA256))
	memo.Put(l.Kept, c.SHA256, c)
}

// FindChecked returns the contents of the snapshot at path, if this command has checked it and it is
// unchanged; else nil. unhashed accepts one without a checksum.
func FindChecked(ctx context.Context, l engine.Look, path string, unhashed bool) *dbcheck.Contents {
	sum, _ := memo.Get[memo.SHA256](l.Kept, memo.Stamp(ctx, l.Host, path))
	return findContents(l, sum, unhashed)
}

func findContents(l engine.Look, sum memo.SHA256, unhashed bool) *dbcheck.Contents {
	if c, ok := memo.Get[dbcheck.Contents](l.Kept, string(sum)); ok && (c.Sum != "" || unhashed) {
		return &c
	}
	return nil
}

// goodPages says that bbolt has found no fault in a database.
type goodPages struct{}

// NoteGoodPages remembers that for the file with this stamp, which a recovery goes on to use as a snapshot.
func NoteGoodPages(l engine.Look, stamp string) { memo.Put(l.Kept, stamp, goodPages{}) }

// Recall adds to a request what this command knows about the file with this stamp.
func (q StatusRequest) Recall(l engine.Look, stamp string) StatusRequest {
	sum, _ := memo.Get[memo.SHA256](l.Kept, stamp)
	q.Checked = findContents(l, sum, q.Unhashed)
	_, q.HasGoodPages = memo.Get[goodPages](l.Kept, stamp)
	if sums, ok := memo.Get[dbrows.Sums](l.Kept, stamp); ok {
		q.Sums = &sums
	}
	return q
}

package snapfile

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/dbfile"
	"github.com/etcdplay/etcdplay/tasks/internal/memo"
)

// A command verifies the checksum and the pages of a snapshot once. What it has found also holds for
// each copy with the same SHA-256, which a host computes while the copy arrives.

// NoteChecked remembers that the file with this stamp is an intact snapshot.
func NoteChecked(l engine.Look, stamp string, c dbfile.Contents) {
	memo.Put(l.Kept, stamp, memo.SHA256(c.SHA256))
	memo.Put(l.Kept, c.SHA256, c)
}

// FindChecked returns the contents of the snapshot at path, if this command has checked it and it is
// unchanged; else nil. unhashed accepts one without a checksum.
func FindChecked(ctx context.Context, l engine.Look, path string, unhashed bool) *dbfile.Contents {
	sum, _ := memo.Get[memo.SHA256](l.Kept, memo.Stamp(ctx, l.Host, path))
	if c, ok := memo.Get[dbfile.Contents](l.Kept, string(sum)); ok && (c.Sum != "" || unhashed) {
		return &c
	}
	return nil
}

package provenance

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
)

// digested is kept by member ID. The digest in a marker may be days old, so it does not prove what a member will load.
type digested struct{ database, stamp string }

// NoteDigest says that the marker's digest was just computed from a database on the task's host.
func NoteDigest(ctx context.Context, l engine.Look, m Marker, database string) {
	if m.Digest != "" {
		memo.Put(l.Kept, m.MemberID, digested{database, memo.Stamp(ctx, l.Host, database)})
	}
}

// FindFreshDigest returns the marker's digest if this command has computed it, and the database is unchanged; else "".
func FindFreshDigest(ctx context.Context, l engine.Look, m Marker) string {
	d, _ := memo.Get[digested](l.Kept, m.MemberID)
	if d.stamp == "" || d.stamp != memo.Stamp(ctx, l.Host, d.database) {
		return ""
	}
	return m.Digest
}

package inspect

import (
	"context"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/format/etcdlog"
)

// LastFailure returns the line in the journal of a unit that says why its process ended
// last; "" if none does.
func LastFailure(ctx context.Context, r conn.Reader, unit string) (string, error) {
	entries, err := r.Journal(ctx, conn.JournalQuery{Unit: unit, Lines: etcdlog.SearchedLines})
	return etcdlog.FindExit(entries).Text, err
}

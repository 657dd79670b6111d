//go:build !companion

package assemble

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
)

// replayIntact applies all entries after the newest database, also those that the WAL does not call committed. It records
// a commit only with the next write, so clients may have got an answer for them.
func (j *job) replayIntact(ctx context.Context) (*result, error) {
	if len(j.wal.Spans) == 0 {
		return nil, errors.New("the WAL is damaged")
	}
	span := j.wal.Spans[len(j.wal.Spans)-1]
	// etcd ignores a database that it has received if it was killed before the WAL had the raft snapshot.
	usable := lists.Filter(j.snapshots, func(s snapshot) bool { return !s.isReceived || s.root.Index <= span.Last() })
	if len(usable) == 0 {
		return nil, errors.New("the database is damaged")
	}
	newest := slices.MaxFunc(usable, func(a, b snapshot) int { return cmp.Compare(a.root.Index, b.root.Index) })
	if !span.Continues(newest.root.Index) {
		return nil, fmt.Errorf("the database is at index %d, but the WAL is unbroken only from index %d to %d", newest.root.Index, span.First, span.Last())
	}
	b, _ := newest.beginBase(FromSnapshot, span)
	return j.replay(ctx, b)
}

//go:build !companion

package assemble

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
)

// replayIntact applies all entries after the newest database, also those that the WAL does not call committed. It records
// a commit only with the next write, so clients may have got an answer for them.
func (j *job) replayIntact(ctx context.Context) (*result, error) {
	if len(j.snapshots) == 0 || len(j.wal.Spans) == 0 {
		return nil, errors.New("the database or the WAL is damaged")
	}
	newest := slices.MaxFunc(j.snapshots, func(a, b snapshot) int { return cmp.Compare(a.root.Index, b.root.Index) })
	span := j.wal.Spans[len(j.wal.Spans)-1]
	if !span.Continues(newest.root.Index) {
		return nil, fmt.Errorf("the database is at index %d, but the WAL is unbroken only from index %d to %d", newest.root.Index, span.First, span.Last())
	}
	b, _ := newest.beginBase(FromSnapshot, span)
	return j.replay(ctx, b)
}

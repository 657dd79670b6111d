//go:build !companion

package assemble

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
)

// replayIntact applies all entries after the newest database, also those that the WAL does not call committed. It records
// a commit only with the next write, so clients may have got an answer for them.
func (j *job) replayIntact(ctx context.Context) (*result, error) {
	span, err := j.findLastSpan()
	if err != nil {
		return nil, err
	}
	// etcd ignores a database that it has received if it was killed before the WAL had the raft snapshot.
	usable := lists.Filter(j.snapshots, func(s snapshot) bool { return !s.isReceived || s.root.Index <= span.Last() })
	if len(usable) == 0 {
		return nil, errors.New("the database is damaged")
	}
	newest := slices.MaxFunc(usable, func(a, b snapshot) int { return cmp.Compare(a.root.Index, b.root.Index) })
	if err := checkContinues(span, newest.root.Index); err != nil {
		return nil, err
	}
	b, _ := newest.beginBase(FromSnapshot, span)
	return j.replay(ctx, b)
}

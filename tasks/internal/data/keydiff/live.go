package keydiff

import (
	"context"
	"errors"
	"iter"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/heavy"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
)

// CompareMembers is Compare for two members that have answered a survey. It reads only the keys of the parts in which
// their digests differ.
func CompareMembers(ctx context.Context, c heavy.Cluster, suspect, kept world.Member) Difference {
	whole := [2]Member{live{c, suspect}, live{c, kept}}
	return compareParts(ctx, whole, func(ctx context.Context, isFirstTry bool) ([2]Member, error) {
		digests, err := c.DigestPair(ctx, [2]world.Member{suspect, kept}, isFirstTry)
		switch {
		case errors.Is(err, conn.ErrNotPermitted):
			return whole, nil
		case err != nil:
			return whole, err
		}
		ranges := dbrows.ListDifferences(digests[0], digests[1])
		return [2]Member{parts{live{c, suspect}, digests[0].Revision, ranges}, parts{live{c, kept}, digests[1].Revision, ranges}}, nil
	})
}

// parts is a member with only some ranges of its keys.
type parts struct {
	live
	revision int64
	ranges   []dbrows.KeyRange
}

func (m parts) ReadRevision(context.Context) (int64, error) { return m.revision, nil }

func (m parts) ReadKeys(ctx context.Context, revision int64) iter.Seq2[*mvccpb.KeyValue, error] {
	return m.cluster.ReadRanges(ctx, m.member, revision, m.ranges)
}

// CompareUnchecked is CompareMembers without snapshots. A damaged row would crash a member, so it is only for members
// that are not known to differ, and of which the quorum can spare one.
func CompareUnchecked(ctx context.Context, c heavy.Cluster, suspect, kept world.Member) Difference {
	return Compare(ctx, live{c, suspect}, live{c, kept})
}

// live is a Member that serves.
type live struct {
	cluster heavy.Cluster
	member  world.Member
}

func (m live) ReadRevision(ctx context.Context) (int64, error) {
	return m.cluster.ReadRevision(ctx, m.member)
}

func (m live) ReadOldest(ctx context.Context) (int64, error) {
	return m.cluster.ReadOldest(ctx, m.member)
}

func (m live) ReadKeys(ctx context.Context, revision int64) iter.Seq2[*mvccpb.KeyValue, error] {
	return m.cluster.ReadAllKeys(ctx, m.member, revision)
}

func (m live) ReadChanges(ctx context.Context, first, last int64) iter.Seq2[*mvccpb.Event, error] {
	return m.cluster.ReadChanges(ctx, m.member, first, last)
}

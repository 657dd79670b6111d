//go:build !companion

package assemble

import (
	"context"
	"fmt"
	"hash/crc32"
	"iter"
	"maps"
	"slices"

	"github.com/etcdplay/etcdplay/tasks/salvage/internal/entries"
	"github.com/etcdplay/etcdplay/tasks/salvage/internal/pages"
)

// An intact database can be ahead of a WAL that has lost its end. Its index does not prove that it has the writes of
// that WAL: an etcd that starts on a damaged database raises the index, and leaves an intact tree with wrong rows.

// preferDatabaseAhead returns the member's database if that is ahead of a replay and has its keys; else the replay.
// It takes over the replay.
func (j *job) preferDatabaseAhead(ctx context.Context, r *result) (*result, error) {
	b := j.findDatabaseAhead(r.base.span)
	if b == nil {
		return r, nil
	}
	if !r.isContinuedBy(b) {
		j.rejected = append(j.rejected, rejection{
			title: fmt.Sprintf("the later state of %s, at index %d,", databaseTitle, b.index),
			why:   fmt.Sprintf("it does not have the keys that the WAL gives for revision %d", r.revision),
		})
		return r, nil
	}
	r.close()
	return j.replay(ctx, b)
}

// findDatabaseAhead returns the member's database as a base if that is intact, and ends in the lost entries that follow
// the replayed span or a later one; else nil.
func (j *job) findDatabaseAhead(replayed *entries.Span) *base {
	own := j.findOwnSnapshot()
	if own.root == nil || own.root.Index <= replayed.Last() || j.isContradicted {
		return nil
	}
	i := slices.IndexFunc(j.wal.Spans, func(s *entries.Span) bool { return j.endsBefore(s, own.root.Index) })
	if i < 0 {
		return nil
	}
	b := j.joinByIndex(FromDatabase, own, j.wal.Spans[i])
	if b == nil || !j.passesAudit(b) {
		return nil
	}
	return b
}

// isContinuedBy reports whether a later base has the keys of the replay at the replay's revision. After a compaction
// beyond that revision, only the keys that have not changed since can be compared.
func (r *result) isContinuedBy(later *base) bool {
	replayed, stored := newKeyMap[version](), newKeyMap[version]()
	stored.seed = replayed.seed
	noteLiveKeys(replayed, r.rows)
	noteLiveKeys(stored, upTo(later.rows, r.revision))
	if later.compacted > r.revision {
		maps.DeleteFunc(replayed.values, func(key uint64, _ version) bool { return !stored.values[key].isLive })
	}
	return later.revision >= r.revision && maps.Equal(replayed.values, stored.values)
}

func noteLiveKeys(keys keyMap[version], rows iter.Seq[pages.Row]) {
	for r := range rows {
		if r.IsPut() {
			keys.set(r.Key, version{revision: r.Revision, sum: crc32.ChecksumIEEE(r.Entry), isLive: true})
		} else {
			keys.delete(r.Key)
		}
	}
}

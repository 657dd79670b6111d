//go:build !companion

package rebuild

import (
	"context"
	"hash/maphash"
	"math"

	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// survey is what a first reading of all rows finds. It has neither names nor values, so its memory does not depend on
// their size.
type survey struct {
	source
	keys     map[[2]uint64]key // that exist, by a digest of the name
	seeds    [2]maphash.Seed
	replaced []int64 // for each row, the revision of the next row of its key; never if there is none. A deletion has its own
	hasRaise bool    // a restore has raised the revision, with a row that etcd treats as a key without a name

	ttls       map[int64]int64 // by the ID of the lease
	compaction int64           // the last one up to the wanted revision
	hashes     []segment.Hash  // that can be compared, sorted by revision
}

const never = math.MaxInt64

// key is the last write of a key.
type key struct {
	row                     int
	created, version, lease int64
}

func surveyRows(ctx context.Context, from source) (*survey, error) {
	s := &survey{
		source: from, keys: map[[2]uint64]key{}, seeds: [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()},
		ttls: map[int64]int64{}, compaction: from.compacted,
	}
	return s, from.read(ctx, s.addRow, s.addRecord)
}

func (s *survey) addRow(r row) error {
	name := keyset.FindField(r.value, dbrows.KeyField)
	s.hasRaise = s.hasRaise || len(name) == 0
	digest := [2]uint64{maphash.Bytes(s.seeds[0], name), maphash.Bytes(s.seeds[1], name)}
	before, existed := s.keys[digest]
	written := key{len(s.replaced), keyset.FindNumber(r.value, dbrows.CreatedField), keyset.FindNumber(r.value, dbrows.VersionField), keyset.FindNumber(r.value, dbrows.LeaseField)}
	if r.isRecorded && !follows(r, written, before, existed) {
		return refuse(CodeOtherHistory, "the change of %s at revision %d does not follow from the earlier revisions, so the backup and the segments "+
			"are not of one history, or a change is missing", keyset.Show(name), r.revision())
	}
	if existed {
		s.replaced[before.row] = r.revision()
	}
	if r.isDeletion() {
		delete(s.keys, digest)
		s.replaced = append(s.replaced, r.revision())
		return nil
	}
	s.keys[digest] = written
	s.replaced = append(s.replaced, never)
	return nil
}

// follows reports whether etcd can have made a change to a key that was as before.
func follows(change row, written, before key, existed bool) bool {
	switch {
	case change.isDeletion():
		return existed
	case existed:
		return written.created == before.created && written.version == before.version+1
	}
	return written.created == change.revision() && written.version == 1
}

func (s *survey) addRecord(r segment.Record) (err error) {
	switch r.Kind {
	case segment.LeaseKind:
		var lease segment.Lease
		lease, err = segment.Decode[segment.Lease](r)
		s.ttls[lease.ID] = lease.TTL
	case segment.CompactionKind:
		var c segment.Compaction
		if c, err = segment.Decode[segment.Compaction](r); c.Revision <= s.wanted && c.Since <= s.wanted {
			s.compaction = max(s.compaction, c.Revision)
		}
	case segment.HashKind:
		var h segment.Hash
		h, err = segment.Decode[segment.Hash](r)
		backupHasItsRows := max(h.Compacted, 0) >= s.compacted && h.Revision >= s.compacted
		isLater := len(s.hashes) == 0 || h.Revision > s.hashes[len(s.hashes)-1].Revision
		if backupHasItsRows && h.Revision <= s.wanted && isLater {
			s.hashes = append(s.hashes, h)
		}
	}
	if err != nil {
		return refuse(CodeRecords, "%v", err)
	}
	return nil
}

// isKept reports whether the row with this index survives the compaction. A watch may begin at the revision of the
// compaction, so the deletions of that revision stay too.
func (s *survey) isKept(r row, index int) bool {
	isWatchable := r.revision() > s.compaction || (r.revision() == s.compaction && r.isDeletion())
	return isWatchable || s.replaced[index] > s.compaction
}

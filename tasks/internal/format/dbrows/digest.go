package dbrows

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"hash/maphash"
	"io"
	"maps"
	"os"
	"slices"
)

// Digest sums up a database up to a revision. It includes what HashKV does: the row that each key has at that revision,
// and the history since the compaction. Unlike HashKV, it can be compared with that of a member which has compacted
// more, and it says where two members differ.
type Digest struct {
	Revision int64   `json:"revision"`
	Report   Report  `json:"report"`
	Damage   *Damage `json:"damage,omitempty"` // nil if all of the database could be read
	// Parts has the rows that the keys have at the revision, by ranges of keys, in their order.
	Parts []Part `json:"parts"`
	// History has the sums of the rows since the compaction, by their revision divided by spanRevisions.
	History map[int64]uint32 `json:"history"`
}

// Part reaches from its first key to that of the next part.
type Part struct {
	From []byte `json:"from"` // empty for the first part
	Sum  uint32 `json:"sum"`
}

const (
	// spanRevisions is how many revisions share one sum. Of the span in which a compaction ends, only current rows are compared.
	spanRevisions = 256
	// A part has about partBytes, if each row counts for rowBytes beside its own.
	partBytes, rowBytes = 4 << 20, 2 << 10
	longestCut          = 512
	// rowsPerPass limits the memory for the keys to about 30 MB. Beyond mostPasses, the memory grows instead of the time.
	rowsPerPass, mostPasses = 1 << 20, 4
)

// noteCut lets a part begin at some keys. The choice depends only on the row, so members choose nearly the same keys.
func (c *Condensed) noteCut(key []byte, size int) {
	const spread = 2654435761 // the checksums of similar keys are similar
	draw := uint64(crc32.Checksum(key, castagnoli)*spread) * partBytes >> 32
	if len(key) > 0 && len(key) <= longestCut && draw < uint64(size+rowBytes) {
		c.cuts[string(key)] = true
	}
}

// Digest checks the database as Database.Check does, and sums it up. Damage is a result, and no error.
func (c *Condensed) Digest(ctx context.Context, revision int64) (*Digest, error) {
	d := &Digest{Revision: revision, History: map[int64]uint32{}, Parts: make([]Part, 1, 1+len(c.cuts))}
	for _, cut := range slices.Sorted(maps.Keys(c.cuts)) {
		d.Parts = append(d.Parts, Part{From: []byte(cut)})
	}
	db, err := Open(c.pages, c.size, "the snapshot")
	passes, seed := uint64(min(1+c.rows/rowsPerPass, mostPasses)), maphash.MakeSeed()
	for pass := uint64(0); err == nil && pass < passes; pass++ {
		err = d.addKeys(ctx, db, func(key []byte) (uint64, bool) {
			name := maphash.Bytes(seed, key)
			return name, name%passes == pass
		})
	}
	if damage, isDamaged := errors.AsType[*Damage](err); isDamaged {
		return &Digest{Revision: revision, Report: d.Report, Damage: damage}, nil
	}
	for span := range d.History {
		if span < findFirstSpan(d.Report.Compacted) {
			delete(d.History, span)
		}
	}
	return d, err
}

// addKeys adds the rows of the keys that choose takes. It returns a hash that stands for the key.
func (d *Digest) addKeys(ctx context.Context, db Database, choose func(key []byte) (uint64, bool)) (err error) {
	type row struct{ part, sum uint32 }
	current := map[uint64]row{}
	d.Report, err = db.Check(ctx, io.Discard, func(r Row) error {
		name, isChosen := choose(r.Key)
		if r.Revision > d.Revision || len(r.Key) == 0 || !isChosen {
			return nil
		}
		var revision [8]byte
		binary.BigEndian.PutUint64(revision[:], uint64(r.Revision))
		sum := crc32.Update(crc32.Checksum(revision[:], castagnoli), castagnoli, r.Entry)
		d.History[r.Revision/spanRevisions] += sum
		if r.Deleted {
			delete(current, name)
			return nil
		}
		part, isFirstKey := slices.BinarySearchFunc(d.Parts, r.Key, func(p Part, key []byte) int { return bytes.Compare(p.From, key) })
		if !isFirstKey {
			part--
		}
		current[name] = row{uint32(part), sum}
		return nil
	})
	for _, r := range current {
		d.Parts[r.part].Sum += r.sum
	}
	return err
}

func findFirstSpan(compacted int64) int64 {
	if compacted == 0 {
		return 0
	}
	return compacted/spanRevisions + 1
}

// Sum returns one number for the keys, and for the history that is left after a compaction at a revision.
func (d *Digest) Sum(compacted int64) uint32 {
	var keys, history uint32
	for _, p := range d.Parts {
		keys += p.Sum
	}
	for span, sum := range d.History {
		if span >= findFirstSpan(compacted) {
			history += sum
		}
	}
	return crc32.Checksum(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(nil, keys), history), castagnoli)
}

// KeyRange reaches from a key to the one before End. An empty From or End means no limit on that side.
type KeyRange struct{ From, End []byte }

// ListDifferences returns the ranges in which two digests have different keys, in their order.
func ListDifferences(a, b *Digest) (ranges []KeyRange) {
	left, right := a.Parts, b.Parts
	followsDifference := false
	for len(left) > 0 && len(right) > 0 { // both begin at the same key
		r, difference := KeyRange{From: left[0].From}, left[0].Sum-right[0].Sum
		left, right = left[1:], right[1:]
		for order := compareFirst(left, right); order != 0; order = compareFirst(left, right) {
			if order < 0 {
				difference, left = difference+left[0].Sum, left[1:]
			} else {
				difference, right = difference-right[0].Sum, right[1:]
			}
		}
		if len(left) > 0 {
			r.End = left[0].From
		}
		switch {
		case difference != 0 && followsDifference:
			ranges[len(ranges)-1].End = r.End
		case difference != 0:
			ranges = append(ranges, r)
		}
		followsDifference = difference != 0
	}
	return ranges
}

// compareFirst compares where the next parts begin. The end of the keys comes last.
func compareFirst(a, b []Part) int {
	if len(a) == 0 || len(b) == 0 {
		return len(b) - len(a)
	}
	return bytes.Compare(a[0].From, b[0].From)
}

// SumFile returns a checksum of all rows of a database on this machine that nobody writes. It checks them as Database.Check does.
func SumFile(ctx context.Context, path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close() // nothing was written
	info, err := f.Stat()
	if err != nil {
		return "", err
	}
	db, err := Open(f, info.Size(), path)
	if err != nil {
		return "", err
	}
	var rows int
	var sum uint32
	_, err = db.Check(ctx, io.Discard, func(r Row) error {
		rows, sum = rows+1, crc32.Update(sum, castagnoli, r.Entry)
		return nil
	})
	return fmt.Sprintf("%d:%08x", rows, sum), err
}

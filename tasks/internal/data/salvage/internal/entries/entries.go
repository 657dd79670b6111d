// Package entries reads all entries of a WAL that may be damaged, also those before its last raft snapshot, and says
// which keys they name. It must not know databases, and never decides what a request does: etcd does that.
// Begin reading at Read.
package entries

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// The types of records (walpb.Record).
const (
	metadataRecord = 1 + iota
	entryRecord
	stateRecord
	checksumRecord
	snapshotRecord
)

const frameSize = 8 // before each record; records are aligned to it

// WAL is all entries that have a correct checksum.
type WAL struct {
	Member, Cluster uint64 // zero if they are not known
	Commit          uint64 // the highest index that the member knew to be committed
	// Spans are separated by damage, by a missing file, or by a snapshot from the leader. The oldest is first.
	Spans []*Span
	// BeforeTear is the span after which the disk has lost some of the last writes, and has kept others. Only short spans
	// follow it. It is nil if the WAL shows no such tear.
	BeforeTear *Span
	// HasDamagedEnd says that something unreadable follows the last entry.
	HasDamagedEnd bool
	// IsRestored says that a restore has created the WAL, so that there were keys before its first entry.
	IsRestored bool

	hasNormalEntry bool
}

// File is one file of a WAL.
type File struct {
	Name    string
	Content []byte
}

// Read takes the files in the order of their names. The result refers to their content.
func Read(files []File) *WAL {
	w := &WAL{}
	var sum uint32
	for _, f := range files {
		_, first, _ := rawformat.ParseWALName(f.Name) // zero says nothing
		if first > w.Last()+1 {
			w.skipTo(first - 1)
		}
		sum = w.readFile(f.Content, sum)
	}
	// A power cut can tear the last write in its middle. Nothing after the tear was committed.
	for n := len(w.Spans); n > 1 && w.Commit <= w.Spans[n-2].Last(); n-- {
		w.Spans, w.HasDamagedEnd = w.Spans[:n-1], true
	}
	for _, s := range w.Spans {
		s.index()
	}
	w.findTear()
	return w
}

func (w *WAL) findTear() {
	const longestFragment = 1 << 20 // bytes
	var fragments []*Span
	for i, s := range slices.Backward(w.Spans) {
		if s.endsInZeros {
			w.BeforeTear, fragments = s, w.Spans[i+1:]
		}
		if s.countBytes() > longestFragment {
			break
		}
	}
	for _, s := range fragments {
		s.IsFragment = true
	}
}

// noteSkipped takes the bytes between two verified records. etcd allocates its files in advance, so a lost write leaves zeros.
func (w *WAL) noteSkipped(b []byte) {
	var zeros [16]byte
	if len(w.Spans) > 0 && bytes.Contains(b, zeros[:]) {
		w.Spans[len(w.Spans)-1].endsInZeros = true
	}
}

// Last returns the index of the last entry.
func (w *WAL) Last() uint64 {
	if len(w.Spans) == 0 {
		return 0
	}
	return w.Spans[len(w.Spans)-1].Last()
}

// skipTo notes that the history has reached an index, although the entries up to it are not there.
func (w *WAL) skipTo(index uint64) {
	w.Spans = append(w.Spans, &Span{First: index + 1})
	w.Commit = max(w.Commit, index)
}

// readFile goes on after damage. Each record has the checksum of all data so far, so a record that cannot be verified
// itself still lets the next one be verified.
func (w *WAL) readFile(b []byte, sum uint32) uint32 {
	table := crc32.MakeTable(crc32.Castagnoli)
	verified := 0 // where the last verified record ends
	for at := 0; at+frameSize <= len(b); {
		frame := binary.LittleEndian.Uint64(b[at:])
		if frame == 0 {
			at += frameSize
			continue
		}
		record, ok := parseRecord(b[at+frameSize:], frame)
		kind, stated := record.numbers[1], uint32(record.numbers[2])
		isVerified := ok && crc32.Update(sum, table, record.data) == stated
		if ok {
			sum = stated
		}
		at += frameSize
		switch {
		case isVerified:
			w.noteSkipped(b[verified : at-frameSize])
			w.addRecord(kind, parseFields(record.data))
			at += (record.size + frameSize - 1) &^ (frameSize - 1)
			verified = at
		case ok && kind == checksumRecord:
			w.HasDamagedEnd = w.hasNormalEntry // the file before has lost its end, unless etcd has purged it
			at += (record.size + frameSize - 1) &^ (frameSize - 1)
		default:
			w.HasDamagedEnd = true
		}
	}
	return sum
}

func parseRecord(b []byte, frame uint64) (record fields, ok bool) {
	size := frame << 8 >> 8
	if size > uint64(len(b)) {
		return record, false
	}
	record = parseFields(b[:size])
	return record, record.numbers[1] >= metadataRecord && record.numbers[1] <= snapshotRecord
}

// fields is a message of raft or of the WAL. These have up to three numbers, and at most one field of bytes.
type fields struct {
	numbers [4]uint64 // by the number of the field
	data    []byte
	size    int
}

// parseFields returns zero for anything else.
func parseFields(b []byte) fields {
	f := fields{size: len(b)}
	for len(b) > 0 {
		number, kind, size := protowire.ConsumeField(b)
		switch {
		case size < 0 || int(number) > len(f.numbers):
			return fields{}
		case kind == protowire.BytesType:
			f.data, _ = protowire.ConsumeBytes(b[1:])
		case int(number) < len(f.numbers):
			f.numbers[number], _ = protowire.ConsumeVarint(b[1:])
		}
		b = b[size:]
	}
	return f
}

func (w *WAL) addRecord(kind uint64, f fields) {
	switch kind {
	case metadataRecord:
		w.Member, w.Cluster = f.numbers[1], f.numbers[2]
	case stateRecord:
		w.Commit = max(w.Commit, f.numbers[3])
		if len(w.Spans) > 0 && !w.HasDamagedEnd {
			last := w.Spans[len(w.Spans)-1]
			last.Commit = max(last.Commit, f.numbers[3])
		}
	case snapshotRecord:
		w.addSnapshot(f.numbers[1], f.numbers[2])
	case entryRecord:
		e := Entry{Term: f.numbers[2], Data: f.data}
		if f.numbers[1] != 0 {
			e.Kind = Membership
		}
		w.hasNormalEntry = w.hasNormalEntry || e.Kind != Membership
		w.addEntry(f.numbers[3], e)
	}
}

func (w *WAL) addSnapshot(index, term uint64) {
	if index == 0 {
		return
	}
	w.IsRestored = w.IsRestored || !w.hasNormalEntry
	if index > w.Last() {
		w.skipTo(index)
		return
	}
	last := w.Spans[len(w.Spans)-1]
	if last.Has(index) && last.At(index).Term != term { // the leader has replaced entries that were never committed
		w.dropFrom(min(w.Commit+1, index))
		w.skipTo(index)
	}
}

// addEntry replaces the entries with the same index or a higher one, as raft does.
func (w *WAL) addEntry(index uint64, e Entry) {
	if index == 0 {
		return
	}
	w.dropFrom(index)
	continues := len(w.Spans) > 0 && w.Last() == index-1
	if continues && w.HasDamagedEnd { // the lost records may have replaced entries, or have been those of a restore
		last := w.Spans[len(w.Spans)-1]
		continues = !last.Has(index-1) || last.At(index-1).Term == e.Term
	}
	if !continues {
		w.Spans = append(w.Spans, &Span{First: index})
	}
	last := w.Spans[len(w.Spans)-1]
	last.entries = append(last.entries, e)
	w.HasDamagedEnd, last.endsInZeros = false, false
}

func (w *WAL) dropFrom(index uint64) {
	for w.Last() >= index {
		last := w.Spans[len(w.Spans)-1]
		if last.First <= index {
			last.entries = last.entries[:index-last.First]
			return
		}
		w.Spans = w.Spans[:len(w.Spans)-1]
	}
}

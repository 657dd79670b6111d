//go:build !companion

package memberdata

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	"go.etcd.io/etcd/client/pkg/v3/fileutil"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// raftLog is a write-ahead log from its newest committed snapshot on, without the data of its entries.
// Package wal would read the files twice for that, and keep all data in memory.
type raftLog struct {
	metadata []byte
	commit   uint64
	from     *walpb.Snapshot   // nil if there is none
	later    []*walpb.Snapshot // that are not known to be committed
	entries  []logEntry
	changes  map[logEntry][]byte // the data of the entries that change the members
	names    map[string]string   // that members have published, by their ID
}

type logEntry struct {
	term, index uint64
	file        int32 // its position in the log
	kind        entryKind
	putKey      uint32 // the checksum of its key, if it is a put outside a transaction; else 0
}

// readRaftLog verifies the checksums of all files of a log. Its last record may be incomplete.
func readRaftLog(dir string) (l raftLog, err error) {
	segments, err := listSegments(dir)
	if err != nil {
		return l, err
	}
	reader, err := openSegments(segments)
	if err != nil {
		return l, err
	}
	defer reader.close()
	if l.decode(reader, &intactLog{files: reader.rewind()}) != nil { // etcd's decoder tells a torn end from damage
		if err := l.decode(reader, wal.NewDecoder(reader.rewind()...)); err != nil {
			return l, err
		}
	}
	if l.from == nil {
		l.from, err = &walpb.Snapshot{}, wal.ErrSnapshotNotFound
	}
	w, openErr := wal.OpenForRead(zap.NewNop(), dir, l.from) // it checks that no file is missing
	if openErr != nil {
		return l, openErr
	}
	_ = w.Close() // nothing was written
	if err != nil {
		return l, err
	}
	var begin int32 // etcd reads from this file on
	for i, s := range reader.segments {
		if s.first <= l.from.GetIndex() {
			begin = int32(i)
		}
	}
	return l, l.dropReplaced(begin)
}

// recordDecoder is the part of wal.Decoder that is used here. The data of a record lasts until the next one is decoded.
type recordDecoder interface {
	Decode(*walpb.Record) error
	LastCRC() uint32
	UpdateCRC(uint32)
}

// intactLog decodes all records in one buffer. etcd's decoder makes two copies of each, which takes most of its time.
type intactLog struct {
	files []fileutil.FileReader
	buf   []byte
	crc   uint32
}

func (d *intactLog) LastCRC() uint32      { return d.crc }
func (d *intactLog) UpdateCRC(crc uint32) { d.crc = crc }

func (d *intactLog) Decode(r *walpb.Record) (err error) {
	const dataField = 3
	for ; len(d.files) > 0; d.files = d.files[1:] {
		switch d.buf, err = rawformat.ReadRecord(d.files[0], d.buf); {
		case err == io.EOF:
			continue
		case err != nil || unmarshalInPlace(d.buf, r, dataField, &r.Data) != nil:
			return rawformat.ErrDamaged
		case r.GetType() == wal.CrcType:
			return nil
		}
		d.crc = crc32.Update(d.crc, crc32.MakeTable(crc32.Castagnoli), r.Data)
		return r.Validate(d.crc)
	}
	return io.EOF
}

// unmarshalInPlace is proto.Unmarshal. If the field of data comes last, that is not copied.
func unmarshalInPlace(b []byte, m proto.Message, field protowire.Number, data *[]byte) error {
	content := dbcheck.FieldOf(b, field)
	if len(content) == 0 || &content[len(content)-1] != &b[len(b)-1] {
		return proto.Unmarshal(b, m)
	}
	err := proto.Unmarshal(b[:len(b)-protowire.SizeTag(field)-protowire.SizeBytes(len(content))], m)
	*data = content
	return err
}

// decode replaces l by what the records say.
func (l *raftLog) decode(w *walReader, d recordDecoder) error {
	*l = raftLog{changes: map[logEntry][]byte{}, names: map[string]string{}}
	return w.walk(d, func(r *walpb.Record) error {
		switch r.GetType() {
		case wal.EntryType:
			const dataField = 4
			e := new(raftpb.Entry)
			if err := unmarshalInPlace(r.Data, e, dataField, &e.Data); err != nil {
				return err
			}
			entry := logEntry{term: e.GetTerm(), index: e.GetIndex(), file: w.current}
			if e.GetType() == raftpb.EntryNormal {
				entry.kind, entry.putKey = classifyEntry(e.GetData()), sumPutKey(e.GetData())
			}
			l.entries = append(l.entries, entry)
			if e.GetType() == raftpb.EntryConfChange {
				l.changes[entry] = bytes.Clone(e.GetData())
			}
			l.noteName(e.GetData())
		case wal.StateType:
			l.commit = wal.MustUnmarshalState(r.Data).GetCommit()
			l.advance()
		case wal.SnapshotType:
			s := new(walpb.Snapshot)
			if err := proto.Unmarshal(r.Data, s); err != nil {
				return err
			}
			l.later = append(l.later, s)
			l.advance()
		case wal.MetadataType:
			if l.metadata != nil && !bytes.Equal(l.metadata, r.Data) {
				return wal.ErrMetadataConflict
			}
			l.metadata = bytes.Clone(r.Data)
		default:
			return fmt.Errorf("unexpected block type %d", r.GetType())
		}
		return nil
	})
}

// advance makes the log begin at the newest snapshot that is committed.
func (l *raftLog) advance() {
	for i, s := range slices.Backward(l.later) {
		if s.GetIndex() <= l.commit {
			l.from, l.later = s, l.later[i+1:]
			l.entries = slices.DeleteFunc(l.entries, func(e logEntry) bool { return e.index <= s.GetIndex() })
			return
		}
	}
}

// dropReplaced leaves the entries that etcd would start with, if it reads from the file begin on. An
// entry replaces those before it that have the same index or a higher one.
func (l *raftLog) dropReplaced(begin int32) error {
	kept, after := l.entries[:0], l.from.GetIndex()
	for _, e := range l.entries {
		if e.file < begin || e.index <= after {
			continue
		}
		if e.index-after-1 > uint64(len(kept)) {
			return fmt.Errorf("%w: entry %d follows entry %d", wal.ErrSliceOutOfRange, e.index, after+uint64(len(kept)))
		}
		kept = append(kept[:e.index-after-1], e)
	}
	l.entries = kept
	return nil
}

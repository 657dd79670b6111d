//go:build !companion

package rebuild

import (
	"bytes"
	"context"
	"fmt"
	"os"

	"go.etcd.io/bbolt"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

var keyBucket = []byte("key")

// row is one event, as the bucket "key" has it. The parts of a recorded one are valid only until the next row.
type row struct {
	name, value []byte
	isRecorded  bool // it is not from the backup
}

func (r row) isDeletion() bool { return dbrows.IsDeletion(r.name) }
func (r row) revision() int64  { return dbrows.RevisionOf(r.name) }

// source is the rows of the backup, followed by the recorded ones up to the wanted revision.
type source struct {
	backup  *bbolt.Tx
	records string
	wanted  int64
	// last is the backup's revision, and compacted that of its last compaction.
	last, compacted int64
}

func openSource(backup *bbolt.Tx, q Request) (source, error) {
	revisions, err := dbrows.ReadFileRevisions(backup.DB().Path())
	return source{backup: backup, records: q.Records, wanted: q.Revision, last: revisions.Last, compacted: revisions.Compacted}, err
}

func refuse(code, format string, args ...any) error {
	return &onhost.Error{Code: code, Text: fmt.Sprintf(format, args...)}
}

// read gives all rows to visit, in their order, and the records that are not rows to note.
func (s source) read(ctx context.Context, visit func(row) error, note func(segment.Record) error) error {
	c := s.backup.Bucket(keyBucket).Cursor()
	for name, value := c.First(); name != nil && ctx.Err() == nil; name, value = c.Next() {
		if r := (row{name: name, value: value}); r.revision() <= s.wanted {
			if err := visit(r); err != nil {
				return err
			}
		}
	}
	f, err := os.Open(s.records)
	if err != nil {
		return err
	}
	defer f.Close()
	reader := recordReader{source: s, visit: visit, reached: s.last}
	for record, err := range segment.ReadRecords(f) {
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil:
			err = refuse(CodeRecords, "the records after revision %d cannot be read: %v", reader.reached, err)
		case record.Kind == segment.RevisionKind:
			err = reader.beginRevision(record)
		case record.Kind == segment.PutKind, record.Kind == segment.DeletionKind:
			err = reader.addEvent(record)
		default:
			err = note(record)
		}
		if err != nil {
			return err
		}
	}
	if reader.reached < s.wanted {
		return refuse(CodeRecords, "the records end at revision %d, before revision %d", reader.reached, s.wanted)
	}
	return ctx.Err()
}

// recordReader makes rows of records.
type recordReader struct {
	source
	visit              func(row) error
	reached            int64
	revision, position int64
	row                row
	deleted            []byte // the buffer for the value of a deletion
}

func (r *recordReader) beginRevision(record segment.Record) error {
	next, err := segment.Decode[segment.Revision](record)
	switch {
	case err != nil:
		return refuse(CodeRecords, "after revision %d, %v", r.revision, err)
	case r.reached >= r.wanted, next.Number <= r.last:
	case next.Number != r.reached+1:
		return refuse(CodeRecords, "the records go from revision %d to %d", r.reached, next.Number)
	default:
		r.reached = next.Number
	}
	r.revision, r.position = next.Number, 0
	return nil
}

func (r *recordReader) addEvent(record segment.Record) error {
	r.row = row{name: dbrows.AppendRowName(r.row.name[:0], r.revision, r.position), value: record.Body, isRecorded: true}
	r.position++
	if record.Kind == segment.DeletionKind {
		r.deleted = protowire.AppendBytes(protowire.AppendTag(r.deleted[:0], dbrows.KeyField, protowire.BytesType), record.Body)
		r.row.name, r.row.value = append(r.row.name, 't'), r.deleted
	}
	switch {
	case r.revision > r.last && r.revision <= r.wanted:
		return r.visit(r.row)
	case r.revision > r.last, r.revision <= r.compacted:
		return nil
	case !bytes.Equal(r.backup.Bucket(keyBucket).Get(r.row.name), r.row.value):
		return refuse(CodeOtherHistory, "the backup and the segments have different changes at revision %d, so they are not of one history", r.revision)
	}
	return nil
}

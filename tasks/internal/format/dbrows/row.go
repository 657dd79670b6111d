package dbrows

import (
	"encoding/binary"
	"fmt"

	"google.golang.org/protobuf/encoding/protowire"
)

// The bucket "key" has a row for each put and each deletion. Its name is the revision, _, the position in that revision,
// and t for a deletion. Its entry is an mvccpb.KeyValue.
const nameLength = 8 + 1 + 8

// The fields of an mvccpb.KeyValue.
const (
	KeyField protowire.Number = 1 + iota
	CreatedField
	ModifiedField
	VersionField
	ValueField
	LeaseField
)

// AppendRowName appends the name of the row of a put.
func AppendRowName(b []byte, revision, position int64) []byte {
	b = append(binary.BigEndian.AppendUint64(b, uint64(revision)), '_')
	return binary.BigEndian.AppendUint64(b, uint64(position))
}

// RevisionOf returns the revision in the name of a row; zero if the name is too short.
func RevisionOf(name []byte) int64 {
	if len(name) < 8 {
		return 0
	}
	return int64(binary.BigEndian.Uint64(name))
}

func isRowName(name []byte) bool { return len(name) >= nameLength && name[8] == '_' }

// IsDeletion reports whether a row with this name deletes its key.
func IsDeletion(name []byte) bool { return len(name) == nameLength+1 && name[nameLength] == 't' }

// Row is a put or a deletion. Key, Value and Entry are parts of a page, and must not be changed.
type Row struct {
	Key, Value []byte // the row by which a restore raises the revision has no key
	Entry      []byte // as it is stored
	ValueAt    int64  // the offset in the file

	Revision, Created, Version, Lease int64
	Deleted                           bool

	oddity string // why etcd would not have written this row; "" if it would
}

// parseRow reads a row whose entry is at the offset at.
func parseRow(name, entry []byte, at int64) (r Row, err error) {
	if !isRowName(name) {
		return r, fmt.Errorf("%.40q is not a revision", name)
	}
	r.Revision, r.Deleted, r.Entry = RevisionOf(name), IsDeletion(name), entry
	if len(name) > nameLength && !r.Deleted {
		r.oddity = "is neither a put nor a deletion"
	}
	for len(entry) > 0 {
		field, kind, length := protowire.ConsumeField(entry)
		if length < 0 || !field.IsValid() {
			return r, fmt.Errorf("the entry of revision %d cannot be parsed", r.Revision)
		}
		_, _, tagLength := protowire.ConsumeTag(entry)
		at += int64(length)
		r.setField(field, kind, entry[tagLength:length], at)
		entry = entry[length:]
	}
	return r, nil
}

// setField takes a field with a valid encoding, which ends at the offset end.
func (r *Row) setField(field protowire.Number, kind protowire.Type, encoded []byte, end int64) {
	wanted := protowire.VarintType
	if field == KeyField || field == ValueField {
		wanted = protowire.BytesType
	}
	if field <= LeaseField && kind != wanted {
		r.oddity = "has a field of the wrong type"
		return
	}
	unsigned, length := protowire.ConsumeVarint(encoded) // the number, or the count of the bytes that follow
	number := int64(unsigned)
	switch field {
	case KeyField:
		r.Key = encoded[length:]
	case CreatedField:
		r.Created = number
	case ModifiedField:
		if number != r.Revision && !r.Deleted {
			r.oddity = fmt.Sprintf("has the mod_revision %d", number)
		}
	case VersionField:
		r.Version = number
	case ValueField:
		r.Value, r.ValueAt = encoded[length:], end-number
	case LeaseField:
		r.Lease = number
	}
}

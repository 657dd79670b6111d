package rawformat

import (
	"fmt"
	"io"
	"strconv"
)

// WAL says whose WAL a file belongs to, and where the file ends.
type WAL struct {
	Member  string // the member's ID, in the form of memberlist.HexID
	Cluster string
	Term    uint64 // of the last entry
	Index   uint64 // of the last entry; 0 if the file has none
	Commit  uint64 // the highest index known to be committed
}

// Kinds of records (go.etcd.io/etcd/server/v3/storage/wal).
const (
	metadataRecord = 1
	entryRecord    = 2
	stateRecord    = 3
	snapshotRecord = 5
)

// ParseWAL reads a file of a WAL, or its beginning. Each file begins with the member's IDs and state. Checksums are not
// verified. With an error that wraps ErrDamaged, the result covers the part before the damage.
func ParseWAL(r io.Reader) (WAL, error) {
	var w WAL
	for {
		record, err := ReadRecord(r, nil)
		if err == io.EOF || err == io.ErrUnexpectedEOF {
			break // the process may have ended while it wrote the record
		} else if err != nil {
			return w, err
		}
		if err := w.addRecord(record); err != nil {
			return w, err
		}
	}
	if w.Member == "" {
		return w, fmt.Errorf("it does not contain a member's ID: %w", ErrDamaged)
	}
	return w, nil
}

func (w *WAL) addRecord(record []byte) error {
	fields := ParseMessage(record)
	if fields == nil {
		return fmt.Errorf("unreadable record: %w", ErrDamaged)
	}
	inner := ParseMessage(fields[3].Bytes)
	if inner == nil {
		return nil // a kind of record that is not needed
	}
	switch fields[1].Number {
	case metadataRecord:
		w.Member, w.Cluster = ParseOwner(fields[3].Bytes)
	case entryRecord: // a later one replaces an earlier one with the same index
		w.Term, w.Index = inner[2].Number, inner[3].Number
	case stateRecord:
		w.Commit = max(w.Commit, inner[3].Number)
	case snapshotRecord: // a snapshot has all entries up to here
		if inner[1].Number > w.Index {
			w.Index, w.Term = inner[1].Number, inner[2].Number
		}
		w.Commit = max(w.Commit, inner[1].Number)
	}
	return nil
}

// ParseOwner returns the IDs in the metadata record of a WAL (Metadata in etcdserverpb), in lower-case hex without
// leading zeros. Both are empty unless the record has both.
func ParseOwner(metadata []byte) (member, cluster string) {
	ids := ParseMessage(metadata)
	if ids[1].Number == 0 || ids[2].Number == 0 {
		return "", ""
	}
	return strconv.FormatUint(ids[1].Number, 16), strconv.FormatUint(ids[2].Number, 16)
}

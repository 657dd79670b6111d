package etcd2

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/ondisk"
)

// walEnd is the state at the end of a member's write-ahead log.
type walEnd struct {
	Member  string // the member's ID, in the form of memberlist.HexID
	Cluster string
	Term    uint64 // of the last entry
	Index   uint64 // of the last entry; 0 if the last segment has none
	Commit  uint64 // the highest index known to be committed
}

// Kinds of records (go.etcd.io/etcd/server/v3/storage/wal).
const (
	metadataRecord = 1
	entryRecord    = 2
	stateRecord    = 3
	snapshotRecord = 5
)

// readWAL reads the last segment of the log in dataDir. Each segment begins with the
// member's ID and state. The error wraps fs.ErrNotExist if there is no log.
func readWAL(ctx context.Context, r conn.Reader, dataDir string) (walEnd, error) {
	dir := path.Join(dataDir, "member/wal")
	infos, err := r.ReadDir(ctx, dir)
	if err != nil {
		return walEnd{}, err
	}
	last := ""
	for _, i := range infos { // in the order of names, and so of segments
		if strings.HasSuffix(i.Path, ".wal") && i.Mode.IsRegular() {
			last = i.Path
		}
	}
	if last == "" {
		return walEnd{}, fmt.Errorf("%s: %w", dir, fs.ErrNotExist)
	}
	segment := conn.Stream(ctx, r, last)
	defer segment.Close()
	w, err := parseWAL(segment)
	if err != nil {
		return w, fmt.Errorf("%s: %w", last, err)
	}
	return w, nil
}

// parseWAL reads a segment.
func parseWAL(r io.Reader) (walEnd, error) {
	var w walEnd
	for {
		record, err := ondisk.ReadRecord(r, nil)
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
		return w, fmt.Errorf("it does not contain a member's ID: %w", ondisk.ErrDamaged)
	}
	return w, nil
}

func (w *walEnd) addRecord(record []byte) error {
	fields := ondisk.ParseMessage(record)
	if fields == nil {
		return fmt.Errorf("unreadable record: %w", ondisk.ErrDamaged)
	}
	inner := ondisk.ParseMessage(fields[3].Bytes)
	if inner == nil {
		return nil // a kind of record that is not needed
	}
	switch fields[1].Number {
	case metadataRecord:
		w.Member, w.Cluster = strconv.FormatUint(inner[1].Number, 16), strconv.FormatUint(inner[2].Number, 16)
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

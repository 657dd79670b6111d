//go:build !companion

package memberdata

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"time"

	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/oldcluster"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// CountLaterWrites returns how many writes of clients a member has after a position, at most. It
// takes each entry that the WAL lacks for a write. etcd may be running.
func CountLaterWrites(_ context.Context, root onhost.Root, q oldcluster.WritesRequest) (found oldcluster.LaterWrites, _ error) {
	segments, err := listSegments(root.Path(q.WALDir))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, wal.ErrFileNotFound) {
		return found, nil
	}
	if err != nil {
		return found, err
	}
	newest, err := os.Stat(segments[len(segments)-1].path)
	if err != nil {
		return found, err
	}
	if q.Within > 0 && time.Since(newest.ModTime()) > q.Within {
		return found, nil
	}
	w, err := openSegments(segments)
	if err != nil {
		return found, err
	}
	defer w.close()
	var covered world.WALEnd
	var last uint64 // the index up to which entries are covered or counted
	skipTo := func(index uint64) {
		found.Count += int64(max(index, last) - last)
		last = max(index, last)
	}
	err = w.walk(wal.NewDecoder(w.rewind()...), func(r *walpb.Record) error {
		switch r.GetType() {
		case wal.MetadataType:
			_, found.End.ClusterID = rawformat.ParseOwner(r.Data)
			covered = q.After.EndOf(found.End.ClusterID)
			last = max(last, covered.Index)
		case wal.SnapshotType:
			var s walpb.Snapshot
			if err := proto.Unmarshal(r.Data, &s); err != nil {
				return err
			}
			skipTo(s.GetIndex())
		case wal.EntryType:
			var e raftpb.Entry
			if err := proto.Unmarshal(r.Data, &e); err != nil {
				return err
			}
			skipTo(e.GetIndex() - 1)
			last = max(last, e.GetIndex())
			found.End.Term, found.End.Index = e.GetTerm(), e.GetIndex()
			isLater := e.GetIndex() > covered.Index || e.GetTerm() > covered.Term
			if isLater && e.GetType() == raftpb.EntryNormal && isLost(classifyEntry(e.GetData()), q.After) {
				found.Count++
			}
		}
		return nil
	})
	return found, err
}

// isLost reports whether the operator has to be asked about an entry beyond a cover. A number bounds all revisions. Without
// one, a member that runs again must not raise a question merely because its leases expire.
func isLost(kind entryKind, cover world.Cover) bool {
	if kind == revocation {
		return cover.IsCounted()
	}
	return kind != otherEntry
}

//go:build !companion

package memberdata

import (
	"context"
	"errors"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/data/lineage"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// excerptEntries is how many entries at the end of a WAL are compared at most.
const excerptEntries = 2000

// ReadExcerpt reads entries of a WAL, including those before its newest raft snapshot. etcd may be running.
func ReadExcerpt(_ context.Context, root onhost.Root, q lineage.Request) (lineage.Excerpt, error) {
	segments, err := listSegments(root.Path(q.WAL))
	if err != nil {
		return lineage.Excerpt{}, err
	}
	w, err := openSegments(chooseSegments(segments, q))
	if err != nil {
		return lineage.Excerpt{}, err
	}
	defer w.close()
	var x excerpt
	if err := x.decode(w, q.Last); err != nil {
		return lineage.Excerpt{}, err
	}
	if q.Last != 0 {
		x.Entries = slices.DeleteFunc(x.Entries, func(e lineage.Entry) bool { return e.Index < q.First || e.Index > q.Last })
		return x.Excerpt, nil
	}
	x.Entries = x.Entries[max(0, len(x.Entries)-excerptEntries):]
	database := filepath.Join(root.Path(q.Data), rawformat.DatabaseFile)
	if o := ReadOutline(database); o != nil {
		x.Applied, x.Revision = o.Applied, o.Revision
	} else {
		x.DatabaseUnread = !isAbsent(database)
	}
	return x.Excerpt, nil
}

// isAbsent reports whether a file is shown to be missing or empty.
func isAbsent(file string) bool {
	info, err := os.Stat(file)
	return errors.Is(err, fs.ErrNotExist) || (err == nil && info.Size() == 0)
}

// chooseSegments returns the segments from the one with the first wanted entry on.
func chooseSegments(all []segment, q lineage.Request) []segment {
	if q.Last == 0 { // the last segment may have only just begun
		return all[max(0, len(all)-2):]
	}
	for i, s := range slices.Backward(all) {
		if s.first <= q.First {
			return all[i:]
		}
	}
	return all
}

// excerpt collects the entries of a WAL as raft would have them.
type excerpt struct{ lineage.Excerpt }

// decode reads records until the entries up to last are final; with 0, to the end.
func (x *excerpt) decode(w *walReader, last uint64) error {
	return w.walk(wal.NewDecoder(w.rewind()...), func(r *walpb.Record) error {
		switch r.GetType() {
		case wal.StateType:
			x.Commit = wal.MustUnmarshalState(r.Data).GetCommit()
		case wal.SnapshotType:
			var s walpb.Snapshot
			if err := proto.Unmarshal(r.Data, &s); err != nil {
				return err
			}
			x.addSnapshot(s.GetIndex(), s.GetTerm())
		case wal.EntryType:
			var e raftpb.Entry
			if err := proto.Unmarshal(r.Data, &e); err != nil {
				return err
			}
			x.addEntry(identify(&e))
			if last != 0 && x.Commit >= last {
				return errEnough
			}
		}
		return nil
	})
}

func identify(e *raftpb.Entry) lineage.Entry {
	id := lineage.Entry{Index: e.GetIndex(), Term: e.GetTerm()}
	if data := e.GetData(); len(data) > 0 {
		id.Sum = max(1, crc32.ChecksumIEEE(data))
	}
	if e.GetType() == raftpb.EntryNormal {
		kind := classifyEntry(e.GetData())
		id.IsWrite = kind != otherEntry && kind != otherWrite
	}
	return id
}

// addEntry replaces the entries with the same index or a higher one. After a gap, it replaces all.
func (x *excerpt) addEntry(e lineage.Entry) {
	kept := 0
	if previous, ok := x.find(e.Index - 1); ok {
		kept = previous + 1
	}
	x.Entries = append(x.Entries[:kept], e)
}

// addSnapshot drops all entries if the snapshot has come from a leader, since they may never have been committed.
func (x *excerpt) addSnapshot(index, term uint64) {
	if len(x.Entries) == 0 || index < x.Entries[0].Index {
		return
	}
	if at, ok := x.find(index); !ok || x.Entries[at].Term != term {
		x.Entries = nil
	}
}

// find returns the position of the entry with this index.
func (x *excerpt) find(index uint64) (position int, ok bool) {
	if len(x.Entries) == 0 || index < x.Entries[0].Index {
		return 0, false
	}
	offset := index - x.Entries[0].Index
	return int(offset), offset < uint64(len(x.Entries))
}

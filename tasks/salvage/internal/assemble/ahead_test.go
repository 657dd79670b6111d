package assemble

import (
	"bytes"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/tasks/salvage/internal/entries"
	"github.com/etcdplay/etcdplay/tasks/salvage/internal/pages"
)

// TestDatabaseAhead has an intact database whose index is beyond the WAL. etcd has started again after revision 31,
// perhaps on a damaged database, and the WAL has lost all entries since.
func TestDatabaseAhead(t *testing.T) {
	findEtcd(t, "3.5")
	value := strings.Repeat("v", 700)
	garble := func(t *testing.T, path string) {
		writeFile(t, path, bytes.ReplaceAll(readFile(t, path), []byte("last"+value), []byte("lost"+value)))
	}
	grant := func(w *writer) { w.must(w.root.Grant(w.t.Context(), leaseTTL)) }
	put := func(w *writer) { w.putPlain("/key/1", "later") }
	compact := func(w *writer) {
		put(w)
		w.must(w.root.Compact(w.t.Context(), w.now.revision, clientv3.WithCompactPhysical()))
	}
	for _, c := range []struct {
		name       string
		damage     func(*testing.T, string)
		afterwards func(*writer)
		hasBackup  bool
		want       string
	}{
		{"sound", nil, put, false, "complete up to revision 32"},
		{"sound and compacted", nil, compact, false, "partial, with 30 keys at revision 32"},
		{"sound and compacted, with a backup", nil, compact, true, "complete up to revision 32"},
		{"last row lost", dropRow(31), grant, false, "complete up to revision 31"},
		{"last row lost, with a backup", dropRow(31), grant, true, "complete up to revision 31"},
		{"last row lost, its revision used again", dropRow(31), put, false, "partial"},
		{"last value garbled", garble, put, false, "complete up to revision 31"},
	} {
		writer := beginSmall(t)
		writer.putMany(29, value)
		backup := writer.save()
		writer.putPlain("/last", "last"+value)
		_, q := writer.stopWithWholeWAL()
		walBefore := readFile(t, q.WAL[0])
		if c.damage != nil {
			c.damage(t, q.Database)
		}
		writer.restart()
		c.afterwards(writer)
		writer.save() // a snapshot makes etcd commit its database
		w, q := writer.stopWithWholeWAL()
		writeFile(t, q.WAL[0], withoutFirstEntry(walBefore))
		w.isWALCut = true
		if c.hasBackup {
			q.Bases = []Base{{backup, "the backup"}}
		}
		o := w.salvage(t, c.name, q)
		if !strings.HasPrefix(o.Verdict(), c.want) || (c.damage == nil && !o.isExact) {
			t.Errorf("%s: got %s, with the wrong keys %v and %v, want %s", c.name, o.Verdict(), o.wrong, o.Problems, c.want)
		}
		explains := strings.Contains(fmt.Sprint(o.Notes), "does not have the keys that the WAL gives for revision 31")
		if explains != (c.damage != nil && o.Complete) {
			t.Errorf("%s: got the notes %q", c.name, o.Notes)
		}
	}
}

// The WAL of a member among several ends with five puts, of which three are known to be committed. An index beyond its
// end does not commit the others, because the lost records may have replaced them.
func TestIndexAheadCommitsNoEntry(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "wal")
	w, err := wal.Create(zap.NewNop(), dir, nil)
	must(t, err)
	put, err := proto.Marshal(&etcdserverpb.InternalRaftRequest{Header: &etcdserverpb.RequestHeader{ID: 1}, Put: &etcdserverpb.PutRequest{Key: []byte("/key")}})
	must(t, err)
	var puts []*raftpb.Entry
	for index := range uint64(5) {
		puts = append(puts, &raftpb.Entry{Term: new(uint64(1)), Index: new(index + 1), Data: put})
	}
	must(t, w.Save(&raftpb.HardState{Term: new(uint64(1)), Commit: new(uint64(3))}, puts))
	must(t, w.Close())
	const name = "0000000000000000-0000000000000000.wal"
	read := entries.Read([]entries.File{{Name: name, Content: readFile(t, filepath.Join(dir, name))}})

	for applied, want := range map[uint64]int64{2: 4, 5: 6, 7: 4} {
		j := &job{wal: read, file: &pages.File{Roots: []*pages.Root{{Index: applied}}}}
		replay := &result{base: &base{kind: FromDatabase, span: read.Spans[0]}, revision: 6}
		if got := j.findCommitted(replay); got != want {
			t.Errorf("with a database at index %d: got revision %d as committed, want %d", applied, got, want)
		}
	}
}

package assemble

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/bbolt"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/pages"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
)

// beginSmall starts a member for a short history. All such members have the same IDs.
func beginSmall(t testing.TB) *writer {
	h := &history{binary: findEtcd(t, "3.5"), dir: t.TempDir()}
	w := &writer{history: h, t: t, state: map[string]written{}, now: commit{revision: 1}}
	w.restart()
	return w
}

func (w *writer) restart() {
	w.server = startServer(w.t, w.binary, w.dir, time.Minute, "--backend-batch-limit=1")
	if w.server == nil {
		w.t.Fatal("etcd does not start")
	}
	w.root = w.server.connect(w.t, "")
}

func (w *writer) putMany(count int, value string) {
	for i := range count {
		w.putPlain(fmt.Sprint("/key/", i), value)
	}
}

func (w *writer) putPlain(key, value string) {
	w.must(w.root.Put(w.t.Context(), key, value))
	w.notePut(key, value, 0)
}

// stop returns the request for the member's own files. The WAL loses its first entry, so that a base is needed.
func (w *writer) stop() (*wreck, Request) {
	stopped, q := w.stopWithWholeWAL()
	writeFile(w.t, q.WAL[0], withoutFirstEntry(readFile(w.t, q.WAL[0])))
	return stopped, q
}

func withoutFirstEntry(wal []byte) []byte {
	return bytes.Replace(wal, []byte("peerURLs"), []byte("damaged!"), 1)
}

func (w *writer) stopWithWholeWAL() (*wreck, Request) {
	w.must(w.root.UserList(w.t.Context()))
	w.server.kill()
	dir := w.t.TempDir()
	q := Request{Database: filepath.Join(w.dir, "member/snap/db"), Etcd: w.binary, Scratch: dir, To: filepath.Join(dir, "salvaged.db")}
	q.WAL, _ = filepath.Glob(filepath.Join(w.dir, "member/wal/*.wal"))
	return &wreck{history: w.history, commit: w.now}, q
}

// TestTraps has data on which a simple salvage is silently wrong, or gives up without need.
func TestTraps(t *testing.T) {
	findEtcd(t, "3.5")
	large := strings.Repeat("v", 700)
	compact := func(w *writer) { w.must(w.root.Compact(t.Context(), w.now.revision, clientv3.WithCompactPhysical())) }
	for _, c := range []struct {
		name       string
		write      func(*writer)
		damage     func(*testing.T, string)
		isComplete bool
	}{
		{"one key", func(w *writer) { w.putMany(1, "a") }, nil, true},
		{"no unique value", func(w *writer) {
			w.putMany(9, "a")
			w.putMany(9, "a")
		}, nil, true},
		{"compacted at a put, and defragmented", func(w *writer) {
			w.putMany(30, "a")
			w.putMany(30, large)
			compact(w)
			w.must(w.root.Defragment(t.Context(), w.server.address))
		}, nil, true},
		{"compacted at a deletion", func(w *writer) {
			w.putMany(30, large)
			w.must(w.root.Delete(t.Context(), "/key/", clientv3.WithPrefix()))
			w.noteDeletion(func(string) bool { return true })
			compact(w)
		}, nil, true},
		{"last row lost, index kept", func(w *writer) { w.putMany(30, large) }, dropRow(31), true},
		{"last row lost, no unique value", func(w *writer) {
			w.putMany(9, "a")
			w.putMany(9, "a")
		}, dropRow(19), false},
		{"compacted row lost, tree intact", func(w *writer) {
			w.putMany(30, large)
			compact(w)
		}, dropRow(10), false},
		{"top page is the last leaf", func(w *writer) {
			w.putMany(30, large)
			compact(w)
			w.must(w.root.Defragment(t.Context(), w.server.address))
		}, replaceTop, false},
	} {
		writer := beginSmall(t)
		c.write(writer)
		w, q := writer.stop()
		if c.damage != nil {
			c.damage(t, q.Database)
		}
		o := w.salvage(t, c.name, q)
		if o.Complete != c.isComplete {
			t.Errorf("%s: got %s; %v", c.name, o.Verdict(), o.Problems)
		}
	}
}

// An etcd that has lost its last rows gives their revisions to other writes. Clients have seen the earlier ones.
func TestHighestAfterReusedRevisions(t *testing.T) {
	writer := beginSmall(t)
	writer.putMany(30, strings.Repeat("v", 700))
	_, q := writer.stopWithWholeWAL()
	for revision := int64(27); revision <= 31; revision++ {
		dropRow(revision)(t, q.Database)
	}
	writer.restart()
	writer.putPlain("/later", "has revision 27")
	_, q = writer.stop()
	report, err := Run(t.Context(), "", q)
	if err != nil || report.Complete || report.HighestRevision < 31 {
		t.Errorf("got %s with the highest revision %d, %v, want a partial result with at least 31", report.Verdict(), report.HighestRevision, err)
	}
}

func editBucket(t *testing.T, path, name string, edit func(*bbolt.Bucket) error) {
	db, err := bbolt.Open(path, 0o600, nil)
	must(t, err)
	must(t, db.Update(func(tx *bbolt.Tx) error { return edit(tx.Bucket([]byte(name))) }))
	must(t, db.Close())
}

// dropRow leaves no copy of the row in a free page.
func dropRow(revision int64) func(*testing.T, string) {
	return func(t *testing.T, path string) {
		name := dbrows.AppendRowName(nil, revision, 0)
		editBucket(t, path, dbrows.KeyBucket, func(b *bbolt.Bucket) error { return b.Delete(name) })
		writeFile(t, path, bytes.ReplaceAll(readFile(t, path), name, make([]byte, len(name))))
	}
}

func replaceTop(t *testing.T, path string) {
	var top uint64
	editBucket(t, path, dbrows.KeyBucket, func(b *bbolt.Bucket) error {
		top = uint64(b.Root())
		return nil
	})
	image := readFile(t, path)
	file := pages.Scan(image)
	rows := slices.Collect(file.Rows(file.Nodes...))
	leaf := rows[len(rows)-1].ValueAt / pageSize
	copy(image[top*pageSize:], image[leaf*pageSize:][:pageSize])
	binary.NativeEndian.PutUint64(image[top*pageSize:], top)
	writeFile(t, path, image)
}

// A restore with the same token gives the same IDs, and starts the indexes again.
func TestBackupOfOtherHistory(t *testing.T) {
	other, own := beginSmall(t), beginSmall(t)
	other.putMany(10, "other")
	own.putMany(30, "own")
	_, q := own.stop()
	q.Database, q.Bases = "", []Base{{Path: other.save(), Title: "the backup"}}
	r, err := Run(t.Context(), "", q)
	if !strings.Contains(fmt.Sprint(err), "the backup was not used as the base") {
		t.Errorf("got %s, %v", r.Verdict(), err)
	}
}

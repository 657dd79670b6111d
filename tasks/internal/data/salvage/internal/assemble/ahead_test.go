package assemble

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/entries"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/pages"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
)

// aheadCase is a member that writes 29 keys and /last, and starts again, perhaps on a damaged database. The WAL then
// loses all entries since that start, so that the database is intact, and its index is beyond the WAL.
type aheadCase struct {
	before, later []func(*writer) // before the 29 keys, and after the start
	damage        func(*testing.T, string)
	hasBackup     bool
	hole          string // a key whose entry in the WAL is damaged
	want          string // the beginning of the verdict
	doubtful      string
}

var aheadValue = strings.Repeat("v", 700)

func (c aheadCase) write(t *testing.T) (*wreck, Request) {
	writer := beginSmall(t)
	for _, step := range c.before {
		step(writer)
	}
	writer.putMany(29, aheadValue)
	backup := writer.save()
	writer.putPlain("/last", "last"+aheadValue)
	writer.save() // a snapshot makes etcd commit its database
	_, q := writer.stopWithWholeWAL()
	walBefore := withoutFirstEntry(readFile(t, q.WAL[0]))
	if c.hole != "" {
		walBefore = bytes.Replace(walBefore, []byte(c.hole), bytes.ToUpper([]byte(c.hole)), 1)
	}
	if c.damage != nil {
		c.damage(t, q.Database)
	}
	writer.restart()
	if writer.hasAuth {
		writer.root = writer.server.connect(t, "root")
	}
	for _, step := range c.later {
		step(writer)
	}
	writer.save()
	w, q := writer.stopWithWholeWAL()
	writeFile(t, q.WAL[0], walBefore)
	w.isWALCut = true
	if c.hasBackup {
		q.Bases = []Base{{Path: backup, Title: "the backup"}}
	}
	return w, q
}

func TestDatabaseAhead(t *testing.T) {
	findEtcd(t, "3.5")
	garble := func(t *testing.T, path string) {
		writeFile(t, path, bytes.ReplaceAll(readFile(t, path), []byte("last"+aheadValue), []byte("lost"+aheadValue)))
	}
	rewind := func(t *testing.T, path string) { // etcd then applies the last puts again
		editBucket(t, path, dbrows.MetaBucket, func(b *bbolt.Bucket) error {
			index := binary.BigEndian.Uint64(b.Get([]byte(dbrows.IndexEntry)))
			return b.Put([]byte(dbrows.IndexEntry), dbrows.EncodeNumber(index-3))
		})
	}
	type steps = []func(*writer)
	put := func(w *writer) { w.putPlain("/key/1", "later") }
	putOldValue := func(w *writer) { w.putPlain("/key/0", aheadValue) }
	remove := func(w *writer) {
		w.must(w.root.Delete(w.t.Context(), "/key/1"))
		w.noteDeletion(func(key string) bool { return key == "/key/1" })
	}
	grant := func(w *writer) { w.must(w.root.Grant(w.t.Context(), leaseTTL)) }
	compact := func(w *writer) { w.must(w.root.Compact(w.t.Context(), w.now.revision, clientv3.WithCompactPhysical())) }
	enableAuth := func(w *writer) {
		w.hasAuth = true
		w.must(w.root.UserAdd(w.t.Context(), "third", "old"))
		w.enableAuth()
	}
	changePassword := func(w *writer) {
		w.must(w.root.UserChangePassword(w.t.Context(), "third", "new"))
		w.root = w.server.connect(w.t, "root")
	}
	const complete, partial = "complete", "partial"
	for name, c := range map[string]aheadCase{
		"sound":                     {later: steps{put}, want: complete},
		"sound, with deletions":     {before: steps{put, remove}, later: steps{remove}, want: complete},
		"sound, with a hole":        {later: steps{put}, hole: "/key/5", want: complete},
		"sound, with a late hole":   {later: steps{put}, hole: "/key/28", want: complete},
		"garbled after a late hole": {damage: garble, later: steps{put}, hole: "/key/28", want: partial},
		"sound, with users":         {before: steps{enableAuth}, later: steps{put}, want: complete},
		"sound, with later users":   {before: steps{enableAuth}, later: steps{changePassword, put}, want: partial},
		"compacted":                 {later: steps{put, compact}, want: partial},
		"compacted, with a backup":  {later: steps{put, compact}, hasBackup: true, want: complete},
		"compacted, an old value":   {later: steps{put, remove, compact, putOldValue}, want: partial},

		"a large value":                        {before: steps{putLarge}, later: steps{put}, hole: "/large", want: complete},
		"a large value, and a lost compaction": {before: steps{putLarge}, later: steps{put, compactEarly}, hole: "/large", want: partial, doubtful: "/large " + isGarbled},
		"a large value that a backup confirms": {before: steps{putLarge, put, compactEarly}, later: steps{put}, hole: "/large", hasBackup: true, want: complete},

		"last row lost":                {damage: dropRow(31), later: steps{grant}, want: partial, doubtful: "/last"},
		"last revision used again":     {damage: dropRow(31), later: steps{put}, want: partial},
		"old row lost, and compacted":  {damage: dropRow(15), later: steps{put, compact}, hasBackup: true, want: partial, doubtful: "/key/13"},
		"entries applied twice":        {damage: rewind, want: partial},
		"garbled":                      {damage: garble, later: steps{put}, want: partial, doubtful: "/last"},
		"garbled, with later users":    {damage: garble, before: steps{enableAuth}, later: append(slices.Repeat(steps{grant}, 40), changePassword, put), want: partial},
		"garbled after a hole":         {damage: garble, later: steps{put}, hole: "/key/5", want: partial, doubtful: "/last"},
		"garbled, a hole, and compact": {damage: garble, later: steps{put, compact}, hole: "/key/5", want: partial},
	} {
		w, q := c.write(t)
		o := w.salvage(t, name, q)
		if !strings.HasPrefix(o.Verdict(), c.want) || !strings.Contains(fmt.Sprint(o.Doubtful), c.doubtful) {
			t.Errorf("%s: got %s, %v, doubtful %v, want %s and %q", name, o.Verdict(), o.Problems, o.Doubtful, c.want, c.doubtful)
		}
		hasAllWrites := o.isExact && o.Revision == w.revision && len(o.Lost) == 0
		if c.damage == nil && !hasAllWrites {
			t.Errorf("%s: got revision %d, the wrong keys %v and %v as lost, want all of revision %d", name, o.Revision, o.wrong, o.Lost, w.revision)
		}
		if o.HighestRevision < 31 {
			t.Errorf("%s: got %d as the highest revision, but the WAL leads to 31", name, o.HighestRevision)
		}
	}
}

func TestDatabaseAheadSurvivesFailedReplay(t *testing.T) {
	w, q := aheadCase{later: []func(*writer){func(w *writer) { w.putPlain("/later", "1") }}}.write(t)
	j := &job{Request: q}
	defer j.unmap()
	must(t, j.open(t.Context()))
	j.etcd.binary = filepath.Join(q.Scratch, "gone")
	r, err := j.findResult(t.Context())
	must(t, err)
	defer r.close()
	if problems := fmt.Sprint(j.listProblems(r)); r.revision != w.revision || !strings.Contains(problems, "has failed") {
		t.Errorf("got revision %d and %s, want a partial result at revision %d", r.revision, problems, w.revision)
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

package memberdata

import (
	"bytes"
	"os"
	"path/filepath"
	"reflect"
	"syscall"
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
)

// TestLog reads the log of a genuine etcd, which has several files and snapshots.
func TestLog(t *testing.T) {
	conntest.SkipSlow(t, "starts etcd")
	segment, dir := wal.SegmentSizeBytes, t.TempDir()
	wal.SegmentSizeBytes = 200_000
	t.Cleanup(func() { wal.SegmentSizeBytes = segment })
	cfg := embed.NewConfig()
	cfg.Dir, cfg.SnapshotCount, cfg.UnsafeNoFsync = dir, 40, true
	cfg.ListenPeerUrls, cfg.ListenClientUrls = nil, nil
	cfg.ZapLoggerBuilder = embed.NewZapLoggerBuilder(zap.NewNop())
	e, err := embed.StartEtcd(cfg)
	if err != nil {
		t.Fatal(err)
	}
	<-e.Server.ReadyNotify()
	for i := 0; i < 105 && err == nil; i++ {
		_, err = e.Server.Put(t.Context(), &etcdserverpb.PutRequest{Key: []byte("key"), Value: make([]byte, 201*i)})
	}
	if e.Close(); err != nil {
		t.Fatal(err)
	}

	t.Run("log as etcd reads it", func(t *testing.T) {
		logDir := filepath.Join(dir, "member/wal")
		got, err := readRaftLog(logDir)
		if err != nil {
			t.Fatal(err)
		}
		snaps, err := wal.ValidSnapshotEntries(zap.NewNop(), logDir)
		if err != nil || len(snaps) < 2 {
			t.Fatalf("got %v, %v, want several snapshots", snaps, err)
		}
		w, err := wal.OpenForRead(zap.NewNop(), logDir, snaps[len(snaps)-1])
		if err != nil {
			t.Fatal(err)
		}
		defer w.Close()
		metadata, state, entries, err := w.ReadAll()
		if err != nil || !bytes.Equal(got.metadata, metadata) || got.commit != state.GetCommit() ||
			got.from.GetIndex() != snaps[len(snaps)-1].GetIndex() || len(got.entries) != len(entries) {
			t.Fatalf("got %+v, want %d entries after %v, and %v; %v", got, len(entries), snaps, state, err)
		}
		for i, e := range entries {
			if g := got.entries[i]; g.index != e.GetIndex() || g.term != e.GetTerm() {
				t.Errorf("got %+v, want index %d, term %d", g, e.GetIndex(), e.GetTerm())
			}
		}
	})

	t.Run("an intact log is read once", func(t *testing.T) {
		segments, _ := listSegments(filepath.Join(dir, "member/wal")) // opening none fails
		w, err := openSegments(segments)
		if err != nil {
			t.Fatal(err)
		}
		defer w.close()
		var got raftLog
		if err := got.decode(w, &intactLog{files: w.rewind()}); err != nil || got.commit < 105 {
			t.Errorf("got commit %d, %v; want all entries without etcd's decoder", got.commit, err)
		}
	})
}

func TestReplacedEntries(t *testing.T) {
	l := raftLog{entries: []logEntry{{1, 1, 0, v3Write, 0}, {1, 1, 1, v3Write, 0}, {1, 2, 1, v3Write, 0}, {1, 3, 1, v3Write, 0}, {2, 2, 1, otherEntry, 0}}}
	if err := l.dropReplaced(1); err != nil || !reflect.DeepEqual(l.entries, []logEntry{{1, 1, 1, v3Write, 0}, {2, 2, 1, otherEntry, 0}}) {
		t.Errorf("got %v, %v", l.entries, err)
	}
	l.entries = append(l.entries, logEntry{2, 4, 1, v3Write, 0})
	if err := l.dropReplaced(0); err == nil {
		t.Error("a gap is accepted")
	}
}

func TestErrorsOfTheSystem(t *testing.T) {
	for number, want := range map[syscall.Errno]bool{syscall.EACCES: true, syscall.ENOMEM: true, syscall.EMFILE: true, syscall.ENOENT: false} {
		if got := isUnread(&os.PathError{Err: number}); got != want {
			t.Errorf("%v: got %v, want %v", number, got, want)
		}
	}
}

// TestDamageInLastFile has no later file, whose first record would show the damage too.
func TestDamageInLastFile(t *testing.T) {
	segment, dir := wal.SegmentSizeBytes, filepath.Join(t.TempDir(), "wal")
	wal.SegmentSizeBytes = 4096
	t.Cleanup(func() { wal.SegmentSizeBytes = segment })
	w, err := wal.Create(zap.NewNop(), dir, []byte("intact"))
	if err != nil {
		t.Fatal(err)
	}
	w.Close()
	if l, err := readRaftLog(dir); err != nil || string(l.metadata) != "intact" {
		t.Fatalf("got %q, %v", l.metadata, err)
	}
	file := filepath.Join(dir, "0000000000000000-0000000000000000.wal")
	content, err := os.ReadFile(file)
	if err == nil {
		err = os.WriteFile(file, bytes.Replace(content, []byte("intact"), []byte("broken"), 1), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	if l, err := readRaftLog(dir); err == nil {
		t.Errorf("got %q, want an error", l.metadata)
	}
}

// Each entry that is wrongly counted hides one write that the log has lost.
func TestRequestsOfAPI2(t *testing.T) {
	for request, want := range map[string]entryKind{
		"\x12\x03PUT\x1a\x17/0/members/2/attributes\x22\x02{}": otherEntry,
		"\x12\x03PUT\x1a\x0a/0/version\x22\x053.5.0":           otherEntry,
		"\x12\x04QGET\x1a\x00\x22\x00":                         otherEntry,
		"\x12\x04SYNC\x1a\x00\x22\x00":                         otherEntry,
		"\x12\x03PUT\x1a\x06/1/0/k\x22\x01v":                   v2Write,
		"\x12\x06DELETE\x1a\x06/1/0/k\x22\x00":                 v2Write,
	} {
		if got := classifyEntry([]byte("\x08\x01" + request)); got != want {
			t.Errorf("%q: got %v, want %v", request, got, want)
		}
	}
}

// A database that has lost its last writes may be the only one that is left. Then only its log shows the loss.
func TestMissedPuts(t *testing.T) {
	for _, c := range []struct {
		log     string // a letter is a put of that key, - a deletion, and . a compaction
		applied uint64
		last    string // the key of the last put in the database
		want    int64
	}{
		{"abc", 3, "c", 0},
		{"abc", 1, "a", 0},
		{"abc", 1, "c", 0},
		{"abc", 3, "a", 2},
		{"ab.c.d", 5, "a", 2},
		{"abc", 3, "", 3},
		{"ab-", 3, "a", 0},
		{"ab-c", 4, "a", 1},
	} {
		var entries []logEntry
		for i, key := range []byte(c.log) {
			r := &etcdserverpb.InternalRaftRequest{Header: &etcdserverpb.RequestHeader{ID: 1}}
			switch key {
			case '-':
				r.DeleteRange = &etcdserverpb.DeleteRangeRequest{Key: []byte("b")}
			case '.':
				r.Compaction = &etcdserverpb.CompactionRequest{Revision: 2}
			default:
				r.Put = &etcdserverpb.PutRequest{Key: []byte{key}, Value: []byte("v")}
			}
			data, err := proto.Marshal(r)
			if err != nil {
				t.Fatal(err)
			}
			entries = append(entries, logEntry{index: uint64(i + 1), kind: classifyEntry(data), putKey: sumPutKey(data)})
		}
		db := &Outline{Applied: c.applied}
		if c.last != "" {
			db.LastPut = &examine.Write{Key: []byte(c.last)}
		}
		if got := countMissedPuts(entries, db); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

package remains

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

// TestHoldings reads the data directory of a genuine etcd: while it runs, when it
// has ended, and when somebody has spoiled it.
func TestHoldings(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "etcd")
	if h := snaptest.ObserveData(t, dir); h.Exists || h.Problem != "" {
		t.Errorf("nothing there: %+v", h)
	}
	s := snaptest.Start(t, dir, nil)
	s.Fill(t, 10)
	status, err := s.Dial(t).Status(snaptest.Within(t, time.Minute), s.Client)
	if err != nil {
		t.Fatal(err)
	}
	running := snaptest.ObserveData(t, dir)
	if !running.Exists || !running.Locked || !running.LogReadable || running.Problem != "" || running.Revision != 0 || running.Ahead != -1 {
		t.Errorf("while it runs: %+v", running)
	}
	if running.Index < status.RaftIndex || running.Term != status.RaftTerm {
		t.Errorf("while it runs: log to %d/%d, and etcd says %d/%d", running.Term, running.Index, status.RaftTerm, status.RaftIndex)
	}
	s.Stop()
	before := enginetest.Tree(t, dir)
	ended := snaptest.ObserveData(t, dir)
	if enginetest.Tree(t, dir) != before {
		t.Error("reading it has changed it")
	}
	if ended.Locked || ended.Revision != status.Header.Revision || ended.Ahead != 0 || ended.Applied != ended.Index || ended.Problem != "" || ended.Learner || ended.Removed {
		t.Errorf("when it has ended, with revision %d: %+v", status.Header.Revision, ended)
	}
	if ended.Member != running.Member || len(ended.Member) < 8 || ended.Cluster != running.Cluster {
		t.Errorf("whose it is: %+v, %+v", running, ended)
	}

	// The database loses what it got last: the log still has it.
	db := filepath.Join(dir, "member", "snap", "db")
	behind(t, db, ended.Applied-4)
	if h := snaptest.ObserveData(t, dir); h.Ahead < 3 || h.Ahead > 4 || h.Applied != ended.Applied-4 {
		t.Errorf("behind its log by four entries: %+v", h)
	}

	logs, err := filepath.Glob(filepath.Join(dir, "member", "wal", "*.wal"))
	if err != nil || len(logs) == 0 {
		t.Fatal(logs, err)
	}
	spoil(t, logs[0])
	if h := snaptest.ObserveData(t, dir); h.LogReadable || !strings.Contains(h.Problem, "cannot read the WAL") || h.Revision == 0 {
		t.Errorf("with a spoiled log: %+v", h)
	}
	spoil(t, db)
	if h := snaptest.ObserveData(t, dir); !strings.Contains(h.Problem, "the database is damaged") || !strings.Contains(describeData(h), "damaged") {
		t.Errorf("with a spoiled database: %+v", h)
	}
}

// behind makes a database say that it has the log up to index only.
func behind(t *testing.T, file string, index uint64) {
	t.Helper()
	db, err := bbolt.Open(file, 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	err = db.Update(func(tx *bbolt.Tx) error {
		v := make([]byte, 8)
		for i := range v {
			v[i] = byte(index >> (56 - 8*i))
		}
		return tx.Bucket([]byte("meta")).Put([]byte("consistent_index"), v)
	})
	if err != nil {
		t.Fatal(err)
	}
}

func spoil(t *testing.T, file string) {
	t.Helper()
	f, err := os.OpenFile(file, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteAt([]byte(strings.Repeat("spoiled ", 1024)), 0); err != nil {
		t.Fatal(err)
	}
}

func TestDataIsReadOnce(t *testing.T) {
	dir, _ := snaptest.MakeLargeData(t)
	host := &snaptest.Answers{Host: snaptest.Here(t)}
	l := engine.Look{Host: host, Kept: &engine.Kept{}, Say: func(string, ...any) {}}
	read := func(again bool) memberdata.Observation {
		t.Helper()
		h, err := readDataDirOnce(t.Context(), l, memberdata.Request{DataDir: dir})
		if answer := host.All[len(host.All)-1]; err != nil || strings.Contains(answer, `"exists":true`) != again {
			t.Fatalf("got %s, %v; want that it is read: %t", answer, err, again)
		}
		return h
	}
	first := read(true)
	if second := read(false); !reflect.DeepEqual(first, second) || first.KeysHash == "" {
		t.Errorf("got %+v, then %+v", first, second)
	}
	snaptest.ChangeText(t, filepath.Join(dir, rawformat.DatabaseFile), "value 17")
	if h := read(true); h.KeysHash == first.KeysHash {
		t.Error("a changed database has the same hash")
	}
	logs, _ := filepath.Glob(filepath.Join(dir, "member/wal/*.wal")) // the pattern is valid
	snaptest.ChangeText(t, logs[0], "value 17")
	if h := read(true); h.LogReadable {
		t.Error("a damaged log is readable")
	}
	if err := os.RemoveAll(filepath.Dir(logs[0])); err != nil {
		t.Fatal(err)
	}
	if first, second := read(true), read(false); first.Problem == "" || !reflect.DeepEqual(first, second) {
		t.Errorf("without a WAL: got %+v, then %+v", first, second)
	}
}

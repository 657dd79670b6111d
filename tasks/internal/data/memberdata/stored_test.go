package memberdata_test

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/snap"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v2store"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

// storedData describes the files of member 2, which its database calls a learner at the URL "old".
type storedData struct {
	version              string
	applied, commit, end uint64
	snapFile, snapRecord uint64 // the index of a raft snapshot, from 4 on; 0 for none
}

// write returns a data directory with these files.
func (d storedData) write(t *testing.T) string {
	t.Helper()
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	encode := func(m proto.Message) []byte {
		b, err := proto.Marshal(m)
		must(err)
		return b
	}
	const founder, learner, moved = `{"peerURLs":["one"]}`, `{"peerURLs":["old"],"isLearner":true}`, `{"peerURLs":["new"]}`
	dir, term := t.TempDir(), new(uint64(1))
	must(os.MkdirAll(filepath.Join(dir, "member/snap"), 0o700))
	db, err := bbolt.Open(filepath.Join(dir, rawformat.DatabaseFile), 0o600, &bbolt.Options{NoSync: true})
	must(err)
	must(db.Update(func(tx *bbolt.Tx) error {
		for name, values := range map[string]map[string]string{
			"key": nil, "cluster": {"clusterVersion": d.version}, "members": {"1": founder, "2": learner},
			"meta": {"consistent_index": string(binary.BigEndian.AppendUint64(nil, d.applied))},
		} {
			b, err := tx.CreateBucket([]byte(name))
			must(err)
			for k, v := range values {
				must(b.Put([]byte(k), []byte(v)))
			}
		}
		return nil
	}), db.Close())

	var entries []*raftpb.Entry
	change := func(kind raftpb.ConfChangeType, id uint64, member string) {
		data := encode(&raftpb.ConfChange{Type: &kind, NodeId: &id, Context: []byte(member)})
		entries = append(entries, &raftpb.Entry{Term: term, Index: new(uint64(len(entries) + 1)), Type: new(raftpb.EntryConfChange), Data: data})
	}
	change(raftpb.ConfChangeAddNode, 1, founder)
	change(raftpb.ConfChangeAddLearnerNode, 2, learner)
	change(raftpb.ConfChangeAddNode, 2, `{"isPromote":true}`)
	change(raftpb.ConfChangeUpdateNode, 2, moved)
	change(raftpb.ConfChangeUpdateNode, 2, founder)     // refused
	change(raftpb.ConfChangeAddLearnerNode, 3, learner) // refused
	change(raftpb.ConfChangeRemoveNode, 1, "")
	publish := "\x12\x03PUT\x1a\x17/0/members/2/attributes\x22\x0c" + `{"name":"b"}` // a request of API 2
	entries = append(entries, &raftpb.Entry{Term: term, Index: new(uint64(8)), Data: []byte(publish)})
	defer func(size int64) { wal.SegmentSizeBytes = size }(wal.SegmentSizeBytes)
	wal.SegmentSizeBytes = 64 << 10
	w, err := wal.Create(zap.NewNop(), filepath.Join(dir, "member/wal"), encode(&etcdserverpb.Metadata{NodeID: new(uint64(2)), ClusterID: new(uint64(9))}))
	must(err)
	must(w.Save(&raftpb.HardState{Term: term, Commit: &d.commit}, entries[:d.end]))
	voters := &raftpb.ConfState{Voters: []uint64{1, 2}}
	if d.snapRecord > 0 {
		must(w.SaveSnapshot(&walpb.Snapshot{Term: term, Index: &d.snapRecord, ConfState: voters}))
	}
	must(w.Close())

	if d.snapFile > 0 {
		store := v2store.New("/0", "/1")
		for id, member := range map[string]string{"1": founder, "2": moved} {
			_, err := store.Set("/0/members/"+id+"/raftAttributes", false, member, v2store.TTLOptionSet{})
			must(err)
		}
		data, err := store.Save()
		s := &raftpb.Snapshot{Data: data, Metadata: &raftpb.SnapshotMetadata{Term: term, Index: &d.snapFile, ConfState: voters}}
		must(err, snap.New(zap.NewNop(), filepath.Join(dir, "member/snap")).SaveSnap(s))
	}
	return dir
}

func TestMembersComeFromRaft(t *testing.T) {
	for name, c := range map[string]struct {
		data storedData
		want string
	}{
		"not committed":    {storedData{"3.5.0", 2, 2, 7, 0, 0}, "1[one] 2[old] learner"},
		"in the log":       {storedData{"3.5.0", 6, 6, 7, 0, 0}, "1[one] 2[new]"},
		"in the snapshot":  {storedData{"3.5.0", 6, 6, 6, 4, 4}, "1[one] 2[new]"},
		"only its record":  {storedData{"3.5.0", 6, 6, 6, 0, 4}, "1[one] 2[old]"},
		"after an upgrade": {storedData{"3.6.0", 6, 6, 6, 4, 4}, "1[one] 2[old]"},
		"not yet applied":  {storedData{"3.5.0", 6, 7, 7, 0, 0}, "2[new]"},
		"with its name":    {storedData{"3.5.0", 8, 8, 8, 0, 0}, "2b[new]"},
		"the log is cut":   {storedData{"3.5.0", 6, 1, 1, 0, 0}, "1[one] 2[old] learner"},
	} {
		h := snaptest.ObserveData(t, c.data.write(t))
		var got []string
		for _, m := range h.Outline.Members {
			if got = append(got, fmt.Sprint(m.ID, m.Name, m.PeerURLs)); m.Learner {
				got = append(got, "learner")
			}
		}
		if strings.Join(got, " ") != c.want || h.Learner != strings.HasSuffix(c.want, "learner") || h.Learner != (h.Learners != nil) {
			t.Errorf("%s: got %v of %+v, want %s", name, got, h, c.want)
		}
	}
}

func TestLogTrails(t *testing.T) {
	for data, want := range map[storedData]bool{
		{"3.6.0", 6, 4, 4, 0, 0}: true,
		{"3.7.0", 6, 5, 5, 4, 4}: true,
		{"3.6.0", 5, 5, 5, 0, 0}: false,
		{"3.5.0", 6, 4, 4, 0, 0}: true,  // the member's binary decides, and not the cluster's version
		{"3.6.0", 6, 1, 1, 0, 0}: false, // the log knows only one member
		{"3.6.0", 6, 5, 4, 0, 0}: false, // raft refuses a commit beyond the log
	} {
		if h := snaptest.ObserveData(t, data.write(t)); h.LogTrails != want {
			t.Errorf("%+v: got %+v, want %v", data, h, want)
		}
	}
}

func TestRebuildable(t *testing.T) {
	empty := func(file string) error { return os.Truncate(file, 0) }
	spoil := func(file string) error { return os.WriteFile(file, []byte("garbage"), 0o600) }
	receive := func(file string) error { return os.Rename(file, filepath.Dir(file)+"/0000000000000004.snap.db") }
	for name, c := range map[string]struct {
		data   storedData
		change func(database string) error
		want   bool
	}{
		"missing":                   {storedData{"3.5.0", 6, 6, 6, 0, 0}, os.Remove, true},
		"empty":                     {storedData{"3.5.0", 6, 6, 6, 0, 0}, empty, true},
		"corrupt":                   {storedData{"3.5.0", 6, 6, 6, 0, 0}, spoil, false},
		"after a raft snapshot":     {storedData{"3.5.0", 6, 6, 6, 4, 4}, os.Remove, false},
		"whose file is missing too": {storedData{"3.5.0", 6, 6, 6, 0, 4}, os.Remove, false},
		"the leader has sent one":   {storedData{"3.5.0", 4, 6, 6, 4, 4}, receive, true},
	} {
		dir := c.data.write(t)
		if err := c.change(filepath.Join(dir, rawformat.DatabaseFile)); err != nil {
			t.Fatal(err)
		}
		if h := snaptest.ObserveData(t, dir); h.Rebuildable != c.want {
			t.Errorf("%s: got %+v, want %t", name, h, c.want)
		}
	}
}

func TestSnapBeyondDatabase(t *testing.T) {
	for name, c := range map[string]struct {
		data     storedData
		received uint64 // the index of a database from the leader
		damaged  bool
	}{
		"not recorded":       {storedData{"3.6.0", 3, 5, 5, 5, 0}, 1, false},
		"not committed":      {storedData{"3.6.0", 3, 3, 3, 5, 5}, 1, false},
		"with its database":  {storedData{"3.6.0", 3, 5, 3, 5, 5}, 5, false},
		"without it":         {storedData{"3.6.0", 3, 5, 3, 5, 5}, 4, true},
		"only recorded, 3.6": {storedData{"3.6.0", 3, 5, 5, 0, 5}, 1, false},
		"only recorded, 3.7": {storedData{"3.7.0", 3, 5, 5, 0, 5}, 1, true},
	} {
		dir, leader := c.data.write(t), storedData{version: c.data.version, applied: c.received}.write(t)
		if err := os.Rename(filepath.Join(leader, rawformat.DatabaseFile), fmt.Sprintf("%s/member/snap/%016x.snap.db", dir, c.received)); err != nil {
			t.Fatal(err)
		}
		if h := snaptest.ObserveData(t, dir); (h.Problem != "") != c.damaged {
			t.Errorf("%s: got %+v", name, h)
		}
	}
}

func TestDatabaseOfFailedStart(t *testing.T) {
	for bucket, want := range map[string]string{"": "the database is empty", "meta": "the database is empty", "other": "the database is damaged"} {
		dir := storedData{}.write(t)
		file := filepath.Join(t.TempDir(), "db")
		db, err := bbolt.Open(file, 0o600, nil)
		if err != nil {
			t.Fatal(err)
		}
		if bucket != "" {
			err = db.Update(func(tx *bbolt.Tx) error { _, err := tx.CreateBucket([]byte(bucket)); return err })
		}
		if err := errors.Join(err, db.Close(), os.Rename(file, filepath.Join(dir, rawformat.DatabaseFile))); err != nil {
			t.Fatal(err)
		}
		if h := snaptest.ObserveData(t, dir); h.Whole || !strings.HasPrefix(h.Problem, want) {
			t.Errorf("bucket %q: got %+v, want %q", bucket, h, want)
		}
	}
}

func TestUnreadIsNotDamaged(t *testing.T) {
	for _, name := range []string{"member", "member/wal", rawformat.DatabaseFile} {
		dir := storedData{}.write(t)
		file := filepath.Join(dir, name)
		if err := errors.Join(os.Rename(file, file+".kept"), os.Symlink(file, file)); err != nil { // a loop stops root too
			t.Fatal(err)
		}
		if h, err := snaptest.ReadDataDir(t.Context(), "", memberdata.Request{DataDir: dir}); err == nil {
			t.Errorf("%s: got %+v, want an error", name, h)
		}
	}
}

package memberdata

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/tasks/internal/data/lineage"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// writeWAL writes records such as "e3/1" for an entry and "s3/1" for a raft snapshot, with index and term.
func writeWAL(t *testing.T, records string, segment int64) rawformat.Dirs {
	defer func(size int64) { wal.SegmentSizeBytes = size }(wal.SegmentSizeBytes)
	wal.SegmentSizeBytes = segment
	dirs := rawformat.Dirs{Data: t.TempDir(), WAL: filepath.Join(t.TempDir(), "wal")}
	w, err := wal.Create(zap.NewNop(), dirs.WAL, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer w.Close()
	for record := range strings.FieldsSeq(records) {
		index, term := uint64(record[1]-'0'), uint64(record[3]-'0')
		if record[0] == 's' {
			err = w.SaveSnapshot(&walpb.Snapshot{Index: &index, Term: &term, ConfState: &raftpb.ConfState{}})
		} else {
			err = w.Save(&raftpb.HardState{Term: &term}, []*raftpb.Entry{{Index: &index, Term: &term}})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return dirs
}

func TestReadExcerpt(t *testing.T) {
	for name, c := range map[string]struct {
		records     string
		segment     int64
		first, last uint64
		want        string
	}{
		"its own snapshot":          {"e1/1 e2/1 s2/1 e3/1", 4096, 0, 0, "1/1 2/1 3/1"},
		"replaced entries":          {"e1/1 e2/1 e3/1 e2/2", 4096, 0, 0, "1/1 2/2"},
		"the leader's snapshot":     {"e1/1 e2/1 s2/2 e3/2", 4096, 0, 0, "3/2"},
		"a snapshot beyond its end": {"e1/1 s5/2", 4096, 0, 0, ""},
		"a file for each entry":     {"e1/1 e2/1 e3/1 e4/1 e3/2 e4/2", 1, 2, 3, "2/1 3/2"},
		"the last file is empty":    {"e1/1 e2/1", 1, 0, 0, "2/1"},
	} {
		x, err := ReadExcerpt(t.Context(), "", lineage.Request{Dirs: writeWAL(t, c.records, c.segment), First: c.first, Last: c.last})
		var got []string
		for _, e := range x.Entries {
			got = append(got, fmt.Sprint(e.Index, "/", e.Term))
		}
		if err != nil || strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %v, %v; want %s", name, got, err, c.want)
		}
	}
}

func TestChangeOfUserIsWrite(t *testing.T) {
	for request, want := range map[*etcdserverpb.InternalRaftRequest]bool{
		{AuthUserDelete: &etcdserverpb.AuthUserDeleteRequest{Name: "a"}}: true,
		{AuthUserGet: &etcdserverpb.AuthUserGetRequest{Name: "a"}}:       false,
	} {
		data, err := proto.Marshal(request)
		if got := identify(&raftpb.Entry{Data: data}); err != nil || got.IsWrite != want {
			t.Errorf("%v: got %+v, %v; want IsWrite %t", request, got, err, want)
		}
	}
}

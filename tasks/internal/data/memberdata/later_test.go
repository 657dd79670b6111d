package memberdata

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/oldcluster"
)

func TestCountLaterWrites(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "wal")
	w, err := wal.Create(zap.NewNop(), dir, nil)
	if err != nil {
		t.Fatal(err)
	}
	put := encode(t, &pb.InternalRaftRequest{Put: &pb.PutRequest{}})
	entry := func(term, index uint64, data []byte) *raftpb.Entry {
		return &raftpb.Entry{Term: &term, Index: &index, Data: data}
	}
	revoke, _ := proto.Marshal(&pb.InternalRaftRequest{LeaseRevoke: &pb.LeaseRevokeRequest{ID: 1}}) // it is valid
	entries := []*raftpb.Entry{entry(1, 4, put), entry(2, 5, nil), entry(2, 6, put), entry(3, 7, nil), entry(3, 8, revoke)}
	if err := errors.Join(w.Save(&raftpb.HardState{}, entries), w.Close()); err != nil {
		t.Fatal(err)
	}
	written := time.Now().Add(-time.Hour)
	if err := os.Chtimes(filepath.Join(dir, "0000000000000000-0000000000000000.wal"), written, written); err != nil {
		t.Fatal(err)
	}
	const day = 24 * time.Hour
	counted := world.Cover{WALs: []world.WALEnd{{Term: 2, Index: 6}}, Counted: []string{"a"}}
	if got, err := CountLaterWrites(t.Context(), "", oldcluster.WritesRequest{WALDir: dir, After: counted, Within: day}); got.Count != 1 || err != nil {
		t.Errorf("a revoked lease after a count of revisions: got %d, %v, want 1", got.Count, err)
	}
	for name, c := range map[string]struct {
		term, index uint64
		within      time.Duration
		want        int64
	}{
		"only an election":         {2, 6, day, 0},
		"a write":                  {1, 4, day, 1},
		"over uncommitted entries": {1, 9, day, 1},
		"entries are gone":         {1, 1, day, 4},
		"before the interruption":  {1, 4, time.Minute, 0},
		"the clock was set back":   {1, 4, -time.Minute, 1},
	} {
		after := world.Cover{WALs: []world.WALEnd{{Term: c.term, Index: c.index}}}
		got, err := CountLaterWrites(t.Context(), "", oldcluster.WritesRequest{WALDir: dir, After: after, Within: c.within})
		if got.Count != c.want || err != nil {
			t.Errorf("%s: got %d, %v, want %d", name, got.Count, err, c.want)
		}
	}
}

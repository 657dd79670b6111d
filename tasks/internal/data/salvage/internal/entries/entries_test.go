package entries

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
)

func TestRead(t *testing.T) {
	type save struct{ term, first, last, commit uint64 } // without first, it is a snapshot at last
	for _, c := range []struct {
		name    string
		saves   []save
		damaged string // the data of an entry: term/index
		want    string
	}{
		{"replaced by a new leader", []save{{1, 1, 9, 4}, {2, 5, 6, 5}}, "", "1-6 "},
		{"damage in the middle", []save{{1, 1, 9, 9}}, "1/4", "1-3 5-9 "},
		{"the replacement is damaged", []save{{1, 1, 5, 4}, {2, 5, 7, 7}}, "2/5", "1-5 6-7 "},
		{"torn last write", []save{{1, 1, 3, 3}, {1, 4, 9, 3}}, "1/5", "1-4 damaged"},
		{"snapshot from the leader", []save{{1, 1, 3, 3}, {2, 0, 7, 7}, {2, 8, 9, 9}}, "", "1-3 8-9 "},
		{"snapshot over uncommitted entries", []save{{1, 1, 9, 3}, {2, 0, 7, 7}, {2, 8, 8, 8}}, "", "1-3 8-8 "},
		{"restored", []save{{1, 0, 1, 1}, {2, 2, 3, 3}}, "", "2-3 restored"},
	} {
		must := func(err error) {
			if err != nil {
				t.Fatal(err)
			}
		}
		wal.SegmentSizeBytes = 1 << 16
		dir := filepath.Join(t.TempDir(), "wal")
		w, err := wal.Create(zap.NewNop(), dir, nil)
		must(err)
		for _, s := range c.saves {
			if s.first == 0 {
				must(w.SaveSnapshot(&walpb.Snapshot{Index: &s.last, Term: &s.term, ConfState: &raftpb.ConfState{}}))
				continue
			}
			var all []*raftpb.Entry
			for i := s.first; i <= s.last; i++ {
				all = append(all, &raftpb.Entry{Term: &s.term, Index: new(i), Data: fmt.Appendf(nil, "%d/%d", s.term, i)})
			}
			must(w.Save(&raftpb.HardState{Term: &s.term, Commit: &s.commit}, all))
		}
		must(w.Close())
		content, err := os.ReadFile(filepath.Join(dir, "0000000000000000-0000000000000000.wal"))
		must(err)
		if c.damaged != "" {
			content = bytes.Replace(content, []byte(c.damaged), []byte("???"), 1)
		}
		read, got := Read([]File{{Content: content}}), ""
		for _, s := range read.Spans {
			got += fmt.Sprintf("%d-%d ", s.First, s.Last())
		}
		if read.HasDamagedEnd {
			got += "damaged"
		}
		if read.IsRestored {
			got += "restored"
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

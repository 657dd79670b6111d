package memberdata

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

func encode(t *testing.T, r *pb.InternalRaftRequest) []byte {
	r.Header = &pb.RequestHeader{ID: 1}
	data, err := proto.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func TestUsageCountsWrites(t *testing.T) {
	field := func(n protowire.Number, value string) []byte {
		return protowire.AppendString(protowire.AppendTag(nil, n, protowire.BytesType), value)
	}
	for name, c := range map[string]struct {
		data                []byte
		writes, revocations int64
	}{
		"put":           {encode(t, &pb.InternalRaftRequest{Put: &pb.PutRequest{}}), 1, 0},
		"password":      {encode(t, &pb.InternalRaftRequest{AuthUserChangePassword: &pb.AuthUserChangePasswordRequest{}}), 1, 0},
		"new lease":     {encode(t, &pb.InternalRaftRequest{LeaseGrant: &pb.LeaseGrantRequest{}}), 1, 0},
		"expired lease": {encode(t, &pb.InternalRaftRequest{LeaseRevoke: &pb.LeaseRevokeRequest{}}), 0, 1},
		"login":         {encode(t, &pb.InternalRaftRequest{Authenticate: &pb.InternalAuthenticateRequest{}}), 0, 0},
		"new leader":    {nil, 0, 0},
		"later etcd":    {field(7777, ""), 1, 0},
		"v2 key":        {append(field(2, "PUT"), field(3, "/1/key")...), 1, 0},
		"v2 version":    {append(field(2, "PUT"), field(3, "/0/version")...), 0, 0},
	} {
		var u Usage
		u.count(c.data)
		if u.Writes != c.writes || u.Revocations != c.revocations {
			t.Errorf("%s: got %+v, want %d writes and %d revocations", name, u, c.writes, c.revocations)
		}
	}
}

func TestUsageNeedsAllOfTheWAL(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "wal")
	w, err := wal.Create(zap.NewNop(), dir, []byte("ids"))
	if err != nil {
		t.Fatal(err)
	}
	uncommitted := &raftpb.Entry{Term: new(uint64(1)), Index: new(uint64(1)), Data: encode(t, &pb.InternalRaftRequest{Put: &pb.PutRequest{}})}
	if err := errors.Join(w.Save(&raftpb.HardState{}, []*raftpb.Entry{uncommitted}), w.Close()); err != nil {
		t.Fatal(err)
	}
	var u Usage
	if err := u.readWAL(dir); err != nil || u.Writes != 1 {
		t.Errorf("got %+v, %v, want one write", u, err)
	}
	first := filepath.Join(dir, "0000000000000000-0000000000000000.wal")
	if err := os.Truncate(first, 0); err != nil {
		t.Fatal(err)
	}
	if err := u.readWAL(dir); err == nil {
		t.Error("got no error for an empty WAL")
	}
	if err := os.Rename(first, filepath.Join(dir, "0000000000000001-0000000000000009.wal")); err != nil {
		t.Fatal(err)
	}
	if err := u.readWAL(dir); err == nil || !strings.Contains(err.Error(), "are gone") {
		t.Errorf("got %v, want that segments are gone", err)
	}
}

func TestTruncatedSegmentHidesNoWrites(t *testing.T) {
	dir := writeWAL(t, "e1/1 e2/1 e3/1", 1).WAL
	first := filepath.Join(dir, "0000000000000000-0000000000000000.wal")
	info, err := os.Stat(first)
	if err := errors.Join(err, new(Usage).readWAL(dir)); err != nil {
		t.Fatal(err)
	}
	for size := info.Size() - 1; size > 40; size-- {
		if err := os.Truncate(first, size); err != nil {
			t.Fatal(err)
		}
		if err := new(Usage).readWAL(dir); err == nil {
			t.Fatalf("got no error for %d of %d bytes", size, info.Size())
		}
	}
}

package verify

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

// slowEtcd is an etcd that runs for itself until the lease has taken its key, or
// will not for a day, and serves only then: as one that takes its time to read a
// large database.
const slowEtcd = `#!/bin/sh
'%[1]s/etcd' "$@" --listen-client-urls=%[2]s --advertise-client-urls=%[2]s & etcd=$!
ask() { ETCDCTL_API=3 '%[1]s/etcdctl' --endpoints=%[2]s "$@"; }
trap 'kill "$etcd"; exit 1' TERM
until ask lease timetolive %[3]x | grep -E 'TTL\([0-9]{6,}s\)' || ask get lock -w fields | grep '"Count" : 0'; do
	kill -0 "$etcd" || exit
done
trap - TERM
kill "$etcd"
wait "$etcd"
exec '%[1]s/etcd' "$@"
`

// TestLeaseEndsInTrial tries a snapshot with a lease that is about to end, and that
// takes a key with it.
func TestLeaseEndsInTrial(t *testing.T) {
	bin := snaptest.Genuine(t, "3.7")
	s := snaptest.Start(t, t.TempDir(), nil)
	s.Fill(t, 3)
	s.Save(t, filepath.Join(t.TempDir(), "first.db")) // only the first one waits, and the lease could end meanwhile
	c, ctx := s.Dial(t), snaptest.Within(t, time.Minute)
	lease, err := c.Grant(ctx, 1)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Put(ctx, "lock", "held", clientv3.WithLease(lease.ID)); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	path, program := filepath.Join(dir, "backup.db"), filepath.Join(dir, "etcd")
	s.Save(t, path)
	r, err := inspectSnapshot(ctx, "", path, false)
	if err != nil || r.Leases != 1 || r.TotalKeys != 3 {
		t.Fatalf("got %+v, %v; want one lease and three keys", r, err)
	}
	if err := os.WriteFile(program, fmt.Appendf(nil, slowEtcd, bin, snaptest.FreeURL(t), int64(lease.ID)), 0o700); err != nil {
		t.Fatal(err)
	}
	got, err := tryOnHost(ctx, "", trialRequest{Snapshot: path, Run: "run", Scratch: filepath.Join(dir, "scratch"), Etcd: program})
	if err != nil || got.Revision != r.Revision || got.TotalKeys != 3 {
		t.Errorf("got %+v, %v; want revision %d and three keys", got, err, r.Revision)
	}
}

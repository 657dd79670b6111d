package verify

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	etcdutl "go.etcd.io/etcd/etcdutl/v3/snapshot"
	"go.uber.org/zap"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/snapfile"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

// TestKubernetes takes snapshots with one key each, of Kubernetes or not.
func TestKubernetes(t *testing.T) {
	s := snaptest.Start(t, t.TempDir(), nil)
	s.Fill(t, 3)
	c := s.Dial(t)
	for _, tc := range []struct {
		key, value string
		want       bool
	}{
		{"/registry/pods/default/web", "{}", true},
		{"/kubernetes.io/namespaces/default", "k8s\x00\n\x0f", true},
		{"/tenant-a/secrets/default/token", "k8s:enc:aescbc:v1:key1:", true},
		{"registry/", strings.Repeat("/registry/", 1000), false},
		{"k8s\x00", "k8s", false},
	} {
		put, err := c.Put(t.Context(), tc.key, tc.value)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.Compact(t.Context(), put.Header.Revision, clientv3.WithCompactPhysical()); err != nil { // removes earlier cases
			t.Fatal(err)
		}
		path := t.TempDir() + "/backup.db"
		s.Save(t, path)
		got, err := inspectSnapshot(t.Context(), "", path, false)
		if err != nil || got.Kubernetes != tc.want || strings.Contains(strings.Join(listWarnings(got), " "), "raise the revision") != tc.want {
			t.Errorf("with %q: got %v, %v, %v; want %v", tc.key, got.Kubernetes, listWarnings(got), err, tc.want)
		}
		if _, err := c.Delete(t.Context(), tc.key); err != nil {
			t.Fatal(err)
		}
	}
}

func TestWarningOfAuthentication(t *testing.T) {
	if ws := strings.Join(listWarnings(dbcheck.Contents{Auth: true, Users: 2}), "; "); !strings.Contains(ws, "clients must authenticate as one of its 2 users") {
		t.Errorf("warnings: %s", ws)
	}
}

func TestSnapshotIsCheckedOnce(t *testing.T) {
	_, file := snaptest.MakeLargeData(t)
	host := &snaptest.Answers{Host: snaptest.Here(t)}
	l := engine.Look{Host: host, Kept: &engine.Kept{}, Say: func(string, ...any) {}}
	if c := snapfile.FindChecked(t.Context(), l, file, false); c != nil {
		t.Errorf("before the check: got %+v", c)
	}
	want, err := etcdutl.NewV3(zap.NewNop()).Status(file)
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		got, err := observeStatus(t.Context(), l, statusArgs{Path: file})
		if err != nil || got.Hash != fmt.Sprintf("%x", want.Hash) || got.Revision != want.Revision || got.TotalKeys != int64(want.TotalKey) || got.Version != want.Version {
			t.Errorf("got %+v, %v; etcdutl says %+v", got, err, want)
		}
	}
	if len(host.All) != 1 || snapfile.FindChecked(t.Context(), l, file, false) == nil {
		t.Errorf("it was read %d times, or is not known to be intact", len(host.All))
	}
	snaptest.ChangeText(t, file, "value 17")
	if _, err := observeStatus(t.Context(), l, statusArgs{Path: file}); err == nil || snapfile.FindChecked(t.Context(), l, file, false) != nil {
		t.Errorf("a changed file passes: %v", err)
	}
}

// TestAlarm takes a snapshot of a cluster that has run out of space.
func TestAlarm(t *testing.T) {
	s := snaptest.Start(t, t.TempDir(), nil)
	s.Fill(t, 3)
	_, err := s.Etcd.Server.Alarm(snaptest.Within(t, time.Minute), &pb.AlarmRequest{
		Action: pb.AlarmRequest_ACTIVATE, Alarm: pb.AlarmType_NOSPACE, MemberID: uint64(s.Etcd.Server.MemberID()),
	})
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "backup.db")
	s.Save(t, path)
	c, err := inspectSnapshot(t.Context(), "", path, false)
	if err != nil || len(c.Alarms) != 1 || !strings.HasPrefix(c.Alarms[0], "NOSPACE of member ") {
		t.Errorf("got %+v, %v", c, err)
	}
	if ws := strings.Join(listWarnings(c), "; "); !strings.Contains(ws, "even_if_alarm=true") {
		t.Errorf("warnings: %s", ws)
	}
}

// A plan checks a large local snapshot in the background. The task that waits for that check must not look hung.
func TestStatusReportsWhileItWaits(t *testing.T) {
	var said atomic.Int32
	repeated := make(chan struct{})
	l := engine.Look{Kept: new(engine.Kept), Say: func(string, ...any) {
		if said.Add(1) == 2 {
			close(repeated)
		}
	}}
	background := memo.Shared[localCheck](l.Kept)
	background.Lock()
	request := snapfile.StatusRequest{Path: filepath.Join(t.TempDir(), "backup.db")}
	var reading sync.WaitGroup
	reading.Go(func() { _, _ = readStatus(t.Context(), l, request) }) // only the wait matters, so the file is missing
	select {
	case <-repeated:
	case <-time.After(30 * time.Second):
		t.Error("the status was not repeated during the wait")
	}
	background.Unlock()
	reading.Wait()
}

package save

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/direct"
	"github.com/etcdplay/etcdplay/tasks/internal/format/snaprecord"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/snaptest"
)

// TestSaveCut loses the connection after so many bytes: the final path stays
// free, nothing is left, and the next attempt succeeds.
func TestSaveCut(t *testing.T) {
	s := snaptest.Start(t, t.TempDir(), nil)
	s.Fill(t, 400)
	dir := t.TempDir()
	q := saveRequest{Source: direct.Source{Endpoint: s.Client}, Path: filepath.Join(dir, "backup.db"), Run: snaptest.RunID}
	for limit := int64(1000); ; limit *= 2 {
		var left atomic.Int64
		left.Store(limit)
		_, err := saveSnapshot(snaptest.Within(t, 30*time.Second), "", q, func(ctx context.Context, addr string) (net.Conn, error) {
			c, err := snaptest.Dialer(ctx, addr)
			return &leaky{c, &left}, err
		}, func(int64, int64) {}, readPages)
		_, lerr := os.Lstat(q.Path)
		if err == nil {
			if lerr != nil {
				t.Error(lerr)
			}
			break
		}
		if !errors.Is(lerr, fs.ErrNotExist) {
			t.Fatalf("cut after %d bytes: there is a file at the final path", limit)
		}
		if files, err := os.ReadDir(dir); err != nil || len(files) != 0 {
			t.Fatalf("cut after %d bytes: it leaves %v, %v", limit, files, err)
		}
	}
	refusedAgain, err := saveSnapshot(snaptest.Within(t, 30*time.Second), "", q, snaptest.Dialer, func(int64, int64) {}, readPages)
	if err == nil || !strings.Contains(err.Error(), "already exists") {
		t.Errorf("saved over what was there: %+v, %v", refusedAgain, err)
	}
}

// leaky is a connection that ends after so many bytes, for all of a member.
type leaky struct {
	net.Conn
	left *atomic.Int64
}

func (c *leaky) Read(b []byte) (int, error) {
	if c.left.Load() <= 0 {
		c.Close()
		return 0, net.ErrClosed
	}
	n, err := c.Conn.Read(b[:min(len(b), 4096)])
	c.left.Add(int64(-n))
	return n, err
}

// TestSaveSettles finds a file that is another than its record says.
func TestSaveSettles(t *testing.T) {
	s := snaptest.Start(t, t.TempDir(), nil)
	s.Fill(t, 3)
	a := saveArgs{Endpoint: &s.Client, Path: filepath.Join(t.TempDir(), "backup.db")}
	h := snaptest.Hands(t, engine.Cluster{})
	before, err := observeSave(t.Context(), h.Look, a)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := applySave(t.Context(), h, a, before); err != nil {
		t.Fatal(err)
	}
	f, err := os.OpenFile(a.Path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.WriteAt([]byte("x"), 9000); err != nil {
		t.Fatal(err)
	}
	if got, _, err := settleSave(t.Context(), h.Look, a, before); got != engine.Conflict || err != nil {
		t.Errorf("settled as %q, %v; want %q", got, err, engine.Conflict)
	}
}

// TestWhatComesAlong takes a snapshot of a cluster with users, leases and an
// alarm, which a restored cluster has again.
func TestWhatComesAlong(t *testing.T) {
	s := snaptest.Start(t, t.TempDir(), nil)
	s.Fill(t, 3)
	c, ctx := s.Dial(t), snaptest.Within(t, 30*time.Second)
	lease, err := c.Grant(ctx, 3600)
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []func() error{
		func() error { _, err := c.Put(ctx, "lock", "held", clientv3.WithLease(lease.ID)); return err },
		func() error { _, err := c.RoleAdd(ctx, "root"); return err },
		func() error { _, err := c.UserAdd(ctx, "root", "secret"); return err },
		func() error { _, err := c.UserGrantRole(ctx, "root", "root"); return err },
		func() error { _, err := c.UserAdd(ctx, "guest", "guest"); return err },
		func() error { _, err := c.AuthEnable(ctx); return err },
	} {
		if err := step(); err != nil {
			t.Fatal(err)
		}
	}
	path := filepath.Join(t.TempDir(), "backup.db")
	save1 := func(user, password string) (snaprecord.Record, error) {
		q := saveRequest{Source: direct.Source{Endpoint: s.Client, Username: user, Password: password}, Path: path, Run: "run"}
		return saveSnapshot(snaptest.Within(t, 30*time.Second), "", q, snaptest.Dialer, func(int64, int64) {}, readPages)
	}
	for user, password := range map[string]string{"": "", "guest": "guest", "root": "wrong"} {
		_, err := save1(user, password)
		if err == nil || user != "root" && !strings.Contains(err.Error(), "taking a snapshot requires a user with the role root") ||
			user == "root" && !strings.Contains(err.Error(), "user or password is wrong") {
			t.Errorf("as %q: %v", user, err)
		}
		if left, _ := filepath.Glob(filepath.Join(filepath.Dir(path), "*")); len(left) > 0 {
			t.Errorf("as %q: it leaves %q", user, left)
		}
	}
	r, err := save1("root", "secret")
	if err != nil {
		t.Fatal(err)
	}
	if !r.Auth || r.Users != 2 || r.Leases != 1 || r.TotalKeys != 3 {
		t.Errorf("got %+v", r.Contents)
	}
	if trial := testRestore(t, map[string]cty.Value{"path": cty.StringVal(path)}); trial.TotalKeys != 3 {
		t.Errorf("a test restore without credentials: %+v", trial)
	}
}

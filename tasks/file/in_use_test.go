package file_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/local"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/file"
)

// TestRemoveRefusesDataInUse has somebody go back to data that a run has moved aside.
func TestRemoveRefusesDataInUse(t *testing.T) {
	for name, c := range map[string]struct {
		goBack func(t *testing.T, data, old string) error
		want   string
	}{
		"not at all": {func(_ *testing.T, data, _ string) error { return os.MkdirAll(data+"/member", 0o700) }, ""},
		"by a link":  {func(_ *testing.T, data, old string) error { return os.Symlink(old, data) }, "not-in-use"},
		"by a link to member": {func(_ *testing.T, data, old string) error {
			return errors.Join(os.Mkdir(data, 0o700), os.Symlink(old+"/member", data+"/member"))
		}, "not-in-use"},
		"a lock on a file that etcd never locks": {func(t *testing.T, _, old string) error {
			snap, err := os.Create(old + "/member/snap/1.snap")
			t.Cleanup(func() { snap.Close() })
			return errors.Join(err, syscall.Flock(int(snap.Fd()), syscall.LOCK_EX))
		}, ""},
		"by another etcd": {func(t *testing.T, _, old string) error {
			if _, err := os.Stat("/proc/locks"); err != nil {
				t.Skip("needs Linux")
			}
			db, err := os.Open(old + "/member/snap/db")
			t.Cleanup(func() { db.Close() })
			return errors.Join(err, syscall.Flock(int(db.Fd()), syscall.LOCK_EX))
		}, "not-in-use"},
	} {
		t.Run(name, func(t *testing.T) {
			data := t.TempDir() + "/etcd"
			old := data + ".before-20261122T222806Z-cb78"
			write(t, old+"/member/snap/db", "data", 0o600)
			if err := c.goBack(t, data, old); err != nil {
				t.Fatal(err)
			}
			if got := refusal(t, file.Remove(), engine.Cluster{DataDir: data}, arguments{"path": str(old), "recursive": cty.True}); strings.TrimSpace(got) != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

// collidingHost has a lock in /proc/locks with the inode number of a database. It is this process's, on another device.
type collidingHost struct {
	conn.Reader
	locks string // the file that stands for /proc/locks
}

func (h collidingHost) Query(ctx context.Context, c conn.Command) (conn.Result, error) {
	c.Argv = lists.Map(c.Argv, func(word string) string { return strings.ReplaceAll(word, "/proc/locks", h.locks) })
	return h.Reader.Query(ctx, c)
}

func TestForeignLockIsNoUse(t *testing.T) {
	host, err := local.Dial("a")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	old := dir + "/etcd.before-20261122T222806Z-cb78"
	write(t, old+"/member/snap/db", "data", 0o600)
	db, err := host.Stat(t.Context(), old+"/member/snap/db")
	if err != nil {
		t.Fatal(err)
	}
	write(t, dir+"/locks", fmt.Sprintf("1: FLOCK  ADVISORY  WRITE %d 00:99:%d 0 EOF\n", os.Getpid(), db.Inode), 0o600)
	why, err := file.FindUse(t.Context(), collidingHost{host, dir + "/locks"}, engine.Cluster{DataDir: dir + "/etcd"}, old)
	if why != "" || err != nil {
		t.Errorf("got %q, %v; want no use", why, err)
	}
}

// maskedHost has a unit that systemctl has masked, so that only its file shows the settings.
type maskedHost struct {
	conn.Reader
	unitFile string
}

func (maskedHost) Name() string { return "etcd-1" }

func (maskedHost) Unit(_ context.Context, name string) (conn.Unit, error) {
	return conn.Unit{Name: name, LoadState: "masked"}, nil
}

func (h maskedHost) ReadFile(_ context.Context, path string) ([]byte, error) {
	if path == "/usr/lib/systemd/system/etcd.service" {
		return []byte(h.unitFile), nil
	}
	return nil, os.ErrNotExist
}

func (maskedHost) Stat(context.Context, string) (conn.Info, error) {
	return conn.Info{}, os.ErrNotExist
}

func (maskedHost) ReadDir(context.Context, string) ([]conn.Info, error) { return nil, os.ErrNotExist }

func TestUseBehindMask(t *testing.T) {
	const old = "/var/lib/etcd.before-20261122T222806Z-cb78"
	host := maskedHost{unitFile: "[Service]\nExecStart=/usr/bin/etcd --data-dir=" + old + "\n"}
	got, err := file.FindUse(t.Context(), host, engine.Cluster{Unit: "etcd.service", DataDir: "/var/lib/etcd"}, old)
	if err != nil || !strings.Contains(got, old) {
		t.Errorf("got %q, %v; want that etcd uses %s", got, err, old)
	}
}

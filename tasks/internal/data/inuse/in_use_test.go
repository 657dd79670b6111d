package inuse_test

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/local"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/data/inuse"
)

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
	why, err := inuse.FindUse(t.Context(), collidingHost{host, dir + "/locks"}, engine.Cluster{DataDir: dir + "/etcd"}, old)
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
	got, err := inuse.FindUse(t.Context(), host, engine.Cluster{Unit: "etcd.service", DataDir: "/var/lib/etcd"}, old)
	if err != nil || !strings.Contains(got, old) {
		t.Errorf("got %q, %v; want that etcd uses %s", got, err, old)
	}
}

package check

import (
	"context"
	"io/fs"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
)

// slowHost has a disk for etcd that is not mounted. The scripts that contain word take long, and end with err.
type slowHost struct {
	conn.Reader
	word  string
	takes time.Duration
	err   error
}

func (slowHost) Name() string                                         { return "a" }
func (slowHost) ReadFile(context.Context, string) ([]byte, error)     { return nil, fs.ErrNotExist }
func (slowHost) Stat(context.Context, string) (conn.Info, error)      { return conn.Info{}, fs.ErrNotExist }
func (slowHost) ReadDir(context.Context, string) ([]conn.Info, error) { return nil, fs.ErrNotExist }
func (slowHost) FreeBytes(context.Context, string) (uint64, error)    { return 10 << 30, nil }
func (slowHost) Dial(context.Context, string) (net.Conn, error)       { return nil, net.ErrClosed }

func (slowHost) Journal(context.Context, conn.JournalQuery) ([]conn.JournalEntry, error) {
	return nil, nil
}

func (slowHost) Unit(_ context.Context, name string) (conn.Unit, error) {
	time.Sleep(4 * time.Second)
	return conn.Unit{Name: name, LoadState: "loaded", ActiveState: "active", UnitFileState: "enabled", ExecStart: [][]string{{"/bin/etcd", "--data-dir=/data"}}}, nil
}

func (h slowHost) Query(ctx context.Context, c conn.Command) (conn.Result, error) {
	script := strings.Join(c.Argv, " ")
	if strings.Contains(script, h.word) {
		select {
		case <-time.After(h.takes):
			if h.err != nil {
				return conn.Result{}, h.err
			}
		case <-ctx.Done():
			return conn.Result{}, ctx.Err()
		}
	}
	if strings.Contains(script, "mountinfo") && strings.Contains(script, "fstab") {
		return conn.Result{Stdout: []byte("1\n/etc/fstab:1\n/data\n")}, nil
	}
	return conn.Result{}, nil
}

// TestSlowHost: a probe that is cut short does not count as one that has found nothing.
func TestSlowHost(t *testing.T) {
	for name, c := range map[string]struct {
		host slowHost
		want string
	}{
		"the mounts are slow": {slowHost{word: "fstab", takes: 3 * time.Second}, "disk-not-mounted"},
		"the mounts hang":     {slowHost{word: "fstab", takes: time.Hour}, "host-unread"},
		"the disks hang":      {slowHost{word: "lsblk", takes: time.Hour}, "host-unread"},

		"the connection ends at the mounts": {slowHost{word: "fstab", err: conn.ErrUnreachable}, "host-unread"},
		"the connection ends at the disks":  {slowHost{word: "lsblk", err: conn.ErrUnreachable}, "host-unread"},
		"sshd refuses at the disks":         {slowHost{word: "lsblk", err: conn.ErrRefused}, "host-unread"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, specs := healthy(3), []engine.HostSpec{{Name: "a"}}
				l := engine.Look{Cluster: f.Client, At: func(context.Context, string) (conn.Reader, error) { return c.host, nil }}
				f.Hosts[0] = readHosts(t.Context(), l, specs)[0]
				if c.host.word == "lsblk" {
					observeSuspects(t.Context(), l, f.Cluster, f.Hosts[:1], true, Options{Hosts: specs})
				}
				if found := Judge(f).Findings; !slices.ContainsFunc(found, func(f Finding) bool { return f.Code == c.want && f.About == "a" }) {
					t.Errorf("got %+v, want %s", found, c.want)
				}
			})
		})
	}
}

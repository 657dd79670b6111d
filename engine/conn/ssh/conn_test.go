package ssh_test

import (
	"context"
	"errors"
	"os"
	"os/user"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
)

// TestConnection holds both transports to the suite of all connections, one of them on a
// host without perl, which renames folders where there is one.
func TestConnection(t *testing.T) {
	conntest.SkipSlow(t, "takes the whole suite through sshd")
	t.Parallel()
	for _, transport := range []string{"native", "openssh"} {
		t.Run(transport, func(t *testing.T) {
			t.Parallel()
			if transport == "openssh" {
				findProgram(t, "ssh")
			}
			perl := ""
			if transport == "openssh" {
				perl = os.DevNull
			}
			c := startServerWith(t, perl, []string{"--mount"}).config()
			c.Transport = transport
			h := open(t, c)
			conntest.Run(t, func(t *testing.T) conntest.Fixture { return newFixture(t, h) })
		})
	}
}

func TestKilledProgramHasEnded(t *testing.T) {
	t.Parallel()
	h, dir := open(t, startServer(t).config()), t.TempDir()
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		defer cancel()
		for ctx.Err() == nil {
			if _, err := os.Stat(dir + "/begun"); err == nil {
				return
			}
			time.Sleep(10 * time.Millisecond)
		}
	}()
	_, err := h.Run(ctx, conn.Command{Argv: []string{"sh", "-c", ": >begun; exec sleep 600"}, Dir: dir})
	if !errors.Is(err, conn.ErrKilled) {
		t.Errorf("got %v, want ErrKilled", err)
	}
}

// newFixture is a host that is this machine, seen through sshd.
func newFixture(t *testing.T, h conn.Host) conntest.Fixture {
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	group, err := user.LookupGroupId(me.Gid)
	if err != nil {
		t.Fatal(err)
	}
	f := conntest.Fixture{
		Host: h, Dir: t.TempDir(), User: me.Username, Group: group.Name,
		NoUnits: "the units of the machine that runs the tests are left alone",
	}
	if os.Geteuid() == 0 {
		f.OtherUser = "nobody"
	}
	f.OtherFS = otherFS(t, f.Dir)
	return f
}

// otherFS makes a directory on another file system than dir's, in memory.
func otherFS(t *testing.T, dir string) string {
	other, err := os.MkdirTemp("/dev/shm", "etcdplay-conntest-")
	if err != nil {
		conntest.Skip(t, "no file system in memory: "+err.Error())
	}
	t.Cleanup(func() { os.RemoveAll(other) })
	var a, b unix.Stat_t
	if unix.Stat(dir, &a) != nil || unix.Stat(other, &b) != nil || a.Dev == b.Dev {
		conntest.Skip(t, "the temporary folder is itself in memory")
	}
	return other
}

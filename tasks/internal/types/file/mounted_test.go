package file_test

import (
	"context"
	"fmt"
	"syscall"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/enginetest"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/types/file"
)

// mountedAt is a host on which a directory is a mount point: it cannot be renamed.
type mountedAt struct {
	conn.Host
	dir string
}

func (h mountedAt) Stat(ctx context.Context, path string) (conn.Info, error) {
	i, err := h.Host.Stat(ctx, path)
	i.Mount = i.Mount || path == h.dir
	return i, err
}

func (h mountedAt) Rename(ctx context.Context, from, to string) error {
	if from == h.dir || to == h.dir {
		return fmt.Errorf("%s: %w", from, syscall.EBUSY)
	}
	return h.Host.Rename(ctx, from, to)
}

// TestMoveOfMountedDataDir moves the data of a member whose data directory is a file
// system of its own: the data stays in it.
func TestMoveOfMountedDataDir(t *testing.T) {
	for _, there := range []bool{true, false} {
		t.Run(fmt.Sprintf("with data %t", there), func(t *testing.T) {
			dir := t.TempDir() + "/etcd"
			mkdir(t, dir+"/lost+found", 0o700)
			if there {
				write(t, dir+"/member/snap/db", "data", 0o600)
			}
			enginetest.Run(t, file.Move(), enginetest.Case{
				Host: mountedAt{here(t), dir}, Cluster: engine.Cluster{DataDir: dir}, Already: !there,
				Args:        arguments{"from": str(dir), "to": str(dir + ".old"), "missing_ok": cty.True},
				Fingerprint: func(t testing.TB) string { return enginetest.Tree(t, dir) },
				Advanced: func(t testing.TB, w *world.World) {
					if _, from, _ := w.Host("localhost").Look(dir + "/member.old/snap/db"); there && from != dir+"/member/snap/db" {
						t.Errorf("in the model, the data comes from %q", from)
					}
				},
			})
			i, err := here(t).Stat(t.Context(), dir+"/member.old/snap/db")
			if there && (err != nil || i.Size != 4) || !there && err == nil {
				t.Errorf("got %+v, %v", i, err)
			}
		})
	}
}

// TestMoveOfMountRefuses holds that no other mount point is moved, nor the data directory
// to a place that is not beside it.
func TestMoveOfMountRefuses(t *testing.T) {
	dir := t.TempDir() + "/etcd"
	write(t, dir+"/member/snap/db", "data", 0o600)
	for to, cluster := range map[string]engine.Cluster{dir + ".old": {DataDir: "/var/lib/etcd"}, dir + "-old": {DataDir: dir}} {
		l := look(t, cluster)
		l.Host = mountedAt{here(t), dir}
		args := enginetest.Args(file.Move(), arguments{"from": str(dir), "to": str(to)})
		s, err := file.Move().Observe(t.Context(), l, args)
		if err != nil {
			t.Fatal(err)
		}
		if v := file.Move().Guard("h", args, s, &world.World{}); v.OK() {
			t.Errorf("a mount point is renamed to %s", to)
		}
	}
}

package files_test

import (
	"context"
	"os"
	"os/user"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/conn/internal/files"
	"github.com/etcdplay/etcdplay/engine/conn/local"
)

// plainHost is this machine with the files of files.Plain, as on a system other than Linux.
type plainHost struct {
	*files.Plain
	others
}

// others has the methods that files.Plain lacks. It is a type of its own, because a method of
// an embedded field hides those of the same name that are embedded deeper.
type others struct {
	conn.Host
	conn.Leaser
}

func (h plainHost) ReadFile(ctx context.Context, p string) ([]byte, error) {
	return h.Plain.ReadFile(ctx, p, conn.MaxFile)
}

func TestPlain(t *testing.T) {
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	group, err := user.LookupGroupId(me.Gid)
	if err != nil {
		t.Fatal(err)
	}
	conntest.Run(t, func(t *testing.T) conntest.Fixture {
		h, err := local.Dial("here")
		if err != nil {
			t.Fatal(err)
		}
		f := conntest.Fixture{Host: plainHost{&files.Plain{}, others{h, h.(conn.Leaser)}}, Dir: t.TempDir(), User: me.Username, Group: group.Name}
		f.NoXattrs = "Plain is for macOS, where no member runs"
		if os.Geteuid() == 0 {
			f.OtherUser = "nobody"
		}
		f.NoOtherFS = "see local_test.go"
		if f.OtherFS, err = os.MkdirTemp("/dev/shm", "etcdplay-plain-"); err == nil {
			t.Cleanup(func() { os.RemoveAll(f.OtherFS) })
		}
		f.NoUnits = "the units are not those of files.Plain"
		return f
	})
}

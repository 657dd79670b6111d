package inspect

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// thisMachine runs queries here, as a host of a sandbox if it has a root.
type thisMachine struct {
	conn.Reader
	root string
}

func (m thisMachine) Query(ctx context.Context, c conn.Command) (conn.Result, error) {
	cmd := exec.CommandContext(ctx, c.Argv[0], c.Argv[1:]...)
	cmd.Env = append(os.Environ(), "SANDBOX_ROOT="+m.root)
	out, err := cmd.Output()
	return conn.Result{Stdout: out}, err
}

func TestLinkToTmpfs(t *testing.T) {
	for _, link := range []string{"snap", "wal"} {
		dir := t.TempDir()
		if err := os.Mkdir(dir+"/member", 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink("/dev/shm", dir+"/member/"+link); err != nil {
			t.Fatal(err)
		}
		why, err := WhyLostAtBoot(t.Context(), thisMachine{}, etcdunit.Start{}, dir)
		if err != nil || !strings.HasSuffix(why, "/shm is on a file system in memory (tmpfs)") {
			t.Errorf("%s: got %q, %v", link, why, err)
		}
		why, err = WhyLostAtBoot(t.Context(), thisMachine{root: "/"}, etcdunit.Start{}, dir)
		if err != nil || why != "" {
			t.Errorf("%s in a sandbox: got %q, %v", link, why, err)
		}
	}
}

func TestVolatileStorage(t *testing.T) {
	for printed, want := range map[string]bool{
		"xfs /dev/sda1 /tmpdata/etcd\n":      false,
		"xfs /dev/sda1 /tmp/etcd\n":          true,
		"xfs /dev/zram0 /data\n":             true,
		"xfs /dev/sda1 /data\nramfs  /wal\n": true,
	} {
		if got := describeVolatile(printed); (got != "") != want {
			t.Errorf("%q: got %q", printed, got)
		}
	}
}

package program_test

import (
	"context"
	"os"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/types/program"
)

// redHat is a host with rpm and dnf, as far as the scripts ask them. dnf notes how it is called,
// and installs the program $new.
const redHat = `
systemctl() { echo "Running in chroot, ignoring command 'is-active'"; }
rpm() {
  case "$*" in
  *NAME*) echo etcd ;;
  *) echo 3.5.21-1.el9 ;;
  esac
}
dnf() {
  case "$*" in
  "-q list --showduplicates etcd")
    cat <<'END'
Installed Packages
etcd.x86_64                     3.5.21-1.el9                      @appstream
Available Packages
etcd.x86_64                     3.4.26-3.el9                      appstream
etcd.x86_64                     3.6.16-1.el9                      appstream
etcd.x86_64                     3.6.16-2.el9                      appstream
END
    ;;
  *)
    echo "$* SYSTEMD_OFFLINE=$SYSTEMD_OFFLINE" >>"$log"
    cp "$new" "$target.tmp" && mv "$target.tmp" "$target"
    ;;
  esac
}
`

// onRedHat is a host whose scripts find these programs.
type onRedHat struct {
	*machine
	variables string
}

func (h onRedHat) with(c conn.Command) conn.Command {
	if len(c.Argv) > 2 && c.Argv[1] == "-c" {
		script := strings.NewReplacer("command -v dpkg-query", "false", "command -v rpm", "true", "command -v dnf", "true").Replace(c.Argv[2])
		c.Argv = append([]string{c.Argv[0], "-c", h.variables + redHat + script}, c.Argv[3:]...)
	}
	return c
}

func (h onRedHat) Query(ctx context.Context, c conn.Command) (conn.Result, error) {
	return h.machine.Query(ctx, h.with(c))
}

func (h onRedHat) Run(ctx context.Context, c conn.Command) (conn.Result, error) {
	return h.machine.Run(ctx, h.with(c))
}

// TestDnf installs the newest package of the wanted version, without a restart by its scripts, and
// puts the old program back if the package has another etcd than its version says.
func TestDnf(t *testing.T) {
	dir := t.TempDir()
	tree(t, dir, "/bin/etcd 3.5.21")
	write(t, dir+"/new", string(stub(t, "3.6.16")))
	host := onRedHat{newMachine(t, dir+"/bin/etcd"), "log=" + dir + "/log new=" + dir + "/new target=" + dir + "/bin/etcd\n"}
	if _, _, err := run(t, program.Program(), host, nil, install("3.6.17", "")); err == nil || !strings.Contains(err.Error(), "belongs to the package etcd, which is not available in version 3.6.17, but only in 3.5.21, 3.4.26, 3.6.16. set source") {
		t.Errorf("a version that is not available: %v", err)
	}
	if _, summary, err := run(t, program.Program(), host, nil, install("3.6.16", "")); err != nil || summary != "3.5.21 -> 3.6.16 from the package etcd 3.6.16-2.el9" {
		t.Errorf("got %s, %v", summary, err)
	}
	log, err := os.ReadFile(dir + "/log")
	if want := "-q -y install etcd-3.6.16-2.el9 SYSTEMD_OFFLINE=1\n"; err != nil || string(log) != want {
		t.Errorf("dnf was called with %q, want %q", log, want)
	}
	if got, want := list(t, dir+"/bin"), "/etcd 3.6.16\n/etcd-3.5.21.old-20261122T095500Z-7f3a 3.5.21"; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if _, _, err := run(t, program.Undo(), host, nil, nil); err != nil {
		t.Error(err)
	}
	write(t, dir+"/new", string(stub(t, "3.6.15")))
	if _, _, err := run(t, program.Program(), host, nil, install("3.6.16", "")); err == nil || !strings.Contains(err.Error(), "has etcd 3.6.15, not 3.6.16; the old program was put back") {
		t.Errorf("a package with another etcd: %v", err)
	}
	if got, want := list(t, dir+"/bin"), "/etcd 3.5.21"; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

package labtest

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
)

// TestLabLinkedData replaces, configures and restores with data directories that are symbolic links
// to another disk, which is all that the unit may write. One host has a link to its log too, and
// one has lost all but the link. Old and new data are on that disk.
func TestLabLinkedData(t *testing.T) {
	l, inventory := relocatedLab(t, `mkdir /data && mount -t tmpfs -o mode=755 none /data
mv /var/lib/etcd /data/etcd && ln -s /data/etcd /var/lib/etcd && chown -R etcd: /data/etcd`,
		"User=etcd\nProtectSystem=strict\nReadWritePaths=/data\nWorkingDirectory=/")
	l.wreck(2)
	l.shell(2, `systemctl stop etcd && install -d -o etcd -g etcd /data/logs && mv /data/etcd/member/wal /data/logs/wal && ln -s /data/logs/wal /data/etcd/member/wal && chown root /data/logs`)
	l.refuses(1, "cannot create a new WAL in /data/logs", "replace-member", "-i", inventory, "--var", "failed="+hostName(2))
	l.shell(2, "chown etcd /data/logs")
	l.replaceConfigureRestore(inventory, func() { l.shell(3, "systemctl stop etcd && rm -r /data/etcd") })
	l.shell(2, "ls /data/etcd/member.replaced-*/snap/db /data/logs/wal.replaced-*/*.wal /data/logs/wal.before-*/*.wal /data/logs/wal/*.wal")
	for host := 1; host <= 3; host++ {
		// Only the old settings are kept beside the link.
		l.prints(host, "readlink /var/lib/etcd; stat -c %U /data/etcd /data/etcd/member/snap/db; ls -d /var/lib/etcd.*/ | grep -vF .originals-; true", "/data/etcd\netcd\netcd\n")
	}
}

// TestLabDynamicUser does the same where systemd makes the user and the link.
func TestLabDynamicUser(t *testing.T) {
	l, inventory := relocatedLab(t, "true", "DynamicUser=yes\nUser=etcd-dynamic\nStateDirectory=etcd\nStateDirectoryMode=0700")
	l.wreck(2)
	l.replaceConfigureRestore(inventory, func() {})
	l.shell(2, "ls /var/lib/private/etcd/member.replaced-*/snap/db /var/lib/private/etcd/member.before-*/snap/db")
	l.etcdplay(0, "run", "scale", "--yes", "-i", l.initialize("core"), "--var", "new="+hostName(4))
	l.whole(1, 2, 3, 4)
	for host := 1; host <= 4; host++ {
		l.prints(host, "readlink /var/lib/etcd", "private/etcd\n")
	}
}

// relocatedLab returns a lab whose three members have been restarted after the script, with these
// lines in their service, and its inventory. A fourth host has the lines too.
func relocatedLab(t *testing.T, script, service string) (l *lab, inventory string) {
	t.Helper()
	l = newLab(t, "3.6", 4)
	l.installation = &programtest.Layouts[slices.IndexFunc(programtest.Layouts, func(l programtest.Layout) bool { return l.Name == "flags-in-unit" })]
	l.install("root")
	l.etcdctl(1, "put", "greeting", "hello")
	for host := 1; host <= 3; host++ {
		l.shell(host, "set -e; systemctl stop etcd\n"+script)
		l.addDropin(host, "place", service)
		l.shell(host, "systemctl start etcd")
	}
	l.whole(1, 2, 3)
	return l, l.initialize("core")
}

// replaceConfigureRestore replaces the second member, changes a setting, and restores a snapshot after
// the damage.
func (l *lab) replaceConfigureRestore(inventory string, damage func()) {
	l.t.Helper()
	l.etcdplay(0, "run", "replace-member", "--yes", "-i", inventory, "--var", "failed="+hostName(2))
	l.whole(1, 2, 3)
	l.etcdplay(0, "run", "configure", "--yes", "-i", inventory, "--var", "set=snapshot-count=20000")
	snapshot := filepath.Join(l.files, "backup.db")
	l.etcdctl(1, "snapshot", "save", snapshot)
	l.etcdctl(1, "put", "greeting", "late")
	damage()
	l.etcdplay(0, "run", "restore-v3", "--yes", "-i", inventory, "--var", "snapshot="+snapshot,
		"--var", "even_if_healthy=true", "--confirm", "replace the living cluster")
	l.whole(1, 2, 3)
}

// refuses fails unless the plan of a playbook ends with this exit code and text.
func (l *lab) refuses(code int, want string, args ...string) {
	l.t.Helper()
	if out := l.etcdplay(code, append([]string{"plan"}, args...)...); !strings.Contains(strings.Join(strings.Fields(out), " "), want) {
		l.t.Errorf("the plan of %s does not say %q:\n%s", args[0], want, out)
	}
}

func (l *lab) prints(host int, command, want string) {
	l.t.Helper()
	if got := l.shell(host, command); got != want {
		l.t.Errorf("%s: %s: got %q, want %q", hostName(host), command, got, want)
	}
}

package labtest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/diff"

	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
)

// marked is a cluster whose configuration file etcd can read only by an ACL, and whose files have further attributes.
// The hosts have no tools for those, so the test sets and lists them from outside.
type marked struct {
	*lab
	inventoryFile string
	before        string
}

const markScript = `uid=$(sed -n 's/^etcd:x:\([0-9]*\):.*/\1/p' etc/passwd)
chown 0:0 etc/etcd/etcd.config.yml
chmod 600 etc/etcd/etcd.config.yml
setfacl -m "u:$uid:r" etc/etcd/etcd.config.yml
setfacl -m u:1234:rx usr/local/bin/etcd
setfacl -m u:1234:rx,d:u:1234:rx var/lib/etcd
setfacl -dm u:4321:rwx etc/etcd var/lib
setfattr -n user.origin -v site etc/etcd/etcd.config.yml usr/local/bin/etcd var/lib/etcd`

// listScript lists owner, mode and all attributes, and the data files that have the default ACL of /var/lib.
const listScript = `set -- $(find etc/etcd etc/systemd/system/etcd.service* -type f ! -name 10-obstacle.conf | sort) usr/local/bin/etcd var/lib/etcd
stat -c '%n %u:%g %a' "$@"
getfattr -d -m - "$@"
getfacl -Rn var/lib/etcd 2>/dev/null | grep 4321 || :`

func (m *marked) onDisks(script string) (all string) {
	m.t.Helper()
	for host := 1; host <= 3; host++ {
		cmd := exec.Command("sh", "-ec", script)
		cmd.Dir = filepath.Join(m.dir, fmt.Sprint(host), "root")
		out, err := cmd.CombinedOutput()
		if err != nil {
			m.t.Fatalf("%s: %v\n%s", hostName(host), err, out)
		}
		all += hostName(host) + "\n" + string(out)
	}
	return all
}

func (l *lab) installMarked() *marked {
	l.installation = &programtest.Layouts[slices.IndexFunc(programtest.Layouts, func(l programtest.Layout) bool { return l.Name == "config-file" })]
	l.install("etcd")
	l.etcdctl(1, "put", "greeting", "hello")
	l.publish()
	m := &marked{lab: l}
	m.onDisks("cp --remove-destination " + programtest.Etcd(l.t, l.version) + " usr/local/bin/etcd")
	m.onDisks(markScript)
	for host := 1; host <= 3; host++ {
		l.addDropin(host, "user", "User=etcd")
		l.shell(host, "systemctl stop etcd && chown -R etcd:etcd /var/lib/etcd && systemctl start etcd")
	}
	l.whole(1, 2, 3)
	m.inventoryFile = l.initialize("core")
	m.editInventory(`(?m)^ *id +=.*$`, "") // restores change it
	m.before = m.onDisks(listScript)
	return m
}

func (m *marked) editInventory(pattern, replacement string) {
	m.t.Helper()
	text, err := os.ReadFile(m.inventoryFile)
	if err == nil {
		err = os.WriteFile(m.inventoryFile, regexp.MustCompile(pattern).ReplaceAll(text, []byte(replacement)), 0o600)
	}
	if err != nil {
		m.t.Fatal(err)
	}
}

// job runs a playbook, which has to exit with this code.
func (m *marked) job(code int, playbook string, vars ...string) string {
	m.t.Helper()
	args := []string{"run", playbook, "--yes", "-i", m.inventoryFile, "--confirm", "replace the living cluster"}
	for _, v := range vars {
		args = append(args, "--var", v)
	}
	return m.etcdplay(code, args...)
}

// expectSame checks that the cluster serves, and that no attribute has changed.
func (m *marked) expectSame(after string) {
	m.t.Helper()
	if now := m.onDisks(listScript); now != m.before {
		m.t.Fatalf("%s", diff.Diff("before", []byte(m.before), "after "+after, []byte(now)))
	}
	m.whole(1, 2, 3)
}

// obstruct keeps etcd from starting on these hosts while a condition of the shell holds.
func (m *marked) obstruct(condition string, hosts ...int) (end func()) {
	for _, host := range hosts {
		m.shell(host, "touch /etc/obstacle")
		m.addDropin(host, "obstacle", `ExecStartPre=/bin/sh -c "! { test -e /etc/obstacle && `+condition+`; }"`)
	}
	return func() {
		for _, host := range hosts {
			m.shell(host, "rm /etc/obstacle")
		}
	}
}

// TestLabPreserves has each job fail and roll back, and then succeed.
func TestLabPreserves(t *testing.T) {
	m := newLab(t, "3.6", 3).installMarked()

	end := m.obstruct("grep -q 20000 /etc/etcd/etcd.config.yml", 1, 2, 3)
	m.job(1, "configure", "set=snapshot-count=20000")
	m.expectSame("a failed configure")
	end()
	m.etcdplay(0, "resume", "--yes")
	m.expectSame("configure")

	end = m.obstruct("! test -e /var/lib/etcd/member", 2)
	m.job(1, "replace-member", "failed="+hostName(2), "even_if_healthy=true")
	const listFile = "getfattr -d -m - etc/etcd/etcd.config.yml | grep -c '^system.posix_acl_access\\|^user.origin'"
	if got := m.onDisks(listFile); strings.Count(got, "\n2\n") != 3 { // the host has no data directory now
		t.Errorf("after a failed replace-member, got these numbers of attributes, want 2 on each host:\n%s", got)
	}
	end()
	m.etcdplay(0, "resume", "--yes")
	m.expectSame("replace-member")

	end = m.obstruct("test -e /var/lib/etcd/RESTORED.json", 1, 2, 3)
	m.job(1, "restore-v3", "even_if_healthy=true")
	m.expectSame("a failed restore-v3")
	end()
	m.job(0, "restore-v3", "even_if_healthy=true")
	m.expectSame("restore-v3")

	end = m.obstruct("/usr/local/bin/etcd --version | grep -q 'Version: 3.7'", 1, 2, 3)
	m.upgrade(1, "3.7", m.inventoryFile)
	m.expectSame("a failed upgrade")
	end()
	m.etcdplay(0, "resume", "--yes")
	m.expectSame("upgrade")
}

const (
	useSudoRS = "ln -s /usr/lib/cargo/bin/sudo /usr/local/bin/sudo && sudo --version 2>&1 | grep -q sudo-rs"
	// As in Ubuntu 26.04, GNU's cp, mv and rm stay.
	useUutils = "cp -s /usr/lib/cargo/bin/coreutils/* /usr/local/bin/ && rm /usr/local/bin/cp /usr/local/bin/mv /usr/local/bin/rm && " +
		"/usr/local/bin/sync --version | grep -qv GNU"
	harden = `set -e
ln -sf bash /bin/sh
rm /usr/bin/perl /usr/bin/tar
echo 'Defaults use_pty, umask=0077' >/etc/sudoers.d/hardened
printf '%s\n' 'MaxSessions 4' 'RekeyLimit 1M' 'Ciphers aes256-gcm@openssh.com' 'KexAlgorithms ecdh-sha2-nistp384' >/etc/ssh/sshd_config.d/hardened.conf
systemctl reload ssh
for dir in /tmp /var/tmp /home /dev/shm; do mount --bind $dir $dir; mount -o remount,bind,noexec $dir; done`
)

// TestLabMixedHosts runs six jobs on Debian 13, with a password for sudo: on a host with sudo-rs and uutils, a
// hardened one, and one with sudo-rs.
func TestLabMixedHosts(t *testing.T) {
	m := bootLabFrom(t, "trixie", "3.6", 3, false).installMarked()
	m.shell(1, useSudoRS+" && "+useUutils)
	m.shell(2, harden)
	m.shell(3, useSudoRS)
	m.env = append(m.env, "OPS_PASSWORD=lab-ops-password")
	m.editInventory(`user += "core"`, "user = \"ops\"\n  become_password_env = \"OPS_PASSWORD\"")

	for host := 1; host <= 2; host++ {
		m.job(0, "replace-member", "failed="+hostName(host), "even_if_healthy=true")
		m.expectSame("replace-member")
	}
	restore := regexp.MustCompile(`\d{8}T\d{6}Z-[0-9a-f]{4}`).FindString(m.job(0, "restore-v3", "even_if_healthy=true"))
	m.expectSame("restore-v3")
	m.job(0, "undo-restore", "run="+restore)
	m.expectSame("undo-restore")
	m.upgrade(0, "3.7", m.inventoryFile)
	m.expectSame("upgrade")
	m.job(0, "move-data", "to=/srv/etcd")
	m.whole(1, 2, 3)
	if got, want := m.onDisks("getfacl -cn srv/etcd"), m.onDisks("getfacl -cn var/lib/etcd"); got != want {
		t.Errorf("the new data directories have\n%s\nwant\n%s", got, want)
	}
}

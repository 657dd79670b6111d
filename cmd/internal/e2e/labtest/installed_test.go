package labtest

import (
	"encoding/base64"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
)

// TestLabInstalled holds that clusters work that etcdplay did not make, where systemd,
// users and permissions matter: with the inventory that init writes, a snapshot is
// restored, a damaged member is replaced, one more joins, and all are configured and
// restarted. Before that, all settings outside the membership stay as they are, and the
// data keeps its owner. Debian's package has tests of its own.
func TestLabInstalled(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		layout, version, user string
		owner                 string // of the data directory
		named                 func(host int) string
	}{
		{"flags-in-unit", "3.6", "core", "root", nil},
		{"kubespray", "3.7", "root", "root", nil},
		{"rhel", "3.5", "core", "etcd", func(host int) string { return fmt.Sprintf("db%d.example.org", host) }},
		{"config-file", "3.6", "root", "root", func(host int) string { return fmt.Sprintf("fd00:240::%d", host) }},
	} {
		t.Run("with="+c.layout, func(t *testing.T) {
			l := newLab(t, c.version, 4)
			i := slices.IndexFunc(programtest.Layouts, func(l programtest.Layout) bool { return l.Name == c.layout })
			l.installation, l.named = &programtest.Layouts[i], c.named
			l.install(c.owner)
			inventory := l.initialize(c.user)
			l.etcdctl(1, "put", "greeting", "hello")
			before, data := l.settings(1), l.dataOwner(1)
			same := func(after string, host int) {
				t.Helper()
				if got := l.settings(host); got != before {
					t.Errorf("after %s, %s is configured by\n%s\nwant\n%s", after, hostName(host), got, before)
				}
				if got := l.dataOwner(host); got != data {
					t.Errorf("after %s, the data directory of %s belongs to %s, want %s", after, hostName(host), got, data)
				}
			}

			snapshot := filepath.Join(l.files, "backup.db")
			l.etcdctl(1, "snapshot", "save", snapshot)
			l.etcdctl(1, "put", "greeting", "late")
			l.etcdplay(0, "run", "restore-v3", "--yes", "-i", inventory, "--var", "snapshot="+snapshot,
				"--var", "even_if_healthy=true", "--confirm", "replace the living cluster")
			l.whole(1, 2, 3)
			same("the restore", 1)
			inventory = l.initialize(c.user) // the cluster has another ID now

			l.wreck(2)
			l.etcdplay(0, "run", "replace-member", "--yes", "-i", inventory, "--var", "failed="+hostName(2))
			l.whole(1, 2, 3)
			same("the replacement", 2)

			l.etcdplay(0, "run", "scale", "--yes", "-i", inventory, "--var", "new="+hostName(4))
			l.whole(1, 2, 3, 4)
			if c.layout == "rhel" { // etcd listens on no names, and no other address of the new host is known
				before = strings.NewReplacer("@LISTEN@:2379,http://127.0.0.1", "0.0.0.0", "@LISTEN@", "0.0.0.0").Replace(before)
			}
			same("the growth", 4)

			if c.layout == "rhel" {
				l.takeBack(inventory, "/etc/etcd/etcd.conf")
			}
			l.etcdplay(0, "run", "configure", "--yes", "-i", inventory, "--var", "set=quota-backend-bytes=3GiB")
			for host := 1; host <= 4; host++ {
				if got := l.settings(host); strings.Count(got, "3221225472") != 1 {
					t.Errorf("%s is configured by\n%s\nwant a quota of 3221225472", hostName(host), got)
				}
			}
			l.etcdplay(0, "run", "rolling-restart", "--yes", "-i", inventory)
			l.whole(1, 2, 3, 4)
		})
	}
}

// takeBack configures a value with which etcd does not start, in a file that belongs to another
// user and that nobody may write. All files are the same afterwards, and all members serve.
func (l *lab) takeBack(inventory, file string) {
	l.t.Helper()
	files := func(prepare string) (all string) {
		for host := 1; host <= 4; host++ {
			all += l.shell(host, prepare+"stat -c '%U:%G %a' "+file+"; sha256sum "+file+"; ls -A "+filepath.Dir(file))
		}
		return all
	}
	before := files("chown etcd:etcd " + file + "; chmod 440 " + file + "; ")
	l.etcdplay(1, "run", "configure", "--yes", "-i", inventory, "--var", "set=log-outputs=/none/etcd.log")
	if after := files(""); after != before {
		l.t.Errorf("after a value was taken back, got\n%s\nwant\n%s", after, before)
	}
	l.whole(1, 2, 3, 4)
}

// install puts the lab's layout on all hosts, and starts a cluster on the first three.
func (l *lab) install(owner string) {
	l.t.Helper()
	defer rig.SetUp(l.t)()
	if l.installation.TLS {
		l.certificates()
	}
	if l.named != nil {
		l.nameHosts()
	}
	var initial []string
	for host := 1; host <= 3; host++ {
		initial = append(initial, hostName(host)+"="+l.url(host, "2380"))
	}
	for host := 1; host <= l.hosts; host++ {
		h := programtest.Host{
			Name: hostName(host), Host: address(host), Listen: address(host), Loopback: "," + l.scheme() + "://127.0.0.1:2379",
			User: owner, Initial: strings.Join(initial, ","), Spare: host > 3,
		}
		if l.named != nil {
			h.Host = l.named(host)
		}
		if strings.Contains(h.Host, ":") {
			h.Host = "[" + h.Host + "]"
			h.Listen = h.Host
		}
		l.installHost(host, h)
	}
	for host := 1; host <= 3; host++ {
		l.shell(host, "systemctl enable --quiet "+l.installation.Unit+" && systemctl start --no-block "+l.installation.Unit)
	}
	for host := 1; host <= 3; host++ {
		l.eventually(hostName(host)+" serves", func() bool {
			_, err := l.try(host, "endpoint", "health")
			return err == nil
		})
	}
}

func (l *lab) installHost(host int, h programtest.Host) {
	l.t.Helper()
	files, err := l.installation.Files("../../../..", h)
	if err != nil {
		l.t.Fatal(err)
	}
	// Debian's package is on all hosts, and its unit masked for the other tests.
	script := "set -e\nrm -f /etc/systemd/system/etcd.service /etc/systemd/system/etcd2.service /usr/lib/systemd/system/etcd.service /etc/default/etcd\n"
	for name, text := range files {
		script += fmt.Sprintf("mkdir -p %s\necho %s | base64 -d >%s\n", path.Dir(name), base64.StdEncoding.EncodeToString([]byte(text)), name)
	}
	if l.installation.Name != "debian" { // the package's own program is there
		script += "ln -sf /opt/etcd/etcd " + l.installation.Program + "\n"
	}
	script += "rm -rf /var/lib/etcd\ninstall -d -m 0700 -o " + h.User + " -g " + h.User + " /var/lib/etcd\n"
	if l.installation.TLS {
		for name, from := range map[string]string{"ca.pem": "ca.pem", "peer.pem": "member.pem", "peer-key.pem": "member-key.pem"} {
			to := strings.ReplaceAll(programtest.KubesprayCerts[name], "%H", h.Name)
			script += fmt.Sprintf("install -D -m 0400 -o %s %s/%s %s\n", h.User, labCerts, from, to)
		}
	}
	l.shell(host, script+"systemctl daemon-reload")
}

// nameHosts lets all hosts and the operator's machine find each other by the names of the
// lab, which may be IPv6 addresses.
func (l *lab) nameHosts() {
	l.t.Helper()
	var text strings.Builder
	for host := 1; host <= l.hosts; host++ {
		if name := l.named(host); strings.Contains(name, ":") {
			l.shell(host, "ip -6 addr add "+name+"/64 dev host0 nodad")
		} else {
			fmt.Fprintln(&text, address(host), name)
		}
	}
	if text.Len() == 0 {
		l.lab("exec", l.dir, "ip", "-6", "addr", "add", "fd00:240::fe/64", "dev", "br0", "nodad")
		return
	}
	l.names = filepath.Join(l.files, "hosts")
	if err := os.WriteFile(l.names, []byte("127.0.0.1 localhost\n"+text.String()), 0o644); err != nil {
		l.t.Fatal(err)
	}
	for host := 1; host <= l.hosts; host++ {
		l.shell(host, "cat >>/etc/hosts <<'END'\n"+text.String()+"END")
	}
}

// initialize writes the inventory of the running cluster by init, as an operator does whose
// key and known hosts are where ssh has them. Only the spare host is added.
func (l *lab) initialize(user string) string {
	l.t.Helper()
	ssh := filepath.Join(l.files, ".ssh")
	known, err := os.ReadFile(filepath.Join(l.dir, "known_hosts"))
	if err != nil {
		l.t.Fatal(err)
	}
	if l.named != nil {
		for host := 1; host <= l.hosts; host++ {
			known = []byte(strings.ReplaceAll(string(known), address(host)+" ", address(host)+","+l.named(host)+" "))
		}
	}
	id, err := os.ReadFile(filepath.Join(l.dir, "id"))
	if err != nil {
		l.t.Fatal(err)
	}
	if err := os.MkdirAll(ssh, 0o700); err != nil {
		l.t.Fatal(err)
	}
	for name, content := range map[string][]byte{"id_ed25519": id, "known_hosts": known} {
		if err := os.WriteFile(filepath.Join(ssh, name), content, 0o600); err != nil {
			l.t.Fatal(err)
		}
	}
	args := []string{"--endpoints", l.client(1), "--user", user}
	if l.pki != "" {
		args = append(args, "--cacert", l.pki+"/ca.pem", "--cert", l.pki+"/client.pem", "--key", l.pki+"/client-key.pem")
	}
	if l.locked {
		args = append(args, "--etcd-user", "root", "--etcd-password-env", "LAB_ETCD_PASSWORD")
	}
	text := l.runInit(args...)
	name := address(4)
	if l.named != nil {
		name = l.named(4)
	}
	if l.hosts > 3 {
		text += fmt.Sprintf("\nhost %q {\n  address = %q\n}\n", hostName(4), name)
	}
	file := filepath.Join(l.files, "inventory.hcl")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		l.t.Fatal(err)
	}
	l.t.Logf("the inventory:\n%s", text)
	l.expectNoDifference(file)
	return file
}

// settings is the text of all files that can configure the member of a host, without what
// belongs to the host or to its membership.
func (l *lab) settings(host int) string {
	l.t.Helper()
	text := l.shell(host, `find /etc/systemd/system /etc/etcd /etc/etcd.env /etc/default/etcd /usr/lib/systemd/system/`+l.installation.Unit+`* -type f 2>/dev/null | sort | xargs tail -n +1`)
	h := programtest.Host{Name: hostName(host), Host: address(host), Listen: address(host)}
	if l.named != nil {
		h.Host = l.named(host)
	}
	return programtest.Settings(text, h)
}

func (l *lab) dataOwner(host int) string {
	l.t.Helper()
	return strings.TrimSpace(l.shell(host, "stat -c '%U:%G %a' "+l.installation.DataDir+"; stat -c '%U:%G' "+l.installation.DataDir+"/member/snap/db"))
}

package labtest

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestLabBareFirewall fails bootstrap behind two kinds of firewall. One host has a separate WAL and prohibits
// forwarding, and the data directory of the other is a mount point.
func TestLabBareFirewall(t *testing.T) {
	s := newBareSite(t, 2, 2)
	needPrograms(t, "nft")
	s.shell(1, "mkdir /var/lib/etcd /srv/disk && mount --bind /srv/disk /var/lib/etcd")
	s.shell(2, "mkdir -m 777 /srv/fast && echo DisableForwarding yes >/etc/ssh/sshd_config.d/00-closed.conf && systemctl restart ssh")
	s.shell(2, "echo ETCD_WAL_DIR=/srv/fast/wal >/etc/default/etcd")
	firewall := func(verdict string) {
		for host := 1; host <= 2; host++ {
			s.runOutside("ip", "netns", "exec", fmt.Sprintf("etcdplay-%s-%d", filepath.Base(s.dir), host), "nft",
				"add table inet fw; flush table inet fw; add chain inet fw in { type filter hook input priority 0; }; "+
					"add rule inet fw in iifname host0 tcp dport 2380 "+verdict)
		}
	}
	blocked := []string{address(1) + ":2380 cannot be reached from n2", address(2) + ":2380 cannot be reached from n1"}

	firewall("reject with icmpx admin-prohibited")
	s.expectTexts(s.etcdplay(0, "plan", "bootstrap"), blocked...)

	firewall("reject with tcp reset")
	s.expectTexts(s.etcdplay(1, "run", "bootstrap", "--var", "form_timeout=40s", "--yes"), blocked...)
	s.shell(1, "ls -d /var/lib/etcd/member.half-made-*")
	s.shell(2, "ls -d /var/lib/etcd.half-made-* /srv/fast/wal.half-made-*")

	firewall("accept")
	s.etcdplay(0, "plan", "bootstrap")
	s.expectTexts(s.etcdplay(0, "resume", "--yes"), "Write into cluster", " id = ", " token = ")
	s.await("put greeting hello", "OK", 1)
	s.expectMembers(1, 2)
	report, _ := s.attempt(nil, "check", "--verbose") // it warns that there is no backup
	s.expectTexts(report, "2 of 2", "has no key usage")
	if strings.Contains(report, "Anybody who can connect to") {
		t.Errorf("the new cluster is open:\n%s", report)
	}
}

// TestLabBareManual follows the manual, with one host whose /usr/local/bin is read-only.
func TestLabBareManual(t *testing.T) {
	s := newBareSite(t, 1, 1)
	page := readText(t, "../../../../docs/how-to/install.md")
	find := func(pattern string) string {
		text := strings.Join(regexp.MustCompile(pattern).FindAllString(page, -1), "\n")
		return strings.ReplaceAll(text, "~/", s.files+"/")
	}
	s.inFiles(find(`(?m)^    (mkdir|cd|openssl|printf) .*`))
	inventory := strings.NewReplacer(
		`"admin"`, fmt.Sprintf("\"core\"\nidentity_files = [\"%[1]s/id\"]\nknown_hosts = \"%[1]s/known_hosts\"", s.dir),
		`"3.6.16"`, fmt.Sprintf("%q\nsource = \"releases/{version}/etcd\"", s.releases["3.6"]),
		`, "node2", "node3"`, "", `host "node2"`, "#", `host "node3"`, "#",
	).Replace(find(`(?s)    inventory \{.*?backup "here".*?\n`))
	if err := os.WriteFile(s.file, []byte(inventory), 0o600); err != nil {
		t.Fatal(err)
	}

	s.shell(1, "mount --bind -o ro /usr/local/bin /usr/local/bin")
	s.expectTexts(s.etcdplay(3, "run", "bootstrap", "--yes"), "is read-only", `binary = "/opt/bin/etcd"`)
	s.inFiles(`sed -i '/ install {/a binary = "/opt/bin/etcd"' inventory.hcl`)
	s.etcdplay(0, "run", "bootstrap", "--yes")
	s.shell(1, "pgrep -f ^/opt/bin/etcd")

	for _, name := range []string{"ca.pem", "app.pem", "app-key.pem"} {
		s.shell(1, "echo '"+readText(t, filepath.Join(s.files, "etcd-ca", name))+"' >/srv/"+name)
	}
	put := "cd /srv && /opt/etcd/" + find(`etcdctl --endpoints .*`)
	s.shell(1, put)
	if out, err := s.tryShell(1, strings.Replace(put, "--cert app.pem --key app-key.pem", "", 1)); err == nil {
		t.Errorf("a client without a certificate can write: %s", out)
	}
	s.etcdplay(0, "run", "backup", "--yes")
	report, _ := s.attempt(nil, "check", "--json") // a single member may get warnings
	if !strings.Contains(report, "1 of 1") || strings.Contains(report, "open-to-network") || strings.Contains(report, "ca-key-usage") {
		t.Errorf("want a member that serves, without notes about access:\n%s", report)
	}

	// The inventory does not say that the member requires certificates. The timer's first backup shows that it has one.
	s.inFiles(`sed -i 's,directory = ".*etcd-backups",\n directory = "/srv/backups"\n host = "node1"\n,' inventory.hcl`)
	s.etcdplay(0, "schedule", "backup", "--on", "node1", "--yes")
}

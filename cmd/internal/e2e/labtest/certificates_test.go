package labtest

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
)

// TestLabCertificates changes the authority, and then renews by a command. One file serves clients and peers,
// and only etcd's user can read its key. systemd copies the files for the second member, and the third host has
// no openssl.
func TestLabCertificates(t *testing.T) {
	f := &life{lab: newLab(t, "3.5", 3), user: "ops"}
	f.certificates()
	f.bootstrapTLS(3)
	f.inhabit()
	f.shell(2, `sed -i "s#`+labCerts+`/member#%d/member#g; s#/usr/lib/coreos/etcd-wrapper#/opt/etcd/etcd#" `+programtest.DropIn)
	f.addDropin(2, "credentials", "User=etcd\nLoadCredential=member.pem:"+labCerts+"/member.pem\nLoadCredential=member-key.pem:"+labCerts+"/member-key.pem")
	f.shell(2, "systemctl enable etcd-member && systemctl restart etcd-member")
	f.shell(3, `! command -v openssl || rm "$(command -v openssl)"`)
	f.whole(1, 2, 3)
	text, err := os.ReadFile(f.inventory())
	if err != nil {
		t.Fatal(err)
	}
	inventory := f.file("read.hcl", regexp.MustCompile(`server_tls \{[^}]*\}`).ReplaceAllString(string(text), ""))
	ca, key := f.createCertificate("new", "lab CA", "-days", "900")
	f.etcdplay(0, "run", "rotate-ca", "--yes", "-i", inventory, "--confirm", "clients are ready", "--var", "stop_after=3", "--var", "ca_file="+ca, "--var", "ca_key_file="+key)
	f.whole(1, 2, 3)

	sign, err := filepath.Abs("../../../../playbooks/site-example/sign/openssl.sh")
	if err != nil {
		t.Fatal(err)
	}
	const start = "systemctl show -p InvocationID etcd-member"
	before := []string{f.shell(1, start), f.shell(2, start), f.shell(3, start)}
	f.etcdplay(0, "run", "renew-certificates", "--yes", "-i", inventory, "--var", "sign_command="+strings.Join([]string{sign, ca, key}, " "))
	for host := 1; host <= 3; host++ {
		if restarted := f.shell(host, start) != before[host-1]; restarted != (host == 2) {
			t.Errorf("%s was restarted: %t", hostName(host), restarted)
		}
		if got := f.shell(host, "stat -c '%U %a' "+labCerts+"/member-key.pem*"); strings.Count(got, "etcd 400") != 3 {
			t.Errorf("%s: the key and the two old ones have the rights\n%s", hostName(host), got)
		}
	}
	f.reboot(2)
	f.eventually(hostName(2)+" serves", func() bool { _, err := f.try(2, "endpoint", "health"); return err == nil })
	f.whole(1, 2, 3)
	f.keptSecret()
}

package ssh_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/conn/ssh"
)

var domainUsers = []string{"first.last@corp.test", `CORP\admin`, "corp+admin"}

// addRootAliases gives root further names, for this server alone. The server gets a copy of all of /etc, because the
// kernel detaches a mount on /etc/passwd as soon as the useradd of another test replaces that file.
func addRootAliases(t *testing.T, s *server, names []string) {
	t.Helper()
	etc := filepath.Join(s.dir, "etc")
	// Unlike cp, this pipe does not fail if another test removes a file meanwhile.
	out, err := exec.Command("sh", "-c", `mkdir "$0" && tar -C /etc -c . | tar -C "$0" -x`, etc).CombinedOutput()
	if err != nil {
		t.Fatalf("copying /etc: %v: %s", err, out)
	}
	passwd := filepath.Join(etc, "passwd")
	users := readFile(t, passwd)
	for _, name := range names {
		users += name + ":*:0:0::/:/bin/sh\n"
	}
	writeFile(t, passwd, users)
	mountOver(t, s, etc, "/etc")
}

func TestDomainUsers(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		skipNotRoot(t)
	}
	s := startServer(t)
	addRootAliases(t, s, domainUsers)
	for i, name := range domainUsers {
		c := s.config()
		c.User = name
		c.ProxyJump = domainUsers[(i+1)%3] + "@" + s.addr + "," + domainUsers[(i+2)%3] + "@" + s.addr
		for _, c.Transport = range []string{"openssh", "native"} {
			if err := open(t, c).Connect(t.Context()); err != nil {
				t.Errorf("%s, %s: %v", name, c.Transport, err)
			}
		}
		c.ProxyJump = ""
		c.SSHConfig = filepath.Join(t.TempDir(), "config")
		writeFile(t, c.SSHConfig, fmt.Sprintf("ProxyCommand ssh -F none -oBatchMode=yes -i %s -oUserKnownHostsFile=%s -l %%r -p %%p -W %%h:%%p %%h\n", s.identity, s.knownHosts))
		if err := open(t, c).Connect(t.Context()); err != nil {
			t.Errorf("%s in a ProxyCommand: %v", name, err)
		}
	}
}

func TestDomainUsersInSudoers(t *testing.T) {
	for _, name := range domainUsers {
		lines, err := ssh.Sudoers(name, true)
		if err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command(findProgram(t, "cvtsudoers"), "-f", "json")
		cmd.Stdin = strings.NewReader(lines)
		if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), `"username": `+strconv.Quote(name)) {
			t.Errorf("sudo reads %q as %s (%v)", lines, out, err)
		}
	}
}

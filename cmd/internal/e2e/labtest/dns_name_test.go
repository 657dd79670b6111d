package labtest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestLabDNSName bootstraps a member and adds another, on hosts that resolve their own names to loopback, as Debian does.
func TestLabDNSName(t *testing.T) {
	l := newLab(t, "3.5", 2)
	rewrite := func(file string, oldNew ...string) string {
		if err := os.WriteFile(file, []byte(strings.NewReplacer(oldNew...).Replace(readText(t, file))), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	l.names = filepath.Join(l.files, "hosts")
	if err := os.WriteFile(l.names, []byte("127.0.0.1 localhost\n"+address(1)+" n1.test\n"+address(2)+" n2.test\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	rewrite(filepath.Join(l.dir, "known_hosts"), address(1)+" ", address(1)+",n1.test ", address(2)+" ", address(2)+",n2.test ")
	resolveOn := func(host int, first, second string) {
		l.shell(host, `printf '%s\n' '127.0.0.1 localhost' '`+first+` n1.test' '`+second+` n2.test' >/etc/hosts`)
	}
	inventory := rewrite(l.inventory("core", 1, nil), `"`+address(1)+`"`, `"n1.test"`, `"`+address(2)+`"`, `"n2.test"`)
	wantNarrowClientPort := func(host int) {
		got := strings.TrimSpace(l.shell(host, `ss -ltnH 'sport = :2379' | awk '{print $4}' | sort | xargs`))
		if want := address(host) + ":2379 127.0.1.1:2379"; got != want {
			t.Errorf("%s listens for clients on %q, want %s", hostName(host), got, want)
		}
	}

	resolveOn(1, "127.0.1.1", address(2))
	l.etcdplay(0, "run", "bootstrap", "--yes", "-i", inventory)
	wantNarrowClientPort(1)

	// Behind NAT, a member advertises an address that its host lacks.
	scale := []string{"run", "scale", "--yes", "-i", inventory, "--var", "new=" + hostName(2), "--var", "allow_two=true"}
	withNAT := rewrite(l.inventory("root", 1, func(host int) string {
		return map[int]string{2: "member { client_urls = [\"http://10.240.0.99:2379\"] }\n"}[host]
	}), `"`+address(1)+`"`, `"n1.test"`, `"`+address(2)+`"`, `"n2.test"`)
	resolveOn(2, address(1), "127.0.1.1")
	said := strings.Join(strings.Fields(l.etcdplay(3, append(scale, "-i", withNAT)...)), " ")
	if want := "which the host does not have, as behind NAT. The host has " + address(2); !strings.Contains(said, want) {
		t.Errorf("got %s\nwant %s", said, want)
	}

	l.etcdplay(0, scale...)
	wantNarrowClientPort(2)
}

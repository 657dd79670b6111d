package labtest

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/rig"
	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
)

// choices are drawn independently for testdata/generated.sh. A user is that of etcd, and the owner of its data.
var choices = []string{
	"release 3.4 3.5 3.6 3.7",
	"started directly bash forking",
	"form flags variables yaml",
	"user root:root etcd:etcd ops:ops root:etcd",
	"unit_name etcd etcd-m@N kvstore etcd3",
	"data_dir /var/lib/etcd /srv/kv/m@N",
	"tls none none own own own-peers auto auto-peers",
	"address ipv4 ipv6 name",
	"listen address with-loopback all",
	"spelling usual last-comma empty-entry capitals numbers one-dash blanks socket",
}

// TestInstallations draws installations from the seed, and puts one after the other on the same hosts. In each, check
// has to be right, and a member that has lost its data is repaired, unless init has said that it would not be.
func TestInstallations(t *testing.T) {
	const installations = 4
	l := newBareLab(t)
	for i := range installations {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			drawn := ""
			for _, c := range choices {
				words := strings.Fields(c)
				drawn += words[0] + "=" + words[1+sample.Draw(t, words[0], len(words)-1)] + " "
			}
			t.Log(drawn)
			verdict := "failed"
			defer func() { rig.Count(t, verdict) }()
			isHealed := l.reinstall(t, drawn+"\n"+readText(t, "testdata/generated.sh")).loseMember()
			switch {
			case t.Failed():
			case isHealed:
				verdict = "healed"
			default:
				verdict = "refused by init"
				rig.Miss(t, drawn)
			}
		})
	}
}

// TestLabKnownInstallations does the same for each script in testdata/installations. Then it takes a snapshot, and
// restores it if init has no objection.
func TestLabKnownInstallations(t *testing.T) {
	t.Parallel()
	files, _ := filepath.Glob("testdata/installations/*.sh") // the pattern is valid
	for _, file := range files {
		t.Run("with="+strings.TrimSuffix(filepath.Base(file), ".sh"), func(t *testing.T) {
			c := newBareLab(t).reinstall(t, readText(t, file))
			want := c.on[1].refused
			if !strings.Contains(c.refusals, want) || want == "" && c.refusesRepair() {
				t.Errorf("init says %q, want %q", c.refusals, want)
			}
			c.etcdplay(0, "run", "snapshot-v3", "--yes", "-i", c.file, "--var", "to_controller=true", "--var", "backup_dir="+t.TempDir())
			if c.loseMember() && !c.refusesRepair() {
				c.etcdplay(0, "run", "restore-v3", "--yes", "-i", c.file, "--var", "even_if_healthy=true", "--confirm", "replace the living cluster")
				c.awaitGreeting(1, 2, 3)
			}
		})
	}
}

func readText(t *testing.T, file string) string {
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// newBareLab returns three hosts without a unit of etcd. They have names, IPv6, all releases below /opt/etcd, and
// one certificate in /pki.
func newBareLab(t *testing.T, layers ...string) *lab {
	l := bootLab(t, "", 3, true, layers...)
	names, known := "DNS:localhost,IP:127.0.0.1", readText(t, filepath.Join(l.dir, "known_hosts"))
	for _, form := range []string{"fd00:240::%d", "db%d.example.org"} {
		l.named = func(host int) string { return fmt.Sprintf(form, host) }
		l.nameHosts()
	}
	for host := 1; host <= 3; host++ {
		names += fmt.Sprintf(",IP:10.240.0.%d,IP:fd00:240::%[1]d,DNS:db%[1]d.example.org", host)
		known = strings.Replace(known, address(host), fmt.Sprintf("10.240.0.%d,fd00:240::%[1]d,db%[1]d.example.org", host), 1)
	}
	l.lab("exec", l.dir, "sh", "-c", `mkdir "$0" && cp "$1/id" "$0/id_ed25519" && echo "$2" >"$0/known_hosts"`, filepath.Join(l.files, ".ssh"), l.dir, known)
	pki := l.shell(1, `set -e; mkdir /pki; cd /pki; new='openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 365'
$new -subj /CN=ca -keyout ca-key.pem -out ca.pem
$new -subj /CN=member -keyout key.pem -out cert.pem -CA ca.pem -CAkey ca-key.pem -addext basicConstraints=CA:false -addext subjectAltName=`+names+`
tar c -C / pki | base64 -w0`)
	for host := 1; host <= 3; host++ {
		l.shell(host, "echo "+pki+" | base64 -d | tar x -C / && rm -r /{etc,lib}/systemd/system/etcd*.service /etc/systemd/system/multi-user.target.wants/etcd.service /etc/{init.d,default}/etcd /var/lib/etcd && systemctl daemon-reload")
	}
	return l
}

// foreignCluster is a cluster that a script has installed, and that init has seen.
type foreignCluster struct {
	lab
	on       [4]struct{ unit, data, url, refused string } // by host; see testdata/install.sh
	file     string                                       // the inventory
	refusals string                                       // what init has said of repairs
	standing []string                                     // the codes of the warnings that its settings deserve
}

// reinstall runs a script on all hosts, and then check and init.
func (l *lab) reinstall(t *testing.T, script string) *foreignCluster {
	c := l.startForeign(t, script)
	c.expectCheck("3 of 3 members serve", "", "ssh://core@"+address(1))
	c.writeInventory()
	c.expectNoDifference(c.file)
	return c
}

// startForeign runs a script on all hosts, and waits for its cluster. The end of the test removes what it has installed.
func (l *lab) startForeign(t *testing.T, script string) *foreignCluster {
	c := &foreignCluster{lab: *l, file: filepath.Join(t.TempDir(), "inventory.hcl")}
	c.t, c.state = t, t.TempDir()
	for host := 1; host <= 3; host++ {
		said := strings.Split(c.shell(host, fmt.Sprintf("n=%d\n", host)+readText(t, "testdata/install.sh")+script+
			`keep "$data*" "/etc/systemd/system/$unit.service*"; start; printf '%s\n' "$unit" "$data" "$url" "$refused"`), "\n")
		h := &c.on[host]
		h.unit, h.data, h.url, h.refused = said[0], said[1], said[2], said[3]
		t.Cleanup(func() {
			c.shell(host, "for verb in 'kill -s KILL' stop 'disable --no-reload' reset-failed; do systemctl $verb "+h.unit+"; done; rm -rf $(cat /var/installed) /var/installed")
		})
	}
	c.eventually("the cluster takes a write", func() bool { return c.ask(1, "put greeting hello") == "OK\n" })
	c.awaitGreeting(2, 3)
	return c
}

// writeInventory runs init.
func (c *foreignCluster) writeInventory() { c.writeInventoryOf("ssh://core@" + address(1)) }

// writeInventoryOf runs init with these arguments.
func (c *foreignCluster) writeInventoryOf(target ...string) {
	t := c.t
	var said strings.Builder
	cmd := c.command(t.Context(), append([]string{"init"}, target...)...)
	cmd.Stderr = &said
	inventory, err := cmd.Output()
	if err == nil {
		err = os.WriteFile(c.file, inventory, 0o600)
	}
	if c.refusals = said.String(); err != nil {
		t.Fatalf("init: %v\n%s", err, c.refusals)
	} else if c.refusals != "" {
		t.Log("init:", c.refusals)
	}
}

var possibleRepairs = regexp.MustCompile(`These jobs are possible: .*a replacement of \S+ or \S+ or \S+, a restore`)

// refusesRepair reports whether init has objected to more than the other jobs. An upgrade is refused wherever a unit
// starts a binary from the lab's read-only directory.
func (c *foreignCluster) refusesRepair() bool {
	return c.refusals != "" && !possibleRepairs.MatchString(strings.Join(strings.Fields(c.refusals), " "))
}

// ask returns what etcdctl prints on a host; "" if it fails.
func (c *foreignCluster) ask(host int, args string) string {
	if strings.HasPrefix(c.on[host].url, "https:") {
		args += " --insecure-skip-tls-verify --cert /pki/cert.pem --key /pki/key.pem"
	}
	out, _ := c.tryShell(host, "/opt/etcd/3.5/etcdctl --endpoints '"+c.on[host].url+"' "+args)
	return out
}

// awaitGreeting waits until these hosts have voters with the data: a learner does not answer such a read.
func (c *foreignCluster) awaitGreeting(hosts ...int) {
	c.t.Helper()
	for _, host := range hosts {
		c.eventually(hostName(host)+" has the data", func() bool { return c.ask(host, "get greeting --print-value-only") == "hello\n" })
	}
}

// incidental matches the findings that come from the age of a release, or from a busy machine.
var incidental = regexp.MustCompile(`^version-|-slow$|^leader-changes$`)

var lateDestination = regexp.MustCompile(`backup destination \S+ did not answer within`)

// checkWithBackups returns the output of check. A check waits only three seconds for a destination, which a login may
// exceed on a busy machine. Such a check says nothing about the backups, and is repeated twice at most.
func checkWithBackups(check func() string) (out string) {
	for range 3 {
		if out = check(); !lateDestination.MatchString(out) {
			break
		}
	}
	return out
}

// expectCheck fails unless check has this verdict, the warning with this code, the standing warnings, and no other.
func (c *foreignCluster) expectCheck(verdict, code string, args ...string) {
	c.t.Helper()
	out, _ := c.command(c.t.Context(), append([]string{"check", "--json"}, args...)...).CombinedOutput() // the findings decide the exit code
	var codes []string
	for line := range strings.Lines(string(out)) {
		var r struct{ Data struct{ Code, Level string } }
		if json.Unmarshal([]byte(line), &r) == nil && r.Data.Code != "" && r.Data.Level != "note" && !incidental.MatchString(r.Data.Code) {
			codes = append(codes, r.Data.Code)
		}
	}
	want := append(strings.Fields(code), c.standing...)
	if !slices.Equal(codes, want) || !strings.Contains(string(out), verdict) {
		c.t.Errorf("check: got %q, want %q and %q\n%s", codes, want, verdict, out)
	}
}

// loseMember deletes the data of a member. It reports whether repair has healed it for longer than a power cut.
func (c *foreignCluster) loseMember() bool {
	host := 1 + sample.Draw(c.t, "host", 3)
	other, lost := host%3+1, []string{"/member", "/*"}[sample.Draw(c.t, "loss", 2)]
	before := c.ask(other, "member list")
	c.shell(host, fmt.Sprintf("systemctl stop %s && rm -r %s && { systemctl start --no-block %[1]s || true; }", c.on[host].unit, c.on[host].data+lost))
	c.awaitGreeting(other, other%3+1)
	c.expectCheck("2 of 3 members serve", "member-down", "-i", c.file)
	out, err := c.command(c.t.Context(), "repair", "--yes", "-i", c.file).CombinedOutput()
	if foretold := strings.Contains(c.refusals, "A replacement of"); foretold != (err != nil) {
		c.t.Fatalf("repair: %v, but init has said %q\n%s\n%s", err, c.refusals, out, readText(c.t, c.file))
	} else if foretold {
		if c.ask(other, "member list") != before {
			c.t.Error("a repair that cannot work has changed the members")
		}
		return false
	}
	c.lab.lab("kill", c.dir, fmt.Sprint(host))
	c.lab.lab("boot", c.dir, fmt.Sprint(host))
	c.awaitGreeting(1, 2, 3)
	if members := c.ask(host, "member list"); strings.Count(members, ", started, ") != 3 || strings.Count(members, "\n") != 3 {
		c.t.Errorf("got the members\n%s", members)
	}
	return true
}

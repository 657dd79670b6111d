package labtest

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// oneHost is a lab of one host, with an installation of testdata/defaults and the inventory that init has written for it.
type oneHost struct {
	*lab
	file string // the inventory
	data string
}

// installOnOneHost leaves Debian's package on the host. variables precede the script.
func installOnOneHost(t *testing.T, name, variables string) oneHost {
	script := readText(t, "testdata/defaults/"+name+".sh")
	var layers []string
	if strings.Contains(script, "docker") {
		layers = []string{findEngineLayer(t, "docker")}
	}
	l := bootLab(t, "", 1, true, layers...)
	l.lab("exec", l.dir, "sh", "-c", `mkdir "$0" && cp "$1/id" "$0/id_ed25519" && cp "$1/known_hosts" "$0"`, filepath.Join(l.files, ".ssh"), l.dir)
	l.shell(1, "rm -rf /etc/systemd/system/etcd*.service /usr/lib/coreos /etc/resolv.conf; systemctl daemon-reload")
	h := oneHost{lab: l, file: filepath.Join(l.files, "inventory.hcl")}
	h.data = l.shell(1, "n=1 "+variables+"\n"+readText(t, "testdata/install.sh")+"{\n"+script+`} >&2; printf %s "$data"`)
	h.put("first")
	return h
}

func (h oneHost) put(value string) {
	h.eventually("etcd takes a write", func() bool {
		_, err := h.tryShell(1, "ask put /greeting "+value)
		return err == nil
	})
}

func (h oneHost) expectValue(want string) {
	h.t.Helper()
	h.eventually("etcd has the value "+want, func() bool {
		got, _ := h.tryShell(1, "ask get --print-value-only /greeting") // it may not have started yet
		return strings.TrimSpace(got) == want
	})
}

// writeInventory adds only a backup destination to what init prints.
func (h oneHost) writeInventory(args ...string) string {
	text := h.runInit(args...)
	h.t.Log(text)
	if err := os.WriteFile(h.file, []byte(text+"backup \"here\" {\n  directory = \"backups\"\n}\n"), 0o600); err != nil {
		h.t.Fatal(err)
	}
	return text
}

// expect runs a command with the inventory, and looks for texts in what it prints.
func (h oneHost) expect(code int, command string, texts ...string) {
	h.t.Helper()
	args := append(strings.Fields(command), "-i", h.file)
	if args[0] == "run" || args[0] == "repair" {
		args = append(args, "--yes")
	}
	for _, text := range confirmations[args[0]+" "+args[1]] {
		args = append(args, "--confirm", text)
	}
	out, got := h.attempt(nil, args...)
	said := strings.Join(strings.Fields(out), " ")
	if got != code && code != anyCode {
		h.t.Fatalf("%s: got exit code %d, want %d\n%s", command, got, code, out)
	}
	if code == anyCode {
		h.t.Log(out)
	}
	for _, text := range texts {
		if !strings.Contains(said, text) {
			h.t.Errorf("%s does not say %q:\n%s", command, text, out)
		}
	}
}

// anyCode is for a check, which may warn of the test machine's disk or load.
const anyCode = -2

// confirmations are typed for the commands that begin with these words.
var confirmations = map[string][]string{
	"run restore-v3": {"replace the living cluster"},
	"repair -i":      {"lose 0 revisions", "lose 0 revisions or more"},
}

const firstHost = "ssh://core@10.240.0.1"

// doUsualJobs holds that they work, and that etcd afterwards listens and advertises as before.
func (h oneHost) doUsualJobs() {
	const showURLs = `ask member list | cut -d, -f3-; ss -Hltn | awk '$4 ~ /:23(79|80)$/ { print $4 }' | sort`
	before := h.shell(1, showURLs)
	if inventory := h.writeInventory(firstHost); !strings.Contains(inventory, `address = "10.240.0.1"`) || strings.Contains(inventory, "172.") {
		h.t.Error("the inventory lacks the host's address, or has the container's")
	}
	h.expect(0, "run backup")
	h.expect(anyCode, "check", "1 of 1 member serves")
	h.expect(0, "keys get /greeting --from latest", "first")
	h.expect(0, "run snapshot-v3")
	h.expect(0, "run free-space --var allow_downtime=true")
	h.put("second")
	h.expect(0, "run restore-v3 --var snapshot=latest --var even_if_healthy=true")
	h.writeInventory(firstHost) // the cluster has a new ID
	h.expectValue("first")

	h.put("damaged-here")
	h.put("third")
	h.shell(1, `halt-etcd; set -- `+h.data+`/member/wal/0*.wal
printf XX | dd of=$1 bs=1 conv=notrunc seek=$(head -c 1000000 $1 | grep -abo damaged-here | cut -d: -f1)`)
	h.expect(1, "run backup") // no other etcd may stand in
	h.writeInventory(firstHost)
	h.expect(0, "repair")
	h.expectValue("third")

	h.lab.lab("kill", h.dir, "1")
	h.lab.lab("boot", h.dir, "1")
	h.expectValue("third")
	h.expect(0, "run backup")
	if after := h.shell(1, showURLs); after != before {
		h.t.Errorf("got the URLs\n%s\nwant\n%s", after, before)
	}
}

// backUpByTimer holds that a timer on the host finds the member too, without root.
func (h oneHost) backUpByTimer(host string) {
	text := strings.Replace(readText(h.t, h.file), `"backups"`, fmt.Sprintf("\"/srv/backups\"\n  host = %q", host), 1)
	if err := os.WriteFile(h.file, []byte(text), 0o600); err != nil {
		h.t.Fatal(err)
	}
	h.put("by-timer")
	h.expect(0, "schedule backup --yes --on "+host)
	h.expect(0, "keys get /greeting --from latest", "by-timer")
}

func TestLabUnconfiguredPackage(t *testing.T) {
	h := installOnOneHost(t, "package", "")
	h.doUsualJobs()
	h.backUpByTimer(hostName(1))
}

func TestComposeOfApplication(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"localhost", "etcd"} {
		t.Run(name, func(t *testing.T) {
			h := installOnOneHost(t, "application", "advertised=http://"+name+":2379")
			h.doUsualJobs()
			h.backUpByTimer("default")
			if got := h.shell(1, "etcdctl get --prefix --keys-only /"); strings.TrimSpace(got) != "/decoy" {
				t.Errorf("the other etcd of the host has the keys %q", got)
			}
		})
	}
}

func TestComposeMembersOnOneHost(t *testing.T) {
	h := installOnOneHost(t, "three-services", "")
	h.checkAndBackUpThree()
}

func TestLabMembersOnOneHost(t *testing.T) {
	installOnOneHost(t, "three-units", "").checkAndBackUpThree()
}

func (h oneHost) checkAndBackUpThree() {
	h.writeInventory(firstHost)
	h.expect(0, "run backup")
	h.expect(anyCode, "check", "3 of 3 members serve")
	h.expect(0, "keys get /greeting --from latest", "first")
	const limit = "Several members on one host can be checked and backed up"
	for _, job := range []string{"rolling-restart", "rolling-reboot", "defrag", "restore-v3 --var snapshot=latest"} {
		h.expect(3, "run "+job, limit)
	}
	h.backUpByTimer("etcd1")
	h.shell(1, "halt-etcd")
	h.put("second")
	h.writeInventory(firstHost)
	h.expect(anyCode, "check", "2 of 3 members serve")
	h.expect(0, "run backup")
	h.expect(anyCode, "repair", limit)
}

// TestLabInitKeepsEndpoint has a member that advertises a name which only its own host resolves.
func TestLabInitKeepsEndpoint(t *testing.T) {
	h := installOnOneHost(t, "package", "")
	h.shell(1, `printf 'ETCD_%s\n' LISTEN_CLIENT_URLS=http://0.0.0.0:2379 ADVERTISE_CLIENT_URLS=http://demo-etcd-1:2379 >/etc/default/etcd
systemctl restart etcd`)
	for _, flag := range []string{"--skip-hosts", "--user=core"} {
		if inventory := h.writeInventory(h.client(1), flag); !strings.Contains(inventory, `address = "10.240.0.1"`) {
			t.Errorf("with %s, the host does not have the endpoint's address", flag)
		}
		h.expect(0, "run backup")
	}
	h.expect(0, "run rolling-restart --var allow_downtime=true")
}

// TestLabBalancerHidesNoMember has members that all advertise one URL, which leads to the first of them.
func TestLabBalancerHidesNoMember(t *testing.T) {
	c := newBareLab(t).startForeign(t, `program 3.6 /usr/local/bin/etcd
folder $data etcd
printf '%s\n' User=etcd "ExecStart=/usr/local/bin/etcd --data-dir $data ${flags/--advertise-client-urls $url/--advertise-client-urls http://10.240.0.1:2379}" | service
`)
	c.standing = []string{"member-differs", "member-differs"} // clients cannot reach the other two members by that URL
	c.writeInventory()
	c.expectCheck("3 of 3 members serve", "", "-i", c.file)
	if !c.loseMember() {
		t.Errorf("the member was not repaired: %s", c.refusals)
	}
}

// TestLabInitAwaitsBusyHost has a host that lets the user in at once, and whose systemd answers later than a login may take.
func TestLabInitAwaitsBusyHost(t *testing.T) {
	c := newBareLab(t).startForeign(t, `program 3.6 /usr/local/bin/etcd
folder $data etcd
printf '%s\n' User=etcd "ExecStart=/usr/local/bin/etcd --data-dir $data $flags" | service
`)
	c.shell(2, `mv /usr/bin/systemd-stdio-bridge /usr/bin/real-bridge
printf '%s\n' '#!/bin/sh' 'test -d /run/was-slow || sleep 32' 'mkdir -p /run/was-slow' 'exec real-bridge' | install /dev/stdin /usr/bin/systemd-stdio-bridge`)
	for _, target := range [][]string{{"ssh://core@" + address(1)}, {c.on[1].url, "--user", "core"}} {
		c.writeInventoryOf(target...)
		c.shell(2, "rmdir /run/was-slow")
		if strings.Contains(c.refusals, "Cannot read") {
			t.Errorf("init %s has given up the busy host", target[0])
		}
	}
}

// TestLabPackageByAddress has an inventory that states only the host's address. A stopped member is started, and not moved there.
func TestLabPackageByAddress(t *testing.T) {
	h := installOnOneHost(t, "package", "")
	const inventory = `inventory { language = 1 }
connection "ssh" { user = "root" }
cluster "c" { members = ["n1"] }
host "n1" { address = "10.240.0.1" }
`
	if err := os.WriteFile(h.file, []byte(inventory), 0o600); err != nil {
		t.Fatal(err)
	}
	before := h.shell(1, "halt-etcd; cat /etc/default/etcd")
	h.expect(0, "repair", "start-member")
	if after := h.shell(1, "cat /etc/default/etcd"); after != before {
		t.Fatalf("repair has written the settings\n%s", after)
	}
	h.expectValue("first")
	h.expect(0, "repair", "1 of 1 member serves")
}

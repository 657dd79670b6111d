package labtest

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/cmd/internal/dev/sample"
	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// bareSite is a lab whose hosts have only sshd and sudo, with an inventory that allows etcdplay to install etcd.
type bareSite struct {
	*lab
	file string
}

const bareInventory = `inventory { language = 1 }
connection "ssh" {
  user           = "core"
  become         = "sudo"
  identity_files = ["%[1]s/id"]
  known_hosts    = "%[1]s/known_hosts"
}
cluster "prod" {
  members = [%s]
  install {
    version = %q
    source  = "releases/{version}/etcd"
  }
  certificates {
    ca_file     = "ca.pem"
    ca_key_file = "ca-key.pem"
  }
}
backup "here" { directory = "backups" }
`

func newBareSite(t *testing.T, hosts, members int) bareSite {
	if os.Getenv("ETCDPLAY_LAB") != "" {
		programtest.Program(t, "faultinject")
	}
	return newBareSiteOn(newLab(t, "3.6", hosts), members)
}

func newBareSiteOn(l *lab, members int) bareSite {
	s := bareSite{lab: l}
	s.file = filepath.Join(s.files, "inventory.hcl")
	s.publish()
	s.inFiles("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3650 -subj /CN=ca -keyout ca-key.pem -out ca.pem")
	var names []string
	var blocks string
	for host := 1; host <= s.hosts; host++ {
		s.strip(host)
		names = append(names, fmt.Sprintf(`"n%d"`, host))
		blocks += fmt.Sprintf("host \"n%d\" { address = %q }\n", host, address(host))
	}
	text := fmt.Sprintf(bareInventory, s.dir, strings.Join(names[:members], ", "), s.releases["3.6"]) + blocks
	if err := os.WriteFile(s.file, []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
	s.env = append(s.env, "ETCDPLAY_INVENTORY="+s.file)
	return s
}

func (s bareSite) inFiles(script string) {
	s.lab.lab("exec", s.dir, "sh", "-ec", `cd "$0"; `+script, s.files)
}

// strip leaves hosts as a new installation of the system would, but with their host keys.
func (s bareSite) strip(hosts ...int) {
	for _, host := range hosts {
		s.shell(host, `systemctl kill --signal KILL etcd; systemctl stop etcd
rm -rf /{etc,lib}/systemd/system/etcd{,2,-member}.service{,.d} /etc/systemd/system/*.wants/etcd.service /usr/lib/coreos
rm -rf /etc/{init.d,default}/etcd /etc/etcd-tls /var/lib/etcd{,.*} /usr/{,local/}bin/etcd{,ctl}
userdel etcd; groupdel etcd; systemctl reset-failed; systemctl daemon-reload`)
	}
}

// await runs etcdctl on each host until it prints a text, and returns the last output.
func (s bareSite) await(command, want string, hosts ...int) (out string) {
	s.t.Helper()
	for _, host := range hosts {
		s.eventually(command+" prints "+want, func() bool {
			out, _ = s.tryShell(host, "cd /etc/etcd-tls && /opt/etcd/etcdctl --cacert ca.pem --cert server.pem --key server-key.pem --endpoints https://"+address(host)+":2379 "+command) // it may not serve yet
			return strings.Contains(out, want)
		})
	}
	return out
}

// expectMembers holds that the hosts serve the data with the cluster's version, and would do so after a reboot.
func (s bareSite) expectMembers(hosts ...int) {
	s.t.Helper()
	s.await("get greeting", "hello", hosts...)
	s.await("endpoint status", s.releases["3.6"], hosts...)
	for _, host := range hosts {
		s.shell(host, "systemctl is-enabled etcd && ! ls /etc/systemd/system/etcd.service.d/*masked*")
	}
}

// planThenRun holds that the plan shows the installation and the settings, and changes nothing.
func (s bareSite) planThenRun(job []string) {
	s.t.Helper()
	before := s.digestFiles()
	plan := s.etcdplay(0, append([]string{"plan"}, job...)...)
	s.compareDigests(before, s.digestFiles())
	s.expectTexts(plan, "install the user etcd", "stage server-key.pem", "+ ETCD_NAME=")
	s.etcdplay(0, runOf(job)...)
}

var (
	bootstrapJob = []string{"bootstrap"}
	restoreJob   = []string{"restore-v3", "--var", "snapshot=latest"}
	agreeToAll   = []string{"--yes", "--confirm", "lose what nobody can count"}
)

func runOf(job []string) []string { return slices.Concat([]string{"run"}, job, agreeToAll) }

// TestLabBareHosts takes one command for each of: a cluster, a reinstalled member, a fourth host, and the loss of all machines.
func TestLabBareHosts(t *testing.T) {
	s := newBareSite(t, 4, 3)
	s.planThenRun(bootstrapJob)
	s.await("put greeting hello", "OK", 1)
	s.etcdplay(0, "run", "backup", "--yes")
	s.inFiles(`sed -i '/ version /s/".*"/"` + s.releases["3.7"] + `"/' inventory.hcl`) // which no later host may get

	s.strip(2)
	s.inFiles(`sed '/ install {/,/^}/c tls { on_hosts = true }\n}' inventory.hcl >without.hcl`)
	refusal := s.etcdplay(1, "run", "replace-member", "--var", "failed=n2", "--yes", "-i", filepath.Join(s.files, "without.hcl"))
	s.expectTexts(refusal, "lacks the user etcd, the binary /usr/local/bin/etcd, a unit for etcd and certificates", "install {", "certificates {")
	s.shell(2, "! id etcd")
	s.etcdplay(0, "repair", "--yes")

	s.expectTexts(s.etcdplay(0, "plan", "scale", "--var", "new=n4"), "start it at each boot")
	s.planThenRun([]string{"scale", "--var", "new=n4"})
	s.reboot(1, 2, 3, 4)
	s.expectMembers(1, 2, 3, 4)

	s.strip(1, 2, 3, 4)
	s.state = t.TempDir()
	s.etcdplay(0, runOf(restoreJob)...)
	s.reboot(1, 2, 3)
	s.expectMembers(1, 2, 3)

	s.inFiles(`sed -i 's,directory = "backups",\n directory = "/srv/backups"\n host = "n1"\n,' inventory.hcl`)
	s.etcdplay(0, "schedule", "backup", "--on", "n1", "--yes")
	keyLine := strings.Split(readText(t, filepath.Join(s.files, "ca-key.pem")), "\n")[2]
	s.shell(1, "! grep -rsF -e ca-key.pem -e '"+keyLine+"' /etc /var/lib/etcdplay* --exclude-dir=bin --binary-files=without-match | grep .")

	s.etcdplay(0, "run", "move-cluster", "--var", "from=n3", "--var", "to=n4", "--yes")
	s.expectMembers(4)
}

// TestLabBareHostsKilled kills each job during the preparation, directly after it, and later. The new host reboots before the resume.
func TestLabBareHostsKilled(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		hosts, members int
		job            []string
	}{
		"bootstrap":      {1, 1, bootstrapJob},
		"scale":          {2, 1, []string{"scale", "--var", "new=n2", "--var", "allow_two=true"}},
		"replace-member": {3, 3, []string{"replace-member", "--var", "failed=n3"}},
		"restore-v3":     {1, 1, restoreJob},
	} {
		t.Run(name, func(t *testing.T) {
			s, host := newBareSite(t, c.hosts, c.members), c.hosts
			if name != "bootstrap" {
				s.etcdplay(0, runOf(bootstrapJob)...)
				s.await("put greeting hello", "OK", 1)
				s.etcdplay(0, "run", "backup", "--yes")
				s.strip(host)
			}
			points := s.runForPoints(runOf(c.job))
			prepares := func(point string) bool { return strings.Contains(point, "prepare_hosts") }
			first := slices.IndexFunc(points, func(point string) bool { return strings.Contains(point, "task.etcd[") })
			after := slices.IndexFunc(points, prepares) + lists.Count(points, prepares)
			if first < 0 {
				t.Fatalf("no point of the installation is among %q", points)
			}
			for _, n := range []int{first + sample.Draw(t, "during", 4), after, after + sample.Draw(t, "later", len(points)-after-3)} {
				t.Logf("point %d of %d: %s", n+1, len(points), points[n])
				if name == "scale" {
					s.etcdplay(0, "run", "remove-member", "--var", "member=n2", "--var", "allow_no_tolerance=true", "--yes")
				}
				s.strip(host)
				id := s.killAt(n+1, runOf(c.job))
				s.reboot(host)
				if n <= after {
					s.shell(host, "systemctl start etcd; ! systemctl is-active etcd && ! test -e /var/lib/etcd -o -e /etc/default/etcd")
				}
				s.etcdplay(0, append([]string{"resume", id}, agreeToAll...)...)
				if name == "bootstrap" {
					s.await("put greeting hello", "OK", 1)
				}
				s.expectMembers(host)
			}
		})
	}
}

// TestLabBareOverwritesNothing has a file that is not executable in the place of the binary.
func TestLabBareOverwritesNothing(t *testing.T) {
	s := newBareSite(t, 1, 1)
	s.shell(1, "echo own >/usr/local/bin/etcd")
	s.expectTexts(s.etcdplay(3, runOf(bootstrapJob)...), "/usr/local/bin/etcd exists on n1, but does not run as etcd")
	s.shell(1, "! id etcd && grep own /usr/local/bin/etcd")
}

// TestLabBareBesidePackage holds that a host is not made different from members that have Debian's package.
func TestLabBareBesidePackage(t *testing.T) {
	s := bareSite{lab: newLab(t, "3.6", 2)}
	s.strip(2)
	s.shell(1, "rm -r /etc/systemd/system/etcd*.service; systemctl daemon-reload")
	s.file = s.inventory("core", 1, nil)
	s.inFiles(`sed -i '/^cluster /a install {}' ` + s.file)
	refusal := s.etcdplay(1, "run", "prepare-host", "--var", "hosts="+hostName(2), "--yes", "-i", s.file)
	s.expectTexts(refusal, "apt-get install etcd-server=3.4")
	s.shell(2, "! id etcd")
}

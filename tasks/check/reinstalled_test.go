package check

import (
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
)

// reinstall leaves a host without etcd, and returns it.
func (f *fixture) reinstall(i int) *facts.Host {
	if f.Cluster.Known {
		f.stop(i)
	}
	f.Hosts[i] = &facts.Host{Name: f.Hosts[i].Name, Unit: "etcd.service", NoUnit: true, Unconfigured: true}
	return f.Hosts[i]
}

func installUnit(h *facts.Host) {
	h.NoUnit, h.State, h.NoData = false, "inactive", true
	h.DataDir, h.OtherDataDir = "/default.etcd", "the data directory of etcd is /default.etcd"
}

// startPackage gives the package's cluster the IDs of member a, as if the cluster had grown from a package.
func startPackage(h *facts.Host) {
	h.NoUnit, h.State, h.DataDir = false, "active", "/var/lib/etcd"
	alone := []memberdata.OutlineMember{{ID: "1", PeerURLs: []string{"http://localhost:2380"}}}
	h.Data = &memberdata.Observation{Exists: true, Locked: true, LogReadable: true, Index: 4, Cluster: "c1", Member: "1", Outline: &memberdata.Outline{Revision: 1, Members: alone}}
}

// listSteps returns what repair would try if nothing helped.
func listSteps(f fixture) string {
	var tried []string
	for {
		_, r, ok := judge(f.Facts).ChooseRemedy(func(r Remedy) bool { return slices.Contains(tried, r.Command) })
		if !ok {
			return strings.NewReplacer("etcdplay run ", "", "--var ", "").Replace(strings.Join(tried, "; "))
		}
		tried = append(tried, r.Command)
	}
}

func describeFindings(f fixture) string {
	return strings.Join(lists.FlatMap(judge(f.Facts).Findings, func(f Finding) []string { return append([]string{f.Code, f.Cause, f.Cure}, f.Commands...) }), "\n")
}

func TestReinstalled(t *testing.T) {
	for form, install := range map[string]func(*facts.Host){
		"bare":     func(*facts.Host) {},
		"unit":     installUnit,
		"prepared": func(h *facts.Host) { installUnit(h); h.Masked, h.HeldBy = "masked", "r0" },
		"package":  startPackage,
	} {
		for name, c := range map[string]struct {
			size   int
			hosts  []int
			isDown bool
			change func(*fixture)
			want   string // a part of the steps; "" for none
			says   string
		}{
			"one":     {size: 3, hosts: []int{1}, want: "replace-member failed=b", says: "as after a reinstallation"},
			"two":     {size: 5, hosts: []int{1, 2}, want: "remove-member member=b lost=true rejoin=true"},
			"removed": {size: 5, hosts: []int{4}, change: func(f *fixture) { f.Cluster.Members = f.Cluster.Members[:4] }, want: "join-member new=e"},
			"most":    {size: 3, hosts: []int{1, 2}, isDown: true, want: "recover-quorum-v3 lost=b,c"},
			"all": {size: 3, hosts: []int{0, 1, 2}, isDown: true, want: "restore-v3", change: func(f *fixture) {
				f.addBackup(30)
				f.Backups[0].Backups[0].Record.ClusterID = "c2"
				f.listSources()
			}},
			"a mount":   {size: 3, hosts: []int{1}, change: func(f *fixture) { f.Hosts[1].Unmounted.Dir = "/opt" }, says: "/opt is not mounted"},
			"a WAL":     {size: 3, hosts: []int{1}, change: func(f *fixture) { f.Hosts[1].OtherWALs = []string{"/srv/wal"} }, says: "/srv/wal"},
			"a disk":    {size: 3, hosts: []int{1}, change: func(f *fixture) { f.Hosts[1].IdleDisks = []string{"/dev/sdb"} }, says: "/dev/sdb"},
			"a timeout": {size: 3, hosts: []int{1}, change: func(f *fixture) { f.Hosts[1].NotRead = timedOut(facts.HostProbes, "b") }, says: "in time"},
		} {
			f := withData(c.size)
			f.Runs = []facts.Run{{ID: "r0", Succeeded: true}}
			if c.isDown {
				f.cutPower()
			}
			for _, i := range c.hosts {
				install(f.reinstall(i))
			}
			if c.change != nil {
				c.change(&f)
			}
			steps, text := listSteps(f), describeFindings(f)
			if !strings.Contains(steps, c.want) || (steps == "") != (c.want == "") || !strings.Contains(text, c.says) {
				t.Errorf("%s, %s: got %q, want %q and %q in:\n%s", form, name, steps, c.want, c.says, text)
			}
		}
	}
}

func TestNotReinstalled(t *testing.T) {
	for name, change := range map[string]func(*fixture, *facts.Host){
		"it has data":          func(_ *fixture, h *facts.Host) { h.DataDir = "/var/lib/etcd" },
		"no host has a unit":   func(f *fixture, _ *facts.Host) { f.Hosts[0].NoUnit = true },
		"its member answers":   func(f *fixture, _ *facts.Host) { f.Cluster.Members[1].Version = "3.7.5" },
		"the package was used": func(_ *fixture, h *facts.Host) { startPackage(h); h.Data.Cluster, h.Data.Outline.Revision = "c2", 2 },
	} {
		f := withData(3)
		change(&f, f.reinstall(1))
		if got := listSteps(f); got != "" {
			t.Errorf("%s: got %q, want no step", name, got)
		}
	}
}

func TestReinstalledGetsCertificates(t *testing.T) {
	f := withData(3)
	installUnit(f.reinstall(1))
	f.RenewalVars = []string{"ca_file=ca.pem", "ca_key_file=key.pem", "allow_changes=true"}
	const want = "first-certificates hosts=b ca_file=ca.pem ca_key_file=key.pem; replace-member failed=b"
	if got := listSteps(f); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPackageIsClearedBeforeRecovery(t *testing.T) {
	f := withData(3)
	f.cutPower()
	f.reinstall(1)
	startPackage(f.reinstall(2))
	const want = "clear-package hosts=c; recover-quorum-v3 lost=b,c"
	if got := listSteps(f); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// Without TLS, the clusters of packages answer at the endpoints of the members. Only other data shows that they are not meant.
func TestPackagesAnswer(t *testing.T) {
	for hit, want := range map[int]string{2: "clear-package hosts=a,b", 3: ""} {
		f := withData(3)
		f.cutPower()
		for i := range hit {
			startPackage(f.reinstall(i))
		}
		f.Cluster.ID, f.Cluster.Split = "c1", true
		if got := listSteps(f); got != want {
			t.Errorf("on %d hosts: got %q, want %q", hit, got, want)
		}
	}
}

func TestRefusedLogin(t *testing.T) {
	const accept = "ssh -p 2222 -o StrictHostKeyChecking=ask -o UserKnownHostsFile=/keys core@10.0.0.2 true"
	for problem, want := range map[string]string{
		"changed": "ssh-keygen -f /keys -R '[10.0.0.2]:2222'\n" + accept,
		"unknown": "ssh_host_ecdsa_key.pub` has to print SHA256:new",
		"revoked": "not trusted",
		"":        "refuses the login",
	} {
		for state, change := range map[string]func(*fixture){
			"serves": func(*fixture) {},
			"down":   func(f *fixture) { f.stop(1) },
			"outage": func(f *fixture) { damage(f.cutPower()[0]) },
		} {
			f := withData(3)
			change(&f)
			f.InventoryHosts[1].Connection.Port = 2222
			f.Hosts[1] = &facts.Host{Name: "b", Why: "refused", Login: &facts.RefusedLogin{
				KeyProblem: problem, KeyType: "ecdsa-sha2-nistp256", Fingerprint: "SHA256:new", Address: "10.0.0.2:2222", KnownAs: "[10.0.0.2]:2222", File: "/keys",
			}}
			text := describeFindings(f)
			advisesPower := strings.Contains(text, "Start its host") || strings.Contains(text, "powered off")
			if strings.Count(text, want) != 1 || advisesPower || listSteps(f) != "" {
				t.Errorf("%q, %s: want no step, and %q once in:\n%s", problem, state, want, text)
			}
		}
	}
}

func TestSharedMachine(t *testing.T) {
	for name, change := range map[string]func(*fixture){
		"stopped": func(f *fixture) { f.fail(1) },
		"damaged": func(f *fixture) { damage(f.fail(1)) },
		"outage":  func(f *fixture) { f.cutPower() },
	} {
		f := withData(3)
		f.InventoryHosts[2].Address = f.InventoryHosts[0].Address
		change(&f)
		text := describeFindings(f)
		advisesRun := listSteps(f) != "" || strings.Contains(text, "etcdplay r")
		if advisesRun || len(judge(f.Facts).Faults()) == 0 || !strings.Contains(text, "Several members on one host can be checked and backed up") {
			t.Errorf("%s: want a fault with the limit and without a run, got:\n%s", name, text)
		}
	}
}

func TestMissingTimer(t *testing.T) {
	f := healthy(3)
	f.Timers = []facts.Timer{{Missing: "It is missing.", Update: "etcdplay schedule backup --on b"}}
	text := describeFindings(f)
	if !strings.HasPrefix(text, "timer-missing") || !strings.Contains(text, f.Timers[0].Update) {
		t.Errorf("got:\n%s", text)
	}
}

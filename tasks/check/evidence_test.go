package check

import (
	"fmt"
	"net/netip"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// waitAll lets etcd run on all hosts, and answer on none.
func (f *fixture) waitAll() {
	f.cutPower()
	for i := range f.Hosts {
		f.wait(i)
		f.InventoryHosts[i].Member.ListenPeerURLs = f.InventoryHosts[i].Member.PeerURLs
		f.Hosts[i].Start.PeerCertFile = "peer.pem"
	}
}

// probe gives that result to the connections that match, such as ab for the one from a to b. The others work.
func (f *fixture) probe(pairs string, result facts.PeerResult) {
	urls := diagnose.ChoosePeerURLs(f.Facts)
	for _, from := range f.Hosts {
		for _, to := range f.Hosts {
			p := facts.PeerProbe{From: from.Name, To: to.Name, URL: urls[to.Name][0], Result: facts.PeerAccepts}
			if regexp.MustCompile(pairs).MatchString(p.From + p.To) {
				p.Result = result
			}
			f.PeerProbes = append(f.PeerProbes, p)
		}
	}
}

// failToBind stops b, whose host has only this address.
func (f *fixture) failToBind(address, why string) {
	f.fail(1)
	h := f.Hosts[1]
	h.Failure = "discovery failed: listen tcp 10.0.0.2:2380: bind: " + why
	h.Start.ListenPeerURLs.Value = "https://10.0.0.2:2380"
	h.Addresses = []netip.Addr{netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr(address)}
	f.InventoryHosts[1].Range = engine.Range{File: "inventory.hcl", Start: engine.Pos{Line: 12}}
}

func TestEvidenceChoosesAdvice(t *testing.T) {
	const notAssigned = "cannot assign requested address"
	for name, c := range map[string]struct {
		change    func(*fixture)
		says, not string // regular expressions
		step      string // that repair takes
	}{
		"another scheme": {
			change: func(f *fixture) { f.waitAll(); f.probe("..", facts.OtherScheme) },
			says:   "needs settings.*b and c cannot connect to a at https://10.0.0.1:2380: .*serves http there.*change-address --var hosts=a,b,c", not: "restart=",
		},
		"one direction does not explain an outage": {
			change: func(f *fixture) { f.waitAll(); f.probe(".a", facts.OtherScheme) },
			says:   "restart=true", not: "scheme",
		},
		"a filtered port on busy hosts": {
			change: func(f *fixture) {
				f.waitAll()
				f.probe("..", facts.PortFiltered)
				f.starve()
			},
			says: "needs network.*port 2380 is filtered", not: "restart=|needs cpu",
		},
		"busy hosts alone": {change: func(f *fixture) { f.waitAll(); f.starve() }, says: "needs cpu"},
		"another port": {
			change: func(f *fixture) {
				f.waitAll()
				f.probe(".[bc]", facts.PortRefused)
				for _, h := range f.Hosts[1:] {
					h.Process = &facts.Process{ListenPeerURLs: facts.Setting{IsSet: true, Value: "https://0.0.0.0:2390"}}
				}
			},
			says: "does not listen.*:2390.*change-address --var hosts=b,c", not: "firewall",
		},
		"new addresses behind wildcard listeners": {
			change: func(f *fixture) {
				f.waitAll()
				f.probe("..", facts.NoRoute)
				for i, h := range f.Hosts {
					f.InventoryHosts[i].Address = h.Name
					h.Addresses = []netip.Addr{netip.AddrFrom4([4]byte{10, 1, 0, byte(i + 1)})}
				}
			},
			says: `not have the address 10.0.0.3, only 10.1.0.3.*"https://10.1.0.3:2380".*change-address --var hosts=a,b,c`, not: "firewall",
		},
		"one member with a foreign certificate": {
			change: func(f *fixture) { f.fail(2); f.wait(2); f.probe("[ab]c", facts.CertificateUntrusted) },
			says:   `needs certificate \[c\].*not from a CA`, not: "start-member|replace-member",
		},
		"a lost address": {
			change: func(f *fixture) { f.failToBind("10.0.0.12", notAssigned) },
			says:   `not have the address 10.0.0.2.*peer_urls = \["https://10.0.0.12:2380"\].*inventory.hcl:12.*change-address --var hosts=b`, not: "start-member",
		},
		"the inventory has the new address": {
			change: func(f *fixture) {
				f.failToBind("10.0.0.12", notAssigned)
				f.InventoryHosts[1].Member.PeerURLs = []string{"https://10.0.0.12:2380"}
			},
			step: "change-address",
		},
		"the address has come late": {change: func(f *fixture) { f.failToBind("10.0.0.2", notAssigned) }, step: "start-member"},
		"the port is in use": {
			change: func(f *fixture) {
				f.failToBind("10.0.0.2", "address already in use")
				f.Hosts[1].Listening = "10.0.0.2:2380"
			},
			says: "another process listens", not: "change-address",
		},
		"a run starts etcd during the check": {
			change: func(f *fixture) {
				f.fail(1)
				f.Hosts[1].Listening = "10.0.0.2:2380"
				f.Runs = []facts.Run{{ID: "r1", Playbook: "replace-member", Going: true}}
			},
			not: "another process listens", step: "start-member",
		},
		"a stopped unit, where a balancer hides another member": {
			change: func(f *fixture) { f.fail(1); f.fail(2); f.Hosts[2].State = "active" },
			says:   "Member b does not serve: .*Member c .*probably serves other clients", step: "start-member",
		},
		"the newest data is locked": {
			change: func(f *fixture) { f.fail(2); f.wait(2); f.Hosts[2].Forked = true },
			not:    "replace-member", step: "stop-member",
		},
		"a diverged member that may serve alone": {
			change: func(f *fixture) {
				o := f.fail(2).Outline
				o.Members = o.Members[2:]
				f.wait(2)
				f.Hosts[2].Forked = true
			},
			says: "needs data", not: "stop-member",
		},
		"a damaged database serves": {
			change: func(f *fixture) { f.Database.MemberID, f.Database.Damage = "1", "a page is lost" },
			says:   "stop-member --var hosts=a,b,c --var allow_downtime=true",
		},
		"new WALs under another ID": {
			change: func(f *fixture) {
				f.Client.ID = "c1"
				for _, d := range f.cutPower() {
					d.Cluster, d.LogLacksWrites = "c2", true
				}
			},
			says: `older than their WALs.*set id = "c2"`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := withData(3)
			c.change(&f)
			f.wantAdvice(t, c.says, c.not, c.step)
		})
	}
}

// wantAdvice matches all findings with the regular expressions says and not, and compares the step that repair takes.
func (f *fixture) wantAdvice(t *testing.T, says, not, playbook string) {
	t.Helper()
	r := judge(f.Facts)
	said := strings.Join(lists.Map(r.Findings, func(f Finding) string {
		return fmt.Sprint(f.Level, " ", f.Code, " needs ", f.Need, " ", f.Hosts, f.Cause, f.Cure, f.Commands, f.Remedies)
	}), " ")
	if !regexp.MustCompile(says).MatchString(said) || (not != "" && regexp.MustCompile(not).MatchString(said)) {
		t.Errorf("got %s\nwant %q without %q", said, says, not)
	}
	if _, step, _ := r.ChooseRemedy(func(Remedy) bool { return false }); step.Playbook != playbook {
		t.Errorf("got the step %q, want %q", step.Command, playbook)
	}
}

// starve lets a CPU quota throttle each etcd all the time.
func (f *fixture) starve() {
	f.Pace.Activity = map[string]*facts.Activity{}
	for _, h := range f.Hosts {
		a := &facts.Activity{Window: time.Second}
		a.CPU.Throttled = 1
		f.Pace.Activity[h.Name] = a
	}
}

// TestUsageOutliers changes the first member. All have 600 MiB of data with 5,000 keys, and the others 100 watchers.
func TestUsageOutliers(t *testing.T) {
	for _, c := range []struct {
		members                     int
		watchers, memoryMiB, leases int64
		want                        string
	}{
		{3, 900, 1400, 9000, ""},
		{3, 2000, 500, 0, "many-watchers"},
		{3, 100, 1600, 0, "memory-high"},
		{1, 2000, 1600, 0, ""},
		{1, 20_000, 2300, 20_000, "many-watchers many-leases memory-high"},
	} {
		f := healthy(c.members)
		for i := range f.Members {
			f.Members[i].Watchers, f.Members[i].WatchersKnown, f.Members[i].Memory = 100, true, 500<<20
		}
		f.Members[0].Watchers, f.Members[0].Memory, f.Leases.Count = c.watchers, c.memoryMiB<<20, c.leases
		r := judge(f.Facts)
		codes := lists.Without(lists.Map(r.Findings, func(f Finding) string { return f.Code }), "no-tolerance")
		if got := strings.Join(codes, " "); got != c.want || r.Level > Note {
			t.Errorf("%+v: got %q at the level %s", c, got, r.Level)
		}
	}
}

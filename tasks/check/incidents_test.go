package check

import (
	"net/netip"
	"testing"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// rejectSource lets all other members reject the second address of a host.
func (f *fixture) rejectSource(i int) {
	source := netip.AddrFrom4([4]byte{10, 0, 0, byte(101 + i)})
	f.Hosts[i].Addresses = []netip.Addr{netip.MustParseAddr(f.InventoryHosts[i].Address), source}
	for _, h := range lists.Without(f.Hosts, f.Hosts[i]) {
		h.Journal.RejectedSources = append(h.Journal.RejectedSources, source)
	}
}

func (f *fixture) lockOut() {
	f.Cluster, f.Members = world.Cluster{Refused: true, Why: "it refuses the certificate"}, nil
}

// TestIncidents has states from public reports of outages.
func TestIncidents(t *testing.T) {
	for name, c := range map[string]struct {
		change    func(*fixture)
		says, not string // regular expressions
		step      string // that repair takes
	}{
		"most data is on tmpfs": {
			change: func(f *fixture) { f.Hosts[0].LostAtBoot, f.Hosts[1].LostAtBoot = "it is tmpfs", "it is tmpfs" },
			says:   "critical data-ephemeral.*On a and b, it is tmpfs.*move-data --var to=/PATH --var members=a,b",
		},
		"tmpfs does not block a repair": {
			change: func(f *fixture) {
				f.fail(1)
				f.Hosts[1].LostAtBoot = "it is tmpfs"
			},
			says: "warning data-ephemeral", step: "start-member",
		},
		"an empty cluster beside restored data": {
			change: func(f *fixture) {
				f.Hosts[0].UnusedData = []facts.UnusedData{{Dir: "/var/lib/etcd/restored", Revision: 21}}
			},
			says: `warning data-unused needs data \[a\].*/var/lib/etcd/restored \(revision 21\)`,
		},
		"a regenerated CA": {
			change: func(f *fixture) {
				f.lockOut()
				for _, h := range f.Hosts {
					h.Certificates.Unloaded = []string{"/ssl/ca.pem"}
				}
			},
			says: `authority-not-loaded needs certificate \[a b c\].*/ssl/ca.pem.*10.0.0.3 sudo systemctl restart etcd.service --no-block`, not: "Correct the certificates",
		},
		"one member still has the old CA": {
			change: func(f *fixture) {
				f.stop(2)
				f.Cluster.Members[2].Refused = true
				f.Hosts[2].State = "active"
				f.Hosts[2].Certificates.Unloaded = []string{"/ssl/ca.pem"}
			},
			says: `authority-not-loaded needs certificate \[c\]`, not: "Correct the certificates",
		},
		"a new CA file with which etcd would not start": {
			change: func(f *fixture) {
				f.lockOut()
				f.Hosts[0].Certificates.Unloaded = []string{"/ssl/ca.pem"}
				f.Hosts[0].Certificates.Other = []string{"/ssl/ca.pem is empty"}
			},
			says: "certificate-unusable", not: "systemctl restart",
		},
		"a balancer on another machine": {
			change: func(f *fixture) {
				damage(f.fail(1))
				f.Hosts[1].Listening = "10.0.0.254:2379"
				f.Hosts[1].Addresses = []netip.Addr{netip.MustParseAddr("10.0.0.2")}
			},
			not: "another process", step: "replace-member",
		},
		"busy peers reject each other": {
			change: func(f *fixture) {
				f.waitAll()
				f.starve()
				for i := range f.Hosts {
					f.rejectSource(i)
				}
			},
			says: "needs certificate.*etcd on a and c rejects b, whose peer certificate lacks its source address 10.0.0.102", not: "needs cpu|restart=",
		},
		"peers reject each other, and are too busy to read their data": {
			change: func(f *fixture) {
				f.waitAll()
				for i, h := range f.Hosts {
					f.rejectSource(i)
					h.Data, h.NotRead = nil, timedOut(facts.MemberData, h.Name)
				}
			},
			says: "needs certificate.*reading its data timed out.*source address 10.0.0.102", not: "restart=",
		},
		"one rejected peer does not explain an outage": {
			change: func(f *fixture) {
				f.waitAll()
				f.rejectSource(0)
			},
			not: "needs certificate",
		},
		"only unread data could show the member of a host": {
			change: func(f *fixture) {
				f.Cluster.Members[0].Host = ""
				f.Cluster.Members[0].Name = "default"
				f.Cluster.Members[0].PeerURLs = []string{"http://localhost:2380"}
				f.Hosts[0].Examined, f.Hosts[0].NotRead = true, timedOut(facts.MemberData, "a")
			},
			says: "whether a has a member, because reading its data timed out", not: "no member there|set_old_data_aside",
		},
		"a deleted environment file": {
			change: func(f *fixture) {
				f.fail(1)
				f.Hosts[1].OtherDataDir = "the data directory differs"
				f.Hosts[1].Start.LostEnvFile = "/etc/etcd.env"
			},
			says: "Restore /etc/etcd.env", not: "correct the inventory",
		},
		"a presented certificate lacks an address": {
			change: func(f *fixture) { f.Members[0].Certificates[0].WrongName = "10.0.0.1" },
			says:   "certificate-name.*run renew-certificates",
		},
		"a certificate file lacks an address": {
			change: func(f *fixture) { f.Hosts[0].Certificates.Names = []string{"peer.pem is not for 10.0.0.1"} },
			says:   "certificate-unusable.*run renew-certificates",
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := withData(3)
			c.change(&f)
			f.wantAdvice(t, c.says, c.not, c.step)
		})
	}
}

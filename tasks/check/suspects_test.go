package check

import (
	"fmt"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/host/nextstart"
)

// oneLine is a finding with what ends it, in one line.
func oneLine(f Finding) string {
	text := fmt.Sprintf("%s %s %s", f.Level, f.Code, f.About)
	if f.Need != "" {
		text += fmt.Sprintf(", needs %s %v", f.Need, f.Hosts)
	}
	for _, r := range f.Remedies {
		text += ", " + strings.Join(append([]string{r.Playbook}, r.Vars...), " ")
		if r.Manual {
			text += " by hand"
		}
	}
	return text
}

// connect sets for each member the IDs of those to which it has a connection, a digit each.
func (f *fixture) connect(peers ...string) {
	for i, ids := range peers {
		f.Members[i].Connected, f.Members[i].ConnectedKnown = strings.Split(ids, ""), true
	}
}

// TestJudgeEvidence changes one thing in a healthy cluster of three, and expects the findings on it.
func TestJudgeEvidence(t *testing.T) {
	const renew = ", renew-certificates ca_file=CA_FILE ca_key_file=CA_KEY_FILE if_expires_within=720h by hand"
	const usage, expired = "peer.pem lacks the extended key usage clientAuth", "peer.pem is expired"
	for name, c := range map[string]struct {
		change  func(f *fixture)
		only    string // the code of the findings that count; "" for all
		want    string // as oneLine writes them, one a line
		says    string // a part of the cause and cure of the first one
		verdict string
	}{
		"wrong files on two hosts": {
			change: func(f *fixture) {
				f.Hosts[0].Certificates.Other, f.Hosts[2].Certificates.Other = []string{usage}, []string{usage}
			},
			want: "warning certificate-unusable a and c, needs certificate [a c]", says: "On a and c, " + usage + ". Put",
		},
		"wrong files, and no member answers": {
			change: func(f *fixture) {
				f.Cluster, f.Members = world.Cluster{Why: "no endpoint answers"}, nil
				f.Hosts[1].Certificates.Other = []string{usage}
			},
			only: "certificate-unusable", want: "critical certificate-unusable b, needs certificate [b]",
		},
		"expired in the file, and shown": {
			change: func(f *fixture) {
				f.Hosts[1].Certificates.Expired = []string{expired}
				f.Members[1].Certificates[1].Until = now.AddDate(0, 0, -1)
				f.Members[2].Certificates[1].Until = now.AddDate(0, 0, 3)
			},
			want: "critical certificate-expires b and c, needs certificate [b]" + renew,
		},
		"expired, with a source and a host that is off": {
			change: func(f *fixture) {
				f.Members[1].Certificates[1].Until, f.Hosts[2].Why, f.RenewalVars = now.AddDate(0, 0, -1), noAnswer, []string{"sign_command=./sign"}
			},
			only: "certificate-expires",
			want: "critical certificate-expires b, needs certificate [b], renew-certificates sign_command=./sign if_expires_within=720h hosts=a,b",
		},
		"expired, with a source in the inventory": {
			change: func(f *fixture) {
				f.Members[1].Certificates[1].Until = now.AddDate(0, 0, -1)
				f.Client.Certificates = &engine.Certificates{CAFile: "ca.pem", CAKeyFile: "ca-key.pem"}
			},
			only: "certificate-expires",
			want: "critical certificate-expires b, needs certificate [b], renew-certificates if_expires_within=720h",
		},
		"expired, in a renewal that was killed": {
			change: func(f *fixture) {
				f.Members[1].Certificates[1].Until, f.Runs = now.AddDate(0, 0, -1), []facts.Run{{ID: "r", Playbook: "renew-certificates", Open: true}}
			},
			only: "certificate-expires", want: "critical certificate-expires b, needs certificate [b], renew-certificates" + renew,
		},
		"expired with its authority": {
			change: func(f *fixture) {
				c := &f.Members[1].Certificates[1]
				c.Until, c.AuthorityUntil, c.Authority = now.AddDate(0, 0, -1), now.AddDate(0, 0, -1), "CN=old"
			},
			want: "critical certificate-expires b, needs certificate [b]\n" +
				"critical authority-expires cluster, needs certificate [b], rotate-ca ca_file=NEW_CA_FILE ca_key_file=NEW_CA_KEY_FILE at_once=true by hand",
		},
		"new certificates before the restarts": {
			change: func(f *fixture) {
				f.Hosts[1].Certificates.Other, f.Hosts[1].Certificates.TooEarly = []string{"it is not trusted"}, true
			},
			want: "warning certificate-unusable b, needs certificate [b]", says: "Put the previous certificates back",
		},
		"expires soon": {
			change: func(f *fixture) { f.Members[2].Certificates[1].Until = now.AddDate(0, 0, 3) },
			want:   "critical certificate-expires c" + renew,
		},
		"wrong name": {
			change: func(f *fixture) { f.Members[2].Certificates[1].WrongName = "10.0.0.3" },
			want:   "warning certificate-name c, needs certificate [c]",
		},
		"a member has not read its authorities": {
			change: func(f *fixture) { f.Hosts[1].Certificates.Refuses = []string{"a", "c"} },
			want:   "warning authority-not-loaded b, restart-member member=b",
		},
		"the database is near its quota": {
			change: func(f *fixture) { f.Members[0].Size = 1900 << 20 },
			want:   "warning database-near-quota a, defrag by hand",
		},
		"a downgrade is enabled": {
			change: func(f *fixture) { f.Cluster.Downgrade = "3.6.0" },
			want:   "warning downgrade-enabled cluster, end-downgrade",
		},
		"a downgrade is half done": {
			change: func(f *fixture) { f.Cluster.Downgrade, f.Cluster.Members[1].Version = "3.6.0", "3.6.16" },
			want:   "warning downgrade-enabled cluster, downgrade to=3.6.16 by hand", says: "3.6.16 already runs on b",
		},
		"a removed member waits for its quorum": {
			change: func(f *fixture) {
				f.InventoryHosts[0].Member.PeerURLs = f.Cluster.Members[0].PeerURLs
				f.Strays = []facts.Stray{{Host: "d", UnitRuns: true, ClusterID: "c0", PeerURLs: f.Cluster.Members[0].PeerURLs}}
			},
			want: "critical stray-etcd d, stop-stray hosts=d", says: "old data of this cluster",
		},
		"another cluster without a quorum": {
			change: func(f *fixture) {
				f.Strays = []facts.Stray{{Host: "d", UnitRuns: true, ClusterID: "c0"}}
			},
			want: "warning stray-etcd d, needs data [d], stop-stray hosts=d by hand",
		},
		"another cluster serves": {
			change: func(f *fixture) {
				serves := examine.Stray{ClusterID: "c0", Serves: true}
				f.Strays = []facts.Stray{{Host: "d", UnitRuns: true, Stray: serves}, {Host: "e", UnitRuns: true, Stray: serves}}
			},
			want: "critical stray-etcd d and e, needs data [d e], stop-stray hosts=d,e by hand",
		},
		"another program listens on a spare, and a member on another": {
			change: func(f *fixture) {
				f.Strays = []facts.Stray{{Host: "d"}, {Host: "e", UnitRuns: true, ClusterID: "c1", MemberID: "2", Serves: true}}
			},
		},
		"the followers are apart": {
			change: func(f *fixture) { f.connect("23", "1", "1") },
			want:   "critical peers-apart b and c, needs network [b c]", says: "b has no connection to c",
			verdict: "etcd prod is at risk: 3 of 3 members serve; the next failure stops all writes.",
		},
		"the followers are apart, and do not know it yet": {
			change: func(f *fixture) {
				f.Hosts[1].Reach.CutOff, f.Hosts[2].Reach.CutOff = []string{"c"}, []string{"b"}
			},
			want: "critical peers-apart b and c, needs network [b c]",
		},
		"only one host gets no connection": {change: func(f *fixture) { f.Hosts[1].Reach.CutOff = []string{"c"} }},
		"only one of two says so":          {change: func(f *fixture) { f.connect("23", "13", "1") }},
		"two of five are apart": {
			change: func(f *fixture) { *f = healthy(5); f.connect("2345", "1345", "1245", "123", "123") },
			want:   "warning peers-apart d and e, needs network [d e]", verdict: "etcd prod needs attention: 5 of 5 members serve, 2 may fail.",
		},
		"five reach only the leader": {
			change: func(f *fixture) { *f = healthy(5); f.connect("2345", "1", "1", "1", "1") },
			want:   "critical peers-apart b, c, d and e, needs network [b c d e]", verdict: "etcd prod is at risk: 5 of 5 members serve; the next failure stops all writes.",
		},
		"one is cut off": {
			change: func(f *fixture) { f.connect("2", "1", ""); f.leaderless(2) },
			want:   "critical peers-apart c, needs network [c]\ncritical member-down c",
		},
		"all are apart": {
			change: func(f *fixture) { f.connect("", "", ""); f.leaderless(0); f.leaderless(1); f.leaderless(2) },
			only:   "peers-apart", want: "critical peers-apart cluster, needs network [a b c]",
		},
		"all are apart, and two of them have moved": {
			change: func(f *fixture) {
				f.connect("", "", "")
				for i := range f.Hosts {
					f.leaderless(i)
					f.examine(i)
				}
				f.Cluster.Members[0].Host, f.Cluster.Members[1].Host = "", ""
				f.InventoryHosts[0].Member.PeerURLs, f.InventoryHosts[1].Member.PeerURLs = []string{"https://10.0.1.1:2380"}, []string{"https://10.0.1.2:2380"}
			},
			only: "peers-apart",
		},
		"apart because of a certificate": {
			change: func(f *fixture) { f.connect("23", "1", "1"); f.Hosts[2].Certificates.Other = []string{usage} },
			want:   "warning certificate-unusable c, needs certificate [c]", verdict: "etcd prod needs attention: 3 of 3 members serve; the next failure stops all writes.",
		},
		"members advertise localhost": {
			change: func(f *fixture) {
				for _, i := range []int{1, 2} {
					f.stop(i)
					f.Cluster.Members[i].ClientURLs = []string{"http://localhost:2379"}
				}
				f.connect("23")
				f.hostless()
			},
			want: "warning advertises-localhost b and c, needs settings []", says: "advertise-client-urls",
		},
		"sudo fails": {
			change: func(f *fixture) { f.Hosts[1] = &facts.Host{Name: "b", Why: "sudo requires a password"} },
			want:   "warning host-unread b, needs host [b]",
		},
		"the program is gone": {
			change: func(f *fixture) {
				f.Hosts[0].Next = &nextstart.NextStart{Problems: []string{"it is gone"}, ProgramFails: true}
			},
			want: "warning next-start-fails a, needs program [a]",
		},
		"a setting would be refused": {
			change: func(f *fixture) { f.Hosts[0].Next = &nextstart.NextStart{Problems: []string{"invalid value"}} },
			want:   "warning next-start-fails a, needs settings [a]",
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := healthy(3)
			c.change(&f)
			r := judge(f.Facts)
			var got []string
			for _, found := range r.Findings {
				if c.only != "" && found.Code != c.only {
					continue
				}
				if text := found.Cause + " " + found.Cure; got == nil && !strings.Contains(text, c.says) {
					t.Errorf("it says %q, want %q in it", text, c.says)
				}
				got = append(got, oneLine(found))
			}
			if text := strings.Join(got, "\n"); text != c.want {
				t.Errorf("got  %s\nwant %s", text, c.want)
			}
			if c.verdict != "" && r.Verdict != c.verdict {
				t.Errorf("verdict is %q, want %q", r.Verdict, c.verdict)
			}
		})
	}
}

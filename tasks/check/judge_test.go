package check

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/check/internal/factstest"
	"github.com/etcdplay/etcdplay/tasks/check/internal/flaws"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/trust"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

var now = time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)

const noAnswer = "it does not answer"

// fixture is facts with methods that break the cluster.
type fixture struct{ facts.Facts }

func healthy(n int) fixture { return fixture{factstest.Healthy(n, now)} }

// stop stops the member with this index, but not its host.
func (f *fixture) stop(i int) {
	m := &f.Cluster.Members[i]
	m.Health, m.Standing, m.Why, m.Version = world.Unhealthy, world.MayServe, "connection refused", ""
	f.Members[i] = examine.MemberFacts{ID: m.ID}
	f.Hosts[i].State = "failed"
}

// hostless takes the inventory away.
func (f *fixture) hostless() {
	f.InventoryHosts, f.Hosts = nil, nil
	for i := range f.Cluster.Members {
		f.Cluster.Members[i].Host = ""
	}
}

const initCommand = "etcdplay init --endpoints https://10.0.0.1:2379 --cacert ca.pem --cert me.pem --key me-key.pem > inventory.hcl"

// TestJudge changes one thing in a healthy cluster, and expects exactly the finding on it.
func TestJudge(t *testing.T) {
	for name, c := range map[string]struct {
		members int // 3 if zero
		change  func(f *fixture)
		want    string // "level code about", one a line
		cause   string // a part of the first one
		command string // the first one's commands, joined by " ; "
		verdict string
	}{
		"healthy":             {change: func(*fixture) {}, verdict: "etcd prod is healthy: 3 of 3 members serve, 1 may fail."},
		"healthy, only a URL": {change: func(f *fixture) { f.hostless(); f.Client.Name = "" }, verdict: "etcd is healthy: 3 of 3 members serve, 1 may fail."},
		"authentication off": {
			change: func(f *fixture) { f.LoginUnused = true },
			want:   "warning auth-off cluster", cause: "authentication is off", command: "etcdplay run enable-auth",
		},
		"authentication off, without an inventory": {
			change: func(f *fixture) { f.hostless(); f.LoginUnused = true },
			want:   "note auth-off cluster",
		},
		"authentication off, with credentials of the v2 API": {
			change: func(f *fixture) { f.LoginUnused, f.Client.API = true, 2 },
			want:   "note auth-off cluster",
		},
		"open to the network": {
			change: func(f *fixture) { f.OpenURLs = []string{"http://10.0.0.1:2379"} },
			want:   "note open-to-network cluster", cause: "Anybody who can connect to http://10.0.0.1:2379", verdict: "etcd prod is healthy: 3 of 3 members serve, 1 may fail.",
		},
		"a CA without key usage": {
			change: func(f *fixture) {
				f.Members[0].Certificates = []trust.Certificate{{Until: f.Now.AddDate(1, 0, 0), CAWithoutKeyUsage: "CN=ca"}}
			},
			want: "note ca-key-usage cluster", cause: "The CA CN=ca has no key usage", verdict: "etcd prod is healthy: 3 of 3 members serve, 1 may fail.",
		},
		"simple tokens": {
			change: func(f *fixture) { f.SimpleTokens = true },
			want:   "note simple-tokens cluster", cause: "each restart of a member invalidates its clients' tokens", verdict: "etcd prod is healthy: 3 of 3 members serve, 1 may fail.",
			command: `openssl genrsa -out jwt.key 2048 ; etcdplay run enable-jwt --var key="$PWD"/jwt.key --var ttl=87600h`,
		},
		"silent": {
			change: func(f *fixture) {
				f.Cluster, f.Members, f.Hosts = world.Cluster{Why: "no endpoint answers"}, nil, nil
			},
			want: "critical unreachable cluster", cause: "No endpoint answers.", verdict: "etcd prod does not answer, so its state is unknown.",
		},
		"silent, and its units are stopped": {
			members: 1,
			change: func(f *fixture) {
				f.Cluster, f.Members = world.Cluster{Why: "no endpoint answers"}, nil
				f.Hosts[0].State = "failed"
			},
			want: "critical unreachable cluster", cause: "No endpoint answers. On the hosts: a (etcd.service has failed).", command: "etcdplay run start-member --var hosts=a",
			verdict: "etcd prod is down: etcd runs on none of its hosts.",
		},
		"silent, and no host has data": {
			members: 1,
			change: func(f *fixture) {
				f.Cluster, f.Members = world.Cluster{Why: "no endpoint answers"}, nil
				f.Hosts[0].State, f.Hosts[0].NoData = "inactive", true
				f.Client.Backups = []engine.BackupPlace{{Name: "nas"}}
			},
			want: "critical unreachable cluster", cause: "it has no data in /var/lib/etcd", command: "etcdplay plan bootstrap ; etcdplay plan restore-v3 --var snapshot=/PATH",
		},
		"refused": {
			change: func(f *fixture) {
				f.Cluster, f.Members, f.Hosts = world.Cluster{Why: "it refuses this program's certificate", Refused: true}, nil, nil
			},
			want: "warning credentials-refused cluster", verdict: "etcd prod refuses access to etcdplay, so its state is unknown.",
		},
		"refused, since all certificates have expired": {
			change: func(f *fixture) {
				f.Certificates = f.Members[0].Certificates[:1]
				f.Certificates[0].Until = now.AddDate(0, 0, -1)
				f.Cluster, f.Members, f.Hosts = world.Cluster{Why: "its certificate is expired", Refused: true}, nil, nil
			},
			want: "critical certificate-expires https://10.0.0.1:2379", cause: "expired on 2026-11-30",
		},
		"refused, since its own certificate has expired": {
			change: func(f *fixture) {
				f.ClientUntil = now.AddDate(0, 0, -1)
				f.Cluster, f.Members, f.Hosts = world.Cluster{Why: "it refuses this program's certificate", Refused: true}, nil, nil
			},
			want: "critical client-certificate-expires cluster",
		},
		"two clusters": {
			change: func(f *fixture) {
				f.Cluster, f.Members, f.Hosts = world.Cluster{Why: "the endpoints belong to different clusters", ID: "c1"}, nil, nil
			},
			want: "critical several-clusters cluster", verdict: "etcd prod is more than one cluster.",
		},
		"removed members serve beside the recovered one": {
			change: func(f *fixture) {
				var old []memberlist.Member
				for i, m := range f.Cluster.Members {
					f.InventoryHosts[i].Member.PeerURLs = m.PeerURLs
					old = append(old, memberlist.Member{PeerURLs: m.PeerURLs})
				}
				f.Cluster, f.Members = world.Cluster{Why: "more than one cluster is running", ID: "c1", Split: true}, nil
				f.Instances = []facts.Instance{{Members: old, Hosts: []string{"b", "c"}}, {Members: old[:1], Hosts: []string{"a"}}}
			},
			want: "critical several-clusters cluster", cause: "The cluster was recovered on a, which has removed the members on b and c.",
		},
		"another cluster": {
			change: func(f *fixture) {
				f.Cluster, f.Members, f.Hosts = world.Cluster{Why: "the inventory expects cluster c0", ID: "c1"}, nil, nil
				f.Client.ID = "0xc0"
			},
			want: "critical wrong-cluster cluster",
		},
		"a member is down": {
			change: func(f *fixture) { f.stop(1) },
			want:   "critical member-down b", cause: "Member b does not serve: on its host, etcd.service has failed. If one more voter fails, the cluster accepts no writes.",
			command: "etcdplay run start-member --var hosts=b ; etcdplay run replace-member --var failed=b",
			verdict: "etcd prod is at risk: 2 of 3 members serve; the next failure stops all writes.",
		},
		"a member is masked": {
			change: func(f *fixture) {
				f.stop(1)
				f.Hosts[1].State, f.Hosts[1].AtBoot, f.Hosts[1].Masked = "inactive", false, "masked-runtime"
			},
			want: "critical member-down b", cause: "on its host, etcd.service is stopped, and masked",
			command: "etcdplay run start-member --var hosts=b ; etcdplay run replace-member --var failed=b",
		},
		"members are masked by a run": {
			change: func(f *fixture) {
				f.leaderless(0)
				for i := 1; i < 3; i++ {
					f.stop(i)
					f.Hosts[i].HeldBy = "r1"
				}
			},
			want: "critical no-quorum cluster", cause: "b and c (etcd.service has failed, masked by run r1 of etcdplay)", command: "etcdplay resume r1",
		},
		"a member of kubeadm is down": {
			change: func(f *fixture) { f.stop(1); f.Hosts[1].Manager = "kubeadm" },
			want:   "critical member-down b", cause: "connection refused",
			command: "ssh core@10.0.0.2 sudo journalctl -u kubelet -n 50 --no-pager ; ssh core@10.0.0.2 sudo tail -n 50 '/var/log/containers/etcd-*.log'",
		},
		"a member is starting": {
			change: func(f *fixture) { f.stop(1); f.Hosts[1].State = "activating" },
			want:   "warning member-down b", cause: "on its host, etcd.service is starting.", command: "ssh core@10.0.0.2 sudo journalctl -u etcd.service -n 50 --no-pager ; etcdplay run start-member --var hosts=b --var restart=true ; etcdplay run replace-member --var failed=b",
		},
		"a member ends after each start": {
			change: func(f *fixture) {
				f.stop(1)
				f.Hosts[1].State, f.Hosts[1].Loops, f.Hosts[1].Failure = "activating", true, "bind: address already in use"
			},
			want: "critical member-down b", cause: "on its host, etcd.service fails soon after each start (bind: address already in use).", command: "etcdplay run start-member --var hosts=b ; etcdplay run replace-member --var failed=b",
		},
		"a refused setting is said once": {
			change: func(f *fixture) {
				f.stop(1)
				f.Hosts[1].Examined = true
				f.Hosts[1].State, f.Hosts[1].Failure = "failed", "failed to verify flags: --election-timeout[60000ms] is too long"
				f.Hosts[1].Evidence.Settings = []string{"election-timeout must be less, in /etc/default/etcd:4"}
			},
			want: "critical member-down b", cause: "etcd.service has failed; election-timeout must be less, in /etc/default/etcd:4.",
		},
		"one of five is down, without an inventory": {
			members: 5, change: func(f *fixture) { f.stop(1); f.hostless() },
			want: "warning member-down b", cause: "Member b does not serve: connection refused.", command: initCommand + " ; etcdplay check",
		},
		"down with its host": {
			members: 5, change: func(f *fixture) {
				f.stop(1)
				f.Hosts[1] = &facts.Host{Name: "b", Why: "host is unreachable", Unread: facts.Unreachable}
			},
			want: "warning member-down b", command: "etcdplay run replace-member --var failed=b --var replacement=HOST",
		},
		"down with its host, and a spare": {
			members: 5, change: func(f *fixture) {
				f.stop(1)
				f.Hosts[1], f.Spares = &facts.Host{Name: "b", Why: "host is unreachable", Unread: facts.Unreachable}, []string{"a", "s"}
			},
			want: "warning member-down b", command: "etcdplay run replace-member --var failed=b --var replacement=s",
		},
		"two are down with their hosts, and the release adds no member beside one of them": {
			members: 5, change: func(f *fixture) {
				f.Spares, f.Cluster.Version = []string{"s"}, "3.5.0"
				for i := range f.Cluster.Members {
					f.Cluster.Members[i].Version = "3.5.29"
				}
				for _, i := range []int{1, 2} {
					f.stop(i)
					f.Hosts[i] = &facts.Host{Name: f.Hosts[i].Name, Why: "host is unreachable", Unread: facts.Unreachable}
				}
			},
			want:    "critical member-down b\ncritical member-down c\nwarning version-insecure a, d and e",
			command: "etcdplay run remove-member --var member=b --var lost=true --var allow_no_tolerance=true",
		},
		"down with its host, and the spare is a machine that was lost before": {
			members: 5, change: func(f *fixture) {
				f.stop(1)
				f.Hosts[1], f.Spares, f.LostSpares = &facts.Host{Name: "b", Why: "host is unreachable", Unread: facts.Unreachable}, []string{"s"}, []string{"s"}
			},
			want: "warning member-down b", command: "etcdplay run remove-member --var member=b --var lost=true --var allow_no_tolerance=true",
		},
		"down with damaged data": {
			members: 5, change: func(f *fixture) {
				f.stop(1)
				f.Hosts[1].Failure = "panic: failed to read WAL, cannot be repaired: walpb: crc mismatch"
			},
			want: "warning member-down b", cause: "etcd.service has failed (panic: failed to read WAL, cannot be repaired: walpb: crc mismatch); its data is damaged or out of date.",
			command: "etcdplay run replace-member --var failed=b",
		},
		"down with a limit on the size of files": {
			members: 5, change: func(f *fixture) {
				f.stop(1)
				f.Hosts[1].Failure = "failed to read WAL, cannot be repaired: file too large"
			},
			want: "warning member-down b", command: "etcdplay run start-member --var hosts=b ; etcdplay run replace-member --var failed=b",
		},
		"down with a limit on open files": {
			members: 5, change: func(f *fixture) {
				f.stop(1)
				f.Hosts[1].Failure = "failed to recover v3 backend from snapshot: too many open files"
			},
			want: "warning member-down b", command: "etcdplay run start-member --var hosts=b ; etcdplay run replace-member --var failed=b",
		},
		"runs, and does not answer": {
			members: 5, change: func(f *fixture) { f.stop(1); f.Hosts[1].State = "active" },
			want: "warning member-down b", cause: "connection refused",
			command: "ssh core@10.0.0.2 sudo journalctl -u etcd.service -n 50 --no-pager ; etcdplay run start-member --var hosts=b --var restart=true ; etcdplay run replace-member --var failed=b",
		},
		"a host of a sandbox is off": {
			members: 5, change: func(f *fixture) {
				f.stop(1)
				f.Hosts[1] = &facts.Host{Name: "b", Why: "host is unreachable", Unread: facts.Unreachable}
				f.InventoryHosts[1].Connection = engine.Connection{Kind: "sandbox", Dir: "/tmp/my sandbox"}
			},
			want: "warning member-down b", cause: "connection refused; its host is unreachable.",
			command: "etcdplay sandbox start b --dir '/tmp/my sandbox' ; etcdplay run replace-member --var failed=b --var replacement=HOST",
		},
		"down, and its disk is full": {
			members: 5, change: func(f *fixture) { f.stop(1); f.Hosts[1].Free = 0 },
			want: "warning member-down b", cause: "the disk with its data is full", command: "ssh core@10.0.0.2 sudo df -h /var/lib/etcd",
		},
		"no quorum": {
			change: func(f *fixture) { f.stop(1); f.stop(2); f.leaderless(0) },
			want:   "critical no-quorum cluster", cause: "1 of 3 voters run, and writes need 2. Down: b and c (etcd.service has failed).",
			command: "etcdplay run start-member --var hosts=b,c",
			verdict: "etcd prod is down: 0 of 3 members serve, and writes need 2.",
		},
		"no quorum, without an inventory": {
			change: func(f *fixture) { f.stop(1); f.stop(2); f.leaderless(0); f.hostless() },
			want:   "critical no-quorum cluster", command: initCommand + " ; etcdplay check",
		},
		"no quorum, and the rest hangs": {
			change: func(f *fixture) {
				f.stop(1)
				f.stop(2)
				f.leaderless(0)
				f.Hosts[1].State, f.Hosts[2].State = "active", "active"
			},
			want: "critical no-leader cluster", command: "ssh core@10.0.0.2 sudo journalctl -u etcd.service -n 50 --no-pager ; ssh core@10.0.0.3 sudo journalctl -u etcd.service -n 50 --no-pager ; etcdplay run start-member --var hosts=b,c --var restart=true",
		},
		"no quorum since a second member was added": {
			members: 2, change: func(f *fixture) {
				f.leaderless(0)
				f.stop(1)
				m := &f.Cluster.Members[1]
				m.Name, m.ClientURLs, m.Why = "", nil, "has not started"
				f.Hosts[1].State, f.Hosts[1].Alone = "inactive", true
			},
			want: "critical no-quorum cluster", cause: "it has never served, but has counted toward the quorum since it was added", command: "",
		},
		"two of three refuse this program": {
			change: func(f *fixture) {
				for i := 1; i < 3; i++ {
					f.Cluster.Members[i].Health, f.Cluster.Members[i].Refused, f.Cluster.Members[i].Version = world.Unhealthy, true, ""
				}
			},
			want:    "warning credentials-refused b\nwarning credentials-refused c",
			verdict: "etcd prod needs attention: 1 of 3 members serve requests from this machine, but the cluster has a quorum.",
		},
		"cut off from two of three": {
			change: func(f *fixture) { f.stop(1); f.stop(2); f.Hosts[1].State, f.Hosts[2].State = "active", "active" },
			want:   "warning member-down b\nwarning member-down c", cause: "it probably serves other clients",
		},
		"kept out by an expired certificate": {
			change: func(f *fixture) {
				shown := f.Members[1].Certificates[1:]
				f.stop(1)
				shown[0].Until, f.Members[1].Certificates = now.AddDate(0, 0, -1), shown
			},
			want: "critical certificate-expires b", cause: "The certificate at https://10.0.0.2:2380 expired on 2026-11-30.",
		},
		"no leader": {
			change: func(f *fixture) { f.leaderless(0); f.leaderless(1); f.leaderless(2) },
			want:   "critical no-leader cluster", cause: "3 voters run, which is enough for a quorum of 2, but there is no leader.",
		},
		"a leader, and no read in time": {
			change: func(f *fixture) {
				for i := range 3 {
					f.leaderless(i)
					f.Cluster.Members[i].Leader = f.Cluster.Members[1].ID
				}
			},
			want: "critical no-leader cluster", cause: "but reads time out, although b is the leader.",
		},
		"no leader, so etcd is not ready": {
			change: func(f *fixture) {
				f.leaderless(0)
				f.stop(1)
				f.stop(2)
				f.Hosts[1].State, f.Hosts[2].State = "activating", "activating"
			},
			want: "critical no-leader cluster", cause: "3 voters run",
		},
		"never started": {
			members: 4,
			change: func(f *fixture) {
				f.stop(3)
				m := &f.Cluster.Members[3]
				m.Name, m.ClientURLs, m.Why, m.Host = "", nil, "has not started", ""
			},
			want: "critical member-not-started 4\nwarning not-a-member d\nnote even-voters cluster\nnote not-in-inventory 4", command: "etcdplay run remove-member --var id=4",
		},
		"data of another cluster": {
			members: 5, change: func(f *fixture) { f.stop(2); f.Cluster.Members[2].Foreign = "c2" },
			want: "warning member-in-other-cluster c", command: "etcdplay run replace-member --var failed=c",
		},
		"a member refuses the login": {
			members: 5, change: func(f *fixture) {
				f.stop(2)
				f.Hosts[2].State = "active"
				f.Cluster.Members[2].Refused, f.Cluster.Members[2].Why = true, "it refuses this program's certificate"
			},
			want: "warning credentials-refused c",
		},
		"a member's certificate has expired": {
			members: 5, change: func(f *fixture) {
				shown := f.Members[2].Certificates
				f.stop(2)
				f.Hosts[2].State, shown[0].Until = "active", now.AddDate(0, 0, -3)
				f.Cluster.Members[2].Refused, f.Members[2].Certificates = true, shown
			},
			want: "critical certificate-expires c", cause: "The certificate at https://10.0.0.3:2379 expired on 2026-11-28.",
		},
		"behind": {
			change: func(f *fixture) { f.Cluster.Members[2].Lag = 5000 },
			want:   "warning member-behind c", cause: "5000 entries", command: "etcdplay run replace-member --var failed=c --var even_if_healthy=true",
		},
		"a learner": {
			members: 4, change: func(f *fixture) { f.Cluster.Members[3].Learner = true },
			want: "warning learner-left d", command: "etcdplay run promote-member --var member=d", verdict: "etcd prod needs attention: 4 of 4 members serve, 1 may fail.",
		},
		"one member":   {members: 1, change: func(*fixture) {}, want: "note no-tolerance cluster", verdict: "etcd prod is healthy: 1 of 1 member serves; the next failure stops all writes."},
		"two members":  {members: 2, change: func(f *fixture) { f.Spares = []string{"s"} }, want: "warning no-tolerance cluster", command: "etcdplay run scale --var new=s"},
		"four members": {members: 4, change: func(*fixture) {}, want: "note even-voters cluster"},
		"no space": {
			change: func(f *fixture) {
				f.Cluster.Alarms = []world.Alarm{{Member: "2", Kind: "NOSPACE"}, {Member: "99", Kind: "NOSPACE"}}
				f.Members[1].Size = 2 << 30
			},
			want: "critical alarm-nospace cluster", cause: "the alarm NOSPACE on b and 99 (no longer a member): the fullest database, on b, uses 2.0 GiB, and its quota is 2.0 GiB.",
			command: "etcdplay run free-space ; etcdplay run configure --var set=quota-backend-bytes=8GiB", verdict: "etcd prod refuses writes: 3 of 3 members serve, 1 may fail.",
		},
		"no space, and only two members": {
			members: 2, change: func(f *fixture) {
				f.Cluster.Alarms, f.Members[1].Size = []world.Alarm{{Member: "2", Kind: "NOSPACE"}}, 2<<30
			},
			want: "critical alarm-nospace cluster\nwarning no-tolerance cluster", command: "etcdplay run free-space --var allow_downtime=true ; etcdplay run configure --var set=quota-backend-bytes=8GiB --var allow_downtime=true",
		},
		"no space, left by a removed member": {
			change: func(f *fixture) { f.Cluster.Alarms = []world.Alarm{{Member: "99", Kind: "NOSPACE"}} },
			want:   "critical alarm-nospace cluster", cause: "uses 600 MiB", command: "etcdplay run disarm-alarm --var alarm=NOSPACE",
		},
		"corrupt": {
			change: func(f *fixture) {
				f.Cluster.Alarms = []world.Alarm{{Member: "2", Kind: "CORRUPT"}}
				f.Data = &examine.Comparison{Revision: 7, Different: []string{"2"}}
			},
			want: "critical data-differs b\ncritical alarm-corrupt cluster", command: "etcdplay run replace-member --var failed=b --var even_if_healthy=true",
		},
		"corrupt, and mended": {
			change: func(f *fixture) {
				f.Cluster.Alarms = []world.Alarm{{Kind: "CORRUPT"}}
				f.Data = &examine.Comparison{Revision: 7, Equal: true}
			},
			want: "critical alarm-corrupt cluster", cause: "the same data now", command: "etcdplay run disarm-alarm --var alarm=CORRUPT",
		},
		"another alarm": {change: func(f *fixture) { f.Cluster.Alarms = []world.Alarm{{Kind: "TOOHOT"}} }, want: "critical alarm-unknown cluster"},
		"equal data":    {change: func(f *fixture) { f.Data = &examine.Comparison{Revision: 7, Equal: true} }},
		"no majority":   {change: func(f *fixture) { f.Data = &examine.Comparison{Revision: 7} }, want: "critical data-differs cluster"},
		"data denied": {change: func(f *fixture) {
			f.Data = &examine.Comparison{Equal: true, Missing: []string{"1", "2", "3"}, Denied: "etcd's user reader lacks the permission"}
		}, want: "note data-not-compared cluster"},
		"data not given": {change: func(f *fixture) { f.Data = &examine.Comparison{Revision: 7, Equal: true, Missing: []string{"3"}} }, want: "note data-not-compared c"},
		"mixed patches": {
			change: func(f *fixture) { f.Cluster.Members[0].Version = "3.7.6" },
			want:   "note versions-differ cluster", cause: "3.7.5 on b and c; 3.7.6 on a",
		},
		"mixed releases": {
			change: func(f *fixture) { f.Cluster.Members[0].Version = "3.6.18" },
			want:   "warning versions-differ cluster\nnote version-loses-data a", command: "etcdplay run upgrade --var to=3.7.5",
		},
		"an old release": {
			members: 1, change: func(f *fixture) { f.Cluster.Members[0].Version = "3.5.1" },
			want:  "critical version-loses-data a\nnote no-tolerance cluster",
			cause: "has a bug: A member that crashes", command: "etcdplay run upgrade --var to=3.5.37 --var allow_downtime=true",
		},
		"an old release of kubeadm": {
			change: func(f *fixture) {
				for i := range f.Cluster.Members {
					f.Cluster.Members[i].Version, f.Hosts[i].Manager = "3.6.4", "kubeadm"
				}
			},
			want: "warning version-loses-data cluster", cause: "It cannot be upgraded to 3.7 safely: Members that run an older 3.6", command: "",
		},
		"unused space": {change: func(f *fixture) { f.Members[0].InUse = 200 << 20 }, want: "note database-fragmented a", cause: "400 MiB", command: "etcdplay run defrag"},
		"near the quota, much unused": {
			change: func(f *fixture) { f.Members[0].Size = 1800 << 20 },
			want:   "warning database-near-quota a", cause: "1.8 GiB, which is 87 % of its quota of 2.0 GiB", command: "etcdplay run defrag",
		},
		"near a small quota": {
			change: func(f *fixture) { f.Members[0].Size, f.Members[0].InUse, f.Members[0].Quota = 15<<20, 3<<20, 16<<20 },
			want:   "warning database-near-quota a", command: "etcdplay run defrag --var min_free=0",
		},
		"near the quota, much history": {
			change: func(f *fixture) {
				f.Members[0].Size, f.Members[0].InUse, f.Members[0].Revisions = 2000<<20, 1900<<20, 1e6
			},
			want: "critical database-near-quota a", command: "etcdplay run free-space",
		},
		"near the quota, only keys": {
			change: func(f *fixture) { f.Members[0].Size, f.Members[0].InUse = 1800<<20, 1700<<20 },
			want:   "warning database-near-quota a", command: `etcdplay run configure --var set=quota-backend-bytes=8GiB ; etcdplay plan free-space`,
		},
		"no quota known": {change: func(f *fixture) { f.Members[0].Size, f.Members[0].InUse, f.Members[0].Quota = 1800<<20, 1700<<20, 0 }},
		"fsync above the advised": {
			change: func(f *fixture) { f.Members[0].Fsync.P99, f.Members[0].Commit.P99 = 20*time.Millisecond, time.Second },
			want:   "note fsync-slow a", cause: "takes up to 20ms to fsync the WAL (99th percentile, since etcd started 4 days ago)", command: "etcdplay run move-leader",
		},
		"fsync above the alert": {change: func(f *fixture) { f.Members[1].Fsync.P99 = 600 * time.Millisecond }, want: "warning fsync-slow b"},
		"fsync far above":       {change: func(f *fixture) { f.Members[1].Fsync.P99 = 2 * time.Second }, want: "critical fsync-slow b"},
		"commit":                {change: func(f *fixture) { f.Members[1].Commit.P99 = 300 * time.Millisecond }, want: "warning commit-slow b"},
		"slow, but just begun":  {change: func(f *fixture) { f.Members[1].Fsync = examine.Latency{P99: time.Second, Count: 30} }},
		"slow network": {
			change: func(f *fixture) {
				f.Members[1].Peers = map[string]examine.Latency{"1": {P99: time.Second, Count: 5000}, "3": {P99: time.Millisecond, Count: 5000}}
			},
			want: "warning peers-slow b", cause: "from b to a",
		},
		"many elections":          {change: func(f *fixture) { f.Members[1].LeaderChanges = 300 }, want: "warning leader-changes cluster", cause: "Member b has seen the leader change 300 times"},
		"leader moved on purpose": {change: func(f *fixture) { f.Members[1].LeaderChanges, f.Members[1].Running = 6, time.Minute }},
		"no figures":              {change: func(f *fixture) { f.Members[1].NoMetrics = "404 Not Found" }, want: "note figures-unread b"},
		"clocks":                  {change: func(f *fixture) { f.Members[1].ClockMin, f.Members[1].ClockMax = 59*time.Second, time.Minute }, want: "warning clocks-differ b, a", cause: "at least 59s ahead"},
		"this machine's clock":    {change: func(f *fixture) { f.addClocks(time.Hour) }},
		"certificates of all": {
			change: func(f *fixture) {
				for i := range f.Members {
					for k := range f.Members[i].Certificates {
						f.Members[i].Certificates[k].Until = now.AddDate(0, 0, 12)
					}
				}
			},
			want: "warning certificate-expires cluster", cause: "6 certificates of all members expire soon: the first, at https://10.0.0.1:2379, expires in 12 days, on 2026-12-13.",
		},
		"certificate, this week": {change: func(f *fixture) { f.Members[0].Certificates[1].Until = now.AddDate(0, 0, 5) }, want: "critical certificate-expires a"},
		"authority": {
			change: func(f *fixture) {
				for i := range f.Members {
					f.Members[i].Certificates[0].AuthorityUntil, f.Members[i].Certificates[1].AuthorityUntil = now.AddDate(0, 0, 20), now.AddDate(0, 0, 20)
				}
			},
			want: "warning authority-expires cluster", cause: "The CA CN=ca expires in 20 days", command: "etcdplay run rotate-ca --var ca_file=NEW_CA_FILE --var ca_key_file=NEW_CA_KEY_FILE",
		},
		"own certificate": {change: func(f *fixture) { f.ClientUntil = now.Add(time.Hour) }, want: "warning client-certificate-expires cluster", cause: "me.pem, expires within a day"},
		"wrong name": {
			change: func(f *fixture) { f.Members[0].Certificates[0].WrongName = "10.0.0.1" },
			want:   "warning certificate-name a", cause: "The certificate at https://10.0.0.1:2379 is not valid for that address, only for 10.0.0.1.",
		},
		"state new": {
			change: func(f *fixture) { f.Hosts[0].NewCluster = "--initial-cluster-state=new in x:1" },
			want:   "note initial-cluster-state-new a", command: `etcdplay run configure --var set=initial-cluster-state=existing`,
		},
		"state new, alone": {change: func(f *fixture) { f.Hosts[0].NewCluster, f.Hosts[0].Alone = "x", true }, want: "warning initial-cluster-state-new a"},
		"forces new":       {change: func(f *fixture) { f.Hosts[0].ForcesNew = "--force-new-cluster" }, want: "critical force-new-cluster a"},
		"not at boot":      {change: func(f *fixture) { f.Hosts[0].AtBoot = false }, want: "warning not-at-boot a", command: "etcdplay run start-member --var hosts=a"},
		"disk nearly full": {change: func(f *fixture) { f.Hosts[0].Free = 500 << 20 }, want: "warning disk-full a", cause: "has 500 MiB left"},
		"disk full":        {change: func(f *fixture) { f.Hosts[0].Free = 1 << 20 }, want: "critical disk-full a"},
		"a host is unread": {change: func(f *fixture) { f.Hosts[0] = &facts.Host{Name: "a", Why: "login failed"} }, want: "warning host-unread a"},
		"hosts are unread for the same reason": {
			change: func(f *fixture) {
				f.Hosts[0], f.Hosts[2] = &facts.Host{Name: "a", Why: "no"}, &facts.Host{Name: "c", Why: "no"}
			},
			want: "warning host-unread a and c", cause: "Could not read a and c (no).",
		},
		"a listed member is none": {
			change: func(f *fixture) { f.InventoryHosts = append(f.InventoryHosts, engine.HostSpec{Name: "x"}) },
			want:   "note not-a-member x", command: "etcdplay run join-member --var new=x",
		},
		"backups": {
			change: func(f *fixture) {
				f.addBackups("offsite", 25*time.Hour, nil)
				f.addBackups("nas", 0, nil)
				f.Backups[1].MaxAge = 0
			},
		},
		"old backups": {
			change: func(f *fixture) {
				f.addBackups("offsite", 27*time.Hour, nil)
				f.addBackups("nas", 0, nil)
				f.Select = []string{"--cluster", "prod"}
			},
			want:    "warning backup-old cluster",
			cause:   "The newest good backup in offsite was taken 27 hours ago, and max_age is 26h. There is no good backup of the cluster in nas.",
			command: "etcdplay run backup --cluster prod",
		},
		"backups of another cluster": {
			change: func(f *fixture) {
				f.addBackups("offsite", time.Hour, nil)
				f.Backups[0].Backups[0].ClusterID = "another"
			},
			want: "warning backup-old cluster", cause: "The backups in offsite do not have the cluster ID",
		},
		"a backup from before a downgrade": {
			change: func(f *fixture) {
				f.addBackups("offsite", time.Hour, nil)
				f.Backups[0].MaxAge, f.Backups[0].Backups[0].Version = 0, "3.8.0"
			},
			want: "warning backup-old cluster", cause: "the members' etcd cannot read it", command: "etcdplay run backup",
		},
		"unverified backup": {
			change: func(f *fixture) {
				f.addBackups("offsite", time.Hour, nil)
				f.Backups[0].Backups[0].Trial = nil
			},
			want: "warning backup-unverified cluster", cause: "The newest backup in offsite is not verified",
		},
		"unverified backup after a verified one": {
			change: func(f *fixture) {
				f.addBackups("offsite", time.Hour, nil)
				newest := f.Backups[0].Backups[0]
				newest.Name, newest.Taken, newest.Trial = "newest", now, nil
				f.Backups[0].Backups = append(f.Backups[0].Backups, newest)
			},
			want: "note backup-unverified cluster",
		},
		"small backup": {
			change: func(f *fixture) {
				f.addBackups("offsite", time.Hour, nil)
				f.Backups[0].Backups[0].SmallerThan = &backup.Larger{Name: "old", TotalKeys: 10}
			},
			want: "warning backup-small cluster", cause: "has 0 keys, and old before it has 10.",
		},
		"recording":           {change: func(f *fixture) { f.addRange(backup.Range{Backup: "b", Until: now.Add(-2 * time.Minute)}) }},
		"recording was ended": {change: func(f *fixture) { f.addRange(backup.Range{Backup: "b", Ended: true}) }},
		"recording begins":    {change: func(f *fixture) { f.addRange(backup.Range{From: now.Add(-time.Minute), Until: now}) }},
		"recording stopped": {
			change: func(f *fixture) {
				f.addRange(backup.Range{Backup: "b", LastRevision: 9, Until: now.Add(-4 * time.Minute)})
			},
			want: "warning recording-stopped cluster", cause: "The continuous backup in nas ended 4 minutes ago, at revision 9.",
		},
		"recording in the future": {
			change: func(f *fixture) { f.addRange(backup.Range{Backup: "b", Until: now.Add(time.Hour)}) },
			want:   "warning recording-stopped cluster", cause: "a clock is wrong",
		},
		"recording without a backup": {
			change: func(f *fixture) { f.addRange(backup.Range{From: now.Add(-time.Hour), Until: now}) },
			want:   "warning recording-unusable cluster", cause: "no backup is among them", command: "etcdplay run backup",
		},
		"a break that one member has shown": {
			change: func(f *fixture) {
				f.Cluster.Members[0].Revision = 5
				f.addBreak(sources.Break{IsUnconfirmed: true})
			},
			want: "warning history-changed cluster", cause: "may have lost writes",
		},
		"unread backups": {
			change: func(f *fixture) { f.addBackups("offsite", 0, errors.New("bucket x: 503\nslow down")) },
			want:   "warning backups-unread cluster", cause: "Backups could not be read: bucket x: 503 slow down.", command: "etcdplay backups",
		},
		"kubeadm runs it":     {change: func(f *fixture) { f.Hosts[0] = &facts.Host{Name: "a", Manager: "kubeadm", Unit: "etcd.service"} }},
		"a spare has no etcd": {change: func(f *fixture) { f.Hosts = append(f.Hosts, &facts.Host{Name: "spare", Unit: "etcd.service"}) }},
	} {
		t.Run(name, func(t *testing.T) {
			f := healthy(max(3, c.members))
			if c.members > 0 {
				f = healthy(c.members)
			}
			c.change(&f)
			f.listSources()
			r := judge(f.Facts)
			var got []string
			for _, found := range r.Findings {
				got = append(got, fmt.Sprintf("%s %s %s", found.Level, found.Code, found.About))
				if found.Cause == "" || found.Cure == "" || !strings.HasSuffix(found.Cause, ".") || !strings.HasSuffix(found.Cure, ".") {
					t.Errorf("%s lacks a sentence: cause %q, cure %q", found.Code, found.Cause, found.Cure)
				}
			}
			if text := strings.Join(got, "\n"); text != c.want {
				t.Fatalf("got  %s\nwant %s", text, c.want)
			}
			if c.want != "" {
				if first := r.Findings[0]; !strings.Contains(first.Cause, c.cause) {
					t.Errorf("cause is %q, want %q in it", first.Cause, c.cause)
				} else if got := strings.Join(listCommands(first), " ; "); c.command != "" && got != c.command {
					t.Errorf("commands are\n%s, want\n%s", got, c.command)
				}
			}
			if c.verdict != "" && r.Verdict != c.verdict {
				t.Errorf("verdict is %q, want %q", r.Verdict, c.verdict)
			}
		})
	}
}

// listCommands returns the commands of a finding, and then those of its further remedies.
func listCommands(f Finding) []string {
	return lists.AppendNew(slices.Clone(f.Commands), lists.Map(f.Remedies, func(r Remedy) string { return r.Command })...)
}

// leaderless lets the member run without a leader.
func (f *fixture) leaderless(i int) {
	m := &f.Cluster.Members[i]
	m.Health, m.Standing, m.Why = world.Unhealthy, world.Leaderless, "serves no linearizable read: no quorum, or too slow"
	f.Cluster.Leader, m.Leader = "", ""
}

// addBackups adds a place whose newest backup has this age; zero means that there is none.
func (f *fixture) addBackups(place string, age time.Duration, err error) {
	b := facts.NewDestination(backup.Contents{Place: engine.BackupPlace{Name: place, MaxAge: 26 * time.Hour}, Err: err})
	if age > 0 {
		b.Backups = []backup.Backup{{State: backup.Complete, Taken: now.Add(-age), Trial: &backup.Trial{}}}
	}
	f.Backups = append(f.Backups, b)
}

func (f *fixture) addRange(r backup.Range) {
	f.addBackups("nas", time.Hour, nil)
	r.Place = "nas"
	f.Backups[0].Ranges = []backup.Range{r}
}

func (f *fixture) addClocks(d time.Duration) {
	for i := range f.Members {
		f.Members[i].ClockMin += d
		f.Members[i].ClockMax += d
	}
}

// TestVersions has the worst known fault of releases.
func TestVersions(t *testing.T) {
	for release, want := range map[string]string{
		"3.7.5": "", "3.6.18": "note version-loses-data|No patch release fixes that", "3.5.37": "note version-loses-data|No patch release fixes that", "3.8.0-alpha.0": "",
		"3.7.1":   "note version-loses-data|Upgrade to 3.7.5",
		"3.6.14":  "note version-loses-data|Upgrade to 3.6.18",
		"3.5.33":  "note version-loses-data|Upgrade to 3.5.37",
		"3.7.0":   "warning version-insecure|Upgrade to 3.7.5",
		"3.6.4":   "warning version-loses-data|Upgrade to 3.6.18",
		"3.5.32":  "warning version-insecure|Upgrade to 3.5.37",
		"3.5.25":  "warning version-insecure|Upgrade to 3.5.37",
		"3.5.2":   "critical version-loses-data|Upgrade to 3.5.37",
		"3.4.45":  "warning version-ended|Upgrade to 3.5.37",
		"3.4.20":  "warning version-loses-data|Upgrade to 3.5.37",
		"3.3.27":  "warning version-ended|Upgrade to the newest patch version first",
		"unknown": "",
	} {
		f := healthy(3)
		for i := range f.Cluster.Members {
			f.Cluster.Members[i].Version = release
		}
		got := ""
		for _, found := range judge(f.Facts).Findings {
			got += fmt.Sprintf("%s %s|%s", found.Level, found.Code, found.Cure)
		}
		if !strings.HasPrefix(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", release, got, want)
		}
	}
}

// TestJudgeTLS: a member with the other scheme than its host is neither a stranger nor one that has moved.
func TestJudgeTLS(t *testing.T) {
	for name, c := range map[string]struct{ listed, stated, cause string }{
		"both URLs":     {"http://10.0.0.1:2380 https://10.0.0.1:2380", "http://10.0.0.1:2380", "peer URL with http for a"},
		"one is left":   {"http://10.0.0.1:2380", "http://10.0.0.1:2380", "peer URL with http for a"},
		"old inventory": {"https://10.0.0.1:2380", "http://10.0.0.1:2380", "inventory lacks https in the peer URLs of a"},
	} {
		f := healthy(3)
		f.Cluster.Members[0].PeerURLs, f.InventoryHosts[0].Member.PeerURLs = strings.Fields(c.listed), []string{c.stated}
		got := judge(f.Facts).Findings
		if len(got) != 1 || got[0].Code != "tls-unfinished" || got[0].IsFault() || !strings.Contains(got[0].Cause, c.cause) || got[0].Commands[0] != "etcdplay run enable-tls" {
			t.Errorf("%s: got %+v, want only tls-unfinished with %q", name, got, c.cause)
		}
	}
}

func TestCodes(t *testing.T) {
	seen := map[string]bool{}
	for _, c := range Codes() {
		if seen[c.Code] || c.Meaning == "" {
			t.Errorf("%s is there twice, or has no meaning", c.Code)
		}
		seen[c.Code] = true
	}
	for _, f := range flaws.All() {
		if !seen[f.Code] || !strings.HasPrefix(f.Source, "https://") {
			t.Errorf("%q has no code or no source", f.What)
		}
	}
}

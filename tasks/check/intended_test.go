package check

import (
	"testing"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
)

// These tests are about clusters whose present state is not the intended one.

const bothPeers = "a=https://10.0.0.1:2380,b=https://10.0.0.2:2380"

// failFirstStart makes the last member one that was added, and has left an empty database.
func (f *fixture) failFirstStart(initialCluster string) *facts.Host {
	last := len(f.Hosts) - 1
	*f.fail(last) = memberdata.Observation{Exists: true, DatabaseUnused: true, IsBlank: true, Problem: "the database is empty"}
	m, h := &f.Cluster.Members[last], f.Hosts[last]
	m.Name, m.ClientURLs, m.Revision, m.Applied = "", nil, 0, 0
	h.Start = facts.Start{Known: true, PeerURLs: m.PeerURLs, InitialCluster: facts.Setting{IsSet: true, Value: initialCluster, At: "/etc/etcd.env:3"}}
	return h
}

func TestFailedFirstStart(t *testing.T) {
	withoutQuorum := func(initialCluster string) (fixture, *facts.Host) {
		f := withData(2)
		h := f.failFirstStart(initialCluster)
		f.leaderless(0)
		f.examine(0)
		return f, h
	}
	f, _ := withoutQuorum(bothPeers)
	f.wantAdvice(t, "Start the members", "damaged|later writes", "start-member")

	f, _ = withoutQuorum(bothPeers + ",c=https://10.0.0.3:2380")
	f.wantAdvice(t, "needs settings.*initial-cluster differs.*/etc/etcd.env:3.*Set initial-cluster to "+bothPeers+",", "later writes", "")

	f, h := withoutQuorum(bothPeers)
	h.NewCluster = "ETCD_INITIAL_CLUSTER_STATE=new"
	f.wantAdvice(t, "call the cluster new", "later writes", "")

	f = withData(3)
	f.failFirstStart(bothPeers)
	f.wantAdvice(t, "cannot join, because its initial-cluster differs", "damaged", "replace-member")
}

func TestSecondClusterWithOnlyKeys(t *testing.T) {
	for ownKeys, c := range map[int64]struct{ says, not string }{
		0: {`c1 has 1 member \(a\), and has no keys.*c2 has 2 members \(b, c\), and has 20 keys.*id = "c2"`, "stop-stray"},
		5: {`and has 5 keys.*stop-stray --var hosts=b,c`, "probably has the wrong"},
	} {
		f := withData(3)
		f.Cluster.Members = f.Cluster.Members[:1]
		for _, host := range []string{"b", "c"} {
			f.Strays = append(f.Strays, facts.Stray{Host: host, ClusterID: "c2", Serves: true})
		}
		f.Rivals = []facts.Instance{
			{ID: "c1", Members: []memberlist.Member{{Name: "a"}}, Keys: ownKeys, IsUnused: ownKeys == 0},
			{ID: "c2", Members: []memberlist.Member{{Name: "b"}, {Name: "c"}}, Keys: 20},
		}
		f.wantAdvice(t, c.says, c.not, "")
	}
}

func TestOpenRunComesFirst(t *testing.T) {
	const resume = "etcdplay resume r1"
	for name, c := range map[string]struct {
		hosts []string // of the run
		steps string
	}{
		"it has removed the member": {[]string{"c"}, resume + "; etcdplay abort r1"},
		"it has worked elsewhere":   {[]string{"a"}, "join-member new=c"},
	} {
		f := withData(3)
		f.stop(2)
		f.Hosts[2].NoData = true
		f.Cluster.Members = f.Cluster.Members[:2]
		f.Runs = []facts.Run{{ID: "r1", Playbook: "replace-member", Open: true, ClusterID: "c1", Hosts: c.hosts}}
		if got := listSteps(f); got != c.steps {
			t.Errorf("%s: got the steps %q, want %q", name, got, c.steps)
		}
		commands := lists.FlatMap(judge(f.Facts).Findings, func(f Finding) []string { return f.Commands })
		if isOnlyResume := len(commands) == 1 && commands[0] == resume; isOnlyResume != (c.hosts[0] == "c") {
			t.Errorf("%s: got the commands %q", name, commands)
		}
	}
}

func TestIneffectiveSetting(t *testing.T) {
	f := withData(3)
	for _, h := range f.Hosts {
		h.Ineffective = []facts.Ineffective{{Setting: "--a=1", Why: "why"}, {Setting: "--b=2", Why: "why"}}
	}
	f.wantAdvice(t, "^note setting-ignored.*On all members, etcd does not use --a=1 and --b=2: why.Correct", "", "")
	f.fail(2)
	f.wantAdvice(t, "warning setting-ignored", "", "start-member")
}

func TestClientURLOfAnotherMember(t *testing.T) {
	f := withData(3)
	f.Cluster.Members[1].ClientURLs = f.Cluster.Members[0].ClientURLs
	f.wantAdvice(t, "^warning member-differs.*Member b advertises the client URL https://10.0.0.1:2379, which belongs to a", "Member a", "")
	for i := range f.Cluster.Members {
		f.Cluster.Members[i].ClientURLs = []string{"https://balancer:2379"}
	}
	f.wantAdvice(t, "^$", "", "")
}

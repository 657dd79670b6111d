package check

import (
	"fmt"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

const manifests = "/etc/kubernetes/manifests"

func underKubeadm(n int) fixture {
	f := healthy(n)
	f.Client.Unit, f.Client.TLS = engine.StaticPod, engine.TLS{OnHosts: true}
	for i := range f.Hosts {
		f.Hosts[i].Unit = engine.StaticPod
		f.Hosts[i].Pod = facts.Pod{Dir: manifests, File: manifests + "/etcd.yaml"}
	}
	return f
}

// TestJudgeManaged expects one finding, with these words in its cause, cure and commands.
func TestJudgeManaged(t *testing.T) {
	underK3s := func(f *fixture) {
		f.Client.Unit = "etcd.service"
		for i := range f.Hosts {
			f.Hosts[i] = &facts.Host{Name: f.Hosts[i].Name, Unit: "etcd.service", Manager: "k3s"}
		}
	}
	for name, c := range map[string]struct {
		change     func(f *fixture)
		want       string
		has, lacks string
	}{
		"healthy": {change: func(*fixture) {}},
		"a second manifest": {
			change: func(f *fixture) { f.Hosts[1].Pod.Rivals = []string{manifests + "/etcd.yaml.bak"} },
			want:   "warning second-manifest b", has: "ssh core@10.0.0.2 sudo mv --backup=numbered " + manifests + "/etcd.yaml.bak /etc/kubernetes/",
		},
		"as after kubeadm upgrade": {
			change: func(f *fixture) {
				for i := range f.Hosts {
					f.Hosts[i].NewCluster, f.Hosts[i].Alone = "no --initial-cluster-state", true
				}
			},
			want: "note initial-cluster-state-new cluster", has: "etcdplay run configure --var set=initial-cluster-state=existing",
		},
		"parked, and it still serves": {
			change: func(f *fixture) { p := &f.Hosts[0].Pod; p.Parked, p.File = true, "/root/etcd.yaml" },
			want:   "warning manifest-parked a", has: "etcdplay run start-member --var hosts=a",
		},
		"parked, and stopped": {
			change: func(f *fixture) {
				f.stop(0)
				p := &f.Hosts[0].Pod
				f.Hosts[0].State, p.Parked, p.File = "inactive", true, "/root/etcd.yaml"
			},
			want: "critical member-down a", has: "the manifest of etcd was moved to /root/etcd.yaml",
		},
		"a lost machine": {
			change: func(f *fixture) {
				f.stop(2)
				f.Hosts[2] = &facts.Host{Name: "c", Why: noAnswer, Unread: facts.TimedOut}
			},
			want: "critical member-down c", has: "Only if the machine is permanently lost: Remove the lost node", lacks: "replace-member",
		},
		"two members": {
			change: func(f *fixture) { *f = underKubeadm(2) },
			want:   "warning no-tolerance cluster", has: "kubeadm token create", lacks: "scale",
		},
		"certificates near their end": {
			change: func(f *fixture) {
				f.Members[1].Certificates[0].Until = now.AddDate(0, 0, 20)
				f.Hosts[1].ClientUntil = now.AddDate(0, 0, 20)
			},
			want: "warning certificate-expires b", has: "etcdplay run renew-certificates --var if_expires_within=720h", lacks: "ca_file",
		},
		"only the client's certificate of one host": {
			change: func(f *fixture) { f.Hosts[2].ClientUntil = now.AddDate(0, 0, -1) },
			want:   "warning client-certificate-expires c", has: "etcdplay run renew-certificates --var if_expires_within=720h",
		},
		"k3s with a member behind": {
			change: func(f *fixture) { underK3s(f); f.Cluster.Members[1].Lag = 1e6 },
			want:   "warning member-behind b", has: "kubectl delete node", lacks: "replace-member",
		},
	} {
		f := underKubeadm(3)
		c.change(&f)
		got, text := "", ""
		for _, found := range judge(f.Facts).Findings {
			got += fmt.Sprintf("%s %s %s", found.Level, found.Code, found.About)
			text += fmt.Sprintln(found.Cause, found.Cure, listCommands(found))
		}
		if got != c.want || !strings.Contains(text, c.has) || c.lacks != "" && strings.Contains(text, c.lacks) {
			t.Errorf("%s: got %s: %swant %s, with %q and without %q", name, got, text, c.want, c.has, c.lacks)
		}
	}
}

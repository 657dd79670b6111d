package check

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/tasks/check/internal/probe"
)

// listFinalSteps returns the remedies that cannot be undone: those that repair may choose, and those that it names.
func listFinalSteps(r Report) (chosen, named []string) {
	for _, f := range r.Faults() {
		for _, r := range f.Remedies {
			if r.Manual {
				named = append(named, r.Playbook)
			} else if r.Playbook != "start-member" {
				chosen = append(chosen, r.Playbook)
			}
		}
	}
	return chosen, named
}

// TestProof has each state of data with each state of a host, on one to all hosts of each size of cluster.
func TestProof(t *testing.T) {
	always := func(string, int, int) bool { return true }
	together := func(data string, hit, size int) bool { return data != "damaged" && (hit > 1 || size == 1) }
	for name, host := range map[string]struct {
		has   probed
		stops func(data string, hit, size int) bool
		says  string
	}{
		"nothing":             {stops: func(string, int, int) bool { return false }},
		"a mount":             {probed{unmounted: probe.Mount{Dir: "/disk", AtBoot: true}}, always, "/disk is not mounted"},
		"a mount with noauto": {probed{unmounted: probe.Mount{Dir: "/disk"}}, always, "/disk is not mounted"},
		"no inodes":           {probed{lacksInodes: true}, always, "inodes"},
		"a hardened unit":     {probed{failedTrial: "it is read-only"}, always, "it is read-only"},
		"another wal-dir":     {probed{otherLogs: []string{"/var/lib/etcd/member/wal"}}, always, "/var/lib/etcd/member/wal"},
		"a copy":              {probed{otherLogs: []string{"/srv/old/wal"}}, together, "/srv/old/wal"},
		"a stray log":         {probed{strayLogs: []string{"/w/1-1.wal"}}, always, "/w/1-1.wal"},
		"a copy, and another mount": {
			probed{otherLogs: []string{"/srv/old/wal"}, setup: probe.Setup{"mount": {Value: "/"}}},
			func(data string, _, _ int) bool { return data != "damaged" }, "/srv/old/wal",
		},
		"an idle disk": {probed{idleDisks: []string{"/dev/sdb"}}, together, "/dev/sdb"},
	} {
		for _, data := range []string{"whole", "damaged", "missing", "without its log"} {
			for _, c := range [][2]int{{1, 1}, {1, 3}, {3, 3}, {1, 5}, {2, 5}, {5, 5}} {
				hit, f := c[0], withData(c[1])
				if f.addBackup(30); hit == c[1] {
					f.cutPower()
				}
				f.Hosts[0].details().setup = probe.Setup{"mount": {Value: "/disk"}}
				for i := c[1] - hit; i < c[1]; i++ {
					h := &f.Hosts[i]
					if hit < c[1] {
						f.fail(i)
					}
					if h.Failure, h.details().probed, h.NoData = "words that nobody knows", host.has, data == "missing"; data == "without its log" {
						h.Evidence.Data.Problem, h.Evidence.Data.Member = "cannot read the log", ""
					} else if data != "whole" {
						damage(h.Evidence.Data)
					}
				}
				r := Judge(f)
				chosen, named := listFinalSteps(r)
				what := fmt.Sprintf("%s, data %s on %d of %d", name, data, hit, c[1])
				switch stops := host.stops(data, hit, c[1]); {
				case (len(chosen) == 0) != (stops || data == "whole"):
					t.Errorf("%s: repair may choose %v", what, chosen)
				case stops && data != "whole" && !slices.ContainsFunc(r.Faults(), func(f Finding) bool { return f.Need != "" && strings.Contains(f.Cause, host.says) }):
					t.Errorf("%s: no finding sends a person to %q: %+v", what, host.says, r.Findings)
				case !stops && len(chosen)+len(named) == 0:
					t.Errorf("%s: the manual way is not named", what)
				}
			}
		}
	}
}

func TestNoRestoreBesideAnIdleDisk(t *testing.T) {
	f := withData(3) // which has begun anew, with the same ID
	f.addBackup(70)
	f.Hosts[1].details().idleDisks = []string{"/dev/sdb"}
	if chosen, named := listFinalSteps(Judge(f)); chosen != nil || named == nil {
		t.Errorf("repair may choose %v, and names %v", chosen, named)
	}
}

func TestClues(t *testing.T) {
	f := withData(3)
	f.fail(1)
	item := func(text string) probe.Item { return probe.Item{Value: text, Text: text} }
	f.Hosts[0].details().setup = probe.Setup{"User": item("User=etcd"), "Nice": item("Nice=1"), "--name": item("name")}
	f.Hosts[2].details().setup = probe.Setup{"User": item("User=root"), "--name": item("name")}
	f.Hosts[1].details().setup = probe.Setup{"User": item("User=root"), "TasksMax": item("TasksMax=1")}
	f.Hosts[1].details().history = probe.History{Errors: []string{"no thread"}, Result: "timeout", Served: now, Changed: []string{"/x.conf"}}
	want := []string{
		"On b, etcd says: no thread.", "On b, systemd's result is timeout.", "On b, unlike on the hosts that serve, etcd has TasksMax=1.",
		"On b, unlike on the hosts that serve, etcd has no --name.", "On b, this has changed since etcd last began to serve: /x.conf.",
	}
	if got := Judge(f).Findings[0].Clues; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCluesWithoutQuorum(t *testing.T) {
	f := withData(3)
	f.fail(1)
	f.fail(2)
	f.Cluster.Members[0].Health = f.Cluster.Members[1].Health
	f.Hosts[0].details().setup = probe.Setup{}
	f.Hosts[1].details().setup = probe.Setup{"TasksMax": {Value: "1", Text: "TasksMax=1"}}
	const want = "On b, unlike on the hosts where etcd has started, etcd has TasksMax=1."
	if got := Judge(f).Findings[0].Clues; !slices.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// One snapshot was restored by hand on each host, which makes clusters of one member with the same IDs.
func TestEqualIDsAreNotOneCluster(t *testing.T) {
	f := withData(2)
	d := f.examine(1)
	d.Member, d.Outline.Members, d.Outline.Revision, f.Cluster.Members = "1", d.Outline.Members[:1], 40, f.Cluster.Members[:1]
	if chosen, named := listFinalSteps(Judge(f)); chosen != nil || named == nil {
		t.Errorf("repair may choose %v, and names %v", chosen, named)
	}
}

func TestMemberAheadIsNotOfferedForReplacement(t *testing.T) {
	f := withData(3)
	setProgress(f.fail(1), 100, 70)
	if chosen, named := listFinalSteps(Judge(f)); chosen != nil || named != nil {
		t.Errorf("repair may choose %v, and names %v", chosen, named)
	}
}

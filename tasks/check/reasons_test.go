package check

import (
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

func TestReasons(t *testing.T) {
	for want, change := range map[string]func(*fixture){
		"Why not start etcd (b): the data is unusable.":                                                                      func(f *fixture) { damage(f.fail(1)) },
		"Why replace the member (b): the member is down. You have to decide, because the data is not proved to be unusable.": func(f *fixture) { f.fail(1) },
		"Why not start etcd (a, b, c): too few voters run or can be started for a quorum.": func(f *fixture) {
			for _, d := range f.cutPower()[1:] {
				damage(d)
			}
		},
	} {
		f := withData(3)
		change(&f)
		if got := judge(f.Facts).Faults()[0].Reasons; !slices.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// TestProofOfLostQuorum has one intact member that waits, and two that are damaged. The proof depends on b.
func TestProofOfLostQuorum(t *testing.T) {
	for name, c := range map[string]struct {
		b        world.HostEvidence
		isProved bool
	}{
		"stopped":             {world.HostEvidence{}, true},
		"starting":            {world.HostEvidence{Running: true, Starting: true}, true},
		"hangs":               {world.HostEvidence{Running: true}, false},
		"something listens":   {world.HostEvidence{Answers: "b:2380"}, false},
		"peer port times out": {world.HostEvidence{Mute: true}, false},
	} {
		f := withData(3)
		for _, d := range f.cutPower()[1:] {
			damage(d)
		}
		f.wait(0)
		f.addBackup(30)
		c.b.Host, c.b.Looked = "b", true
		f.Hosts[1].Activity = &c.b
		got := judge(f.Facts).Faults()[0]
		if len(got.Remedies) != 2 || !got.Remedies[1].Manual {
			t.Fatalf("%s: got %+v, want a recovery and a manual restore", name, got)
		}
		for _, r := range got.Remedies {
			if r.Waits == c.isProved || strings.Contains(r.Cost, "Q12") == c.isProved {
				t.Errorf("%s: got %+v", name, r)
			}
		}
		namesHost := got.Need == NeedHost && slices.Equal(got.Hosts, []string{"b"})
		if namesHost == c.isProved {
			t.Errorf("%s: got the need %q on %v", name, got.Need, got.Hosts)
		}
	}
}

// TestUndecidedQuorumMayPass has two damaged members, of which b is not proved to be down, and an intact member a
// that serves no read.
func TestUndecidedQuorumMayPass(t *testing.T) {
	for name, c := range map[string]struct {
		leaderOfA string
		bRestarts bool
		mayPass   bool
	}{
		"a has not yet noticed that the quorum is lost": {leaderOfA: "1", mayPass: true},
		"b was read between a start and its failure":    {bRestarts: true, mayPass: true},
		"both hang": {},
	} {
		f := withData(3)
		damage(f.fail(1))
		damage(f.fail(2))
		f.examine(0)
		a := &f.Cluster.Members[0]
		a.Health, a.Standing, a.Leader = world.Unhealthy, world.MayServe, c.leaderOfA
		f.Hosts[1].Loops = c.bRestarts
		f.Hosts[1].Activity = &world.HostEvidence{Host: "b", Looked: true, Running: true, Failing: c.bRestarts, Answers: "b:2380"}
		got := judge(f.Facts).Faults()[0]
		if len(got.Remedies) == 0 || !got.Remedies[0].Waits || got.Passing != c.mayPass {
			t.Errorf("%s: got %+v, want a blocked recovery, and Passing %t", name, got, c.mayPass)
		}
	}
}

// TestRemovedByOpenRun has a voter c that a run has stopped. Without c, too few voters have data.
func TestRemovedByOpenRun(t *testing.T) {
	for voters, want := range map[int]string{2: "run", 3: "resume"} {
		f := withData(3)
		damage(f.cutPower()[0])
		run := facts.Run{ID: "r1", Open: true, ClusterID: "c1"}
		for _, h := range f.InventoryHosts[:voters] {
			run.PeerURLs = append(run.PeerURLs, h.Member.PeerURLs...)
		}
		f.Runs, f.Hosts[2].HeldBy = []facts.Run{run}, run.ID
		if _, got, _ := judge(f.Facts).ChooseRemedy(func(Remedy) bool { return false }); got.Verb != want {
			t.Errorf("the run has left %d voters: got %q, want the verb %s", voters, got.Command, want)
		}
	}
}

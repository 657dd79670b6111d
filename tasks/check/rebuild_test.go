package check

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// runOnCopy lets the host b run on a copy of the data of a. Only c is then left as the source of a rebuild.
func (f *fixture) runOnCopy() {
	f.fail(1).Member = "1"
	f.wait(1)
}

func (f *fixture) raiseCorrupt(id string) {
	f.Cluster.Alarms = []world.Alarm{{Member: id, Kind: world.Corrupt}}
}

func (f *fixture) silenceHost(i int) {
	f.stop(i)
	f.Hosts[i] = &facts.Host{Name: f.Hosts[i].Name, Why: noAnswer, Unread: facts.TimedOut}
}

func (f *fixture) damageLeader(id string) {
	f.Cluster.Leader = id
	f.Database.MemberID = id
	f.Database.Damage = "a page is lost"
}

// storeDifference adds a backup that has found other data on this member than on the majority.
func (f *fixture) storeDifference(id string) {
	f.addBackup(30)
	found := now.Add(-time.Hour)
	f.Backups[0].Backups[0].Hashes = sources.HashCheck{
		Attempted:  found,
		Difference: &sources.HashDifference{Time: found, Members: []string{id}, HasMajority: true},
	}
}

// TestRebuildTakesNoSuspectedData: all members get the data of the snapshot, so repair needs a source against which nothing speaks.
func TestRebuildTakesNoSuspectedData(t *testing.T) {
	for name, c := range map[string]struct {
		change   func(f *fixture)
		isChosen bool
	}{
		"no suspicion":                   {func(*fixture) {}, true},
		"an alarm of another member":     {func(f *fixture) { f.raiseCorrupt("1") }, true},
		"an alarm":                       {func(f *fixture) { f.raiseCorrupt("3") }, false},
		"a difference of another member": {func(f *fixture) { f.storeDifference("1") }, true},
		"a difference in a backup":       {func(f *fixture) { f.storeDifference("3") }, false},
		"a difference without majority":  {func(f *fixture) { f.Data = &examine.Comparison{Missing: []string{"2"}} }, false},
		"an alarm of the whole cluster":  {func(f *fixture) { f.raiseCorrupt("") }, false},
		"an alarm beside another member's difference": {
			func(f *fixture) {
				f.raiseCorrupt("3")
				f.Data = &examine.Comparison{Missing: []string{"2"}, Different: []string{"1"}}
			},
			false,
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := withData(3)
			f.runOnCopy()
			c.change(&f)
			r := judge(f.Facts)
			_, next, isChosen := r.ChooseRemedy(func(r Remedy) bool { return r.Playbook != "restore-v3" })
			if isChosen != c.isChosen || isChosen != slices.Contains(next.Vars, "snapshot_on=c") {
				t.Fatalf("repair takes the step %q", next.Command)
			}
			if isChosen {
				return
			}
			down := r.Findings[slices.IndexFunc(r.Findings, func(f Finding) bool { return f.Code == "member-down" })]
			choices := lists.Map(down.Remedies, func(r Remedy) string { return r.Vars[0] })
			if down.Need != NeedData || !slices.Equal(choices, []string{"snapshot_on=a", "snapshot_on=c"}) {
				t.Fatalf("a person is not asked to choose the source: %+v", down)
			}
			if cost := down.Remedies[1].Cost; !strings.HasPrefix(cost, "Only if the data on c is right") {
				t.Errorf("the condition is missing in %q", cost)
			}
		})
	}
}

// TestChoiceOfSourceKeepsLostHosts: the restore needs all hosts that its command does not name as lost.
func TestChoiceOfSourceKeepsLostHosts(t *testing.T) {
	f := withData(5)
	f.runOnCopy()
	f.silenceHost(4)
	f.raiseCorrupt("")
	f.Data = &examine.Comparison{Missing: []string{"2", "5"}, Different: []string{"1"}, Damage: map[string]string{"1": "a page is damaged"}}
	var sources []string
	for _, finding := range judge(f.Facts).Findings {
		for _, r := range lists.Filter(finding.Remedies, func(r Remedy) bool { return r.Playbook == "restore-v3" }) {
			sources = lists.Union(sources, r.Vars[:1])
			if !r.Manual || !slices.Contains(r.Vars, "lost=e") || !strings.Contains(r.Cost, "is right, and e will never come back") {
				t.Errorf("got %q (manual: %t): %s", r.Command, r.Manual, r.Cost)
			}
		}
	}
	if !slices.Equal(sources, []string{"snapshot_on=c", "snapshot_on=d"}) {
		t.Errorf("got %v, want the members that serve an undamaged database", sources)
	}
}

// TestOfferedSources: a person chooses among the voters whose data is not known to be wrong, and each command names the lost hosts.
func TestOfferedSources(t *testing.T) {
	for name, c := range map[string]struct {
		members int
		change  func(f *fixture)
		want    []string // the first two variables of each restore
	}{
		"no majority, and a lost host": {
			3,
			func(f *fixture) {
				f.silenceHost(2)
				f.Data = &examine.Comparison{Missing: []string{"3"}}
			},
			[]string{"snapshot_on=a lost=c", "snapshot_on=b lost=c"},
		},
		"a damaged leader, and no majority": {
			3,
			func(f *fixture) {
				f.damageLeader("3")
				f.Data = &examine.Comparison{}
			},
			[]string{"snapshot_on=a even_if_healthy=true", "snapshot_on=b even_if_healthy=true"},
		},
		"a learner": {
			4,
			func(f *fixture) {
				f.runOnCopy()
				f.raiseCorrupt("")
				f.Cluster.Members[3].Learner = true
			},
			[]string{"snapshot_on=a even_if_healthy=true", "snapshot_on=c even_if_healthy=true"},
		},
	} {
		f := withData(c.members)
		c.change(&f)
		var got []string
		for _, finding := range judge(f.Facts).Findings {
			for _, r := range lists.Filter(finding.Remedies, func(r Remedy) bool { return r.Playbook == "restore-v3" }) {
				got = lists.Union(got, []string{strings.Join(r.Vars[:2], " ")})
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// TestDamagedLeaderStopsRepair: a member that starts or joins may get a copy of the leader's database.
func TestDamagedLeaderStopsRepair(t *testing.T) {
	for name, c := range map[string]struct {
		change func(f *fixture)
		hosts  string // to stop
	}{
		"a stopped member":           {func(f *fixture) { f.stop(1) }, "a,b,c"},
		"a copy of another's data":   {(*fixture).runOnCopy, "a,b,c"},
		"a member that has the keys": {func(f *fixture) { f.Data = &examine.Comparison{Different: []string{"1"}} }, "a,b,c"},
		"a lost host":                {func(f *fixture) { f.silenceHost(1) }, "a,c"},
	} {
		f := withData(3)
		c.change(&f)
		f.damageLeader("3")
		r := judge(f.Facts)
		if _, next, isChosen := r.ChooseRemedy(func(Remedy) bool { return false }); isChosen {
			t.Errorf("%s: repair takes the step %q", name, next.Command)
		}
		got := lists.FlatMap(r.Findings, func(f Finding) []string { return f.Commands })
		got = lists.Filter(got, func(command string) bool { return strings.HasPrefix(command, "etcdplay run") })
		if want := "etcdplay run stop-member --var hosts=" + c.hosts + " --var allow_downtime=true"; !slices.Equal(got, []string{want}) {
			t.Errorf("%s: got the commands %q, want only %q", name, got, want)
		}
	}
}

// TestOriginalOfACopyIsNoNetworkFault: the copy takes the leader's connection from the original.
func TestOriginalOfACopyIsNoNetworkFault(t *testing.T) {
	drills := readRecordings(t)
	name := "seed=9 members=3 release=3.6 promoted=0 debian=false tls=false auth=false id=true cut=false " +
		"faults=data-of-other-member@1+database-missing@3 (the copied member does not serve)"
	r := judge(drills[name][0])
	original := r.Findings[slices.IndexFunc(r.Findings, func(f Finding) bool { return f.Passing })]
	if !strings.Contains(original.Cause, "etcd on demo-etcd-1 runs on a copy of its data") || strings.Contains(original.Cure, "network") {
		t.Errorf("got %q and %q", original.Cause, original.Cure)
	}
}

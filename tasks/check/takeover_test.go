package check

import (
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/host/nextstart"
)

// leave adds the left run r1, which has masked these hosts.
func (f *fixture) leave(playbook string, masked ...int) *facts.LeftRun {
	f.Runs = []facts.Run{{ID: "r1", Playbook: playbook, Intent: facts.GuessIntent(playbook, []string{"c"})}}
	f.LeftRuns = []facts.LeftRun{{ID: "r1", Playbook: playbook, User: "ada", Machine: "laptop", Hosts: []string{"c"}}}
	for _, i := range masked {
		f.Hosts[i].HeldBy = "r1"
	}
	return &f.LeftRuns[0]
}

func (f *fixture) removeLast() {
	f.stop(2)
	f.Hosts[2].NoData = true
	f.Cluster.Members = f.Cluster.Members[:2]
}

// swapFirst stops a restore after it has replaced the data on a.
func (f *fixture) swapFirst(points ...string) {
	f.cutPower()[0].Cluster = "c2"
	f.leave("restore-v3", 0, 1, 2)
	f.Hosts[0].RestoredBy = "r1"
	f.Hosts[0].RestorePoints = points
}

// changeLast leaves a setting changed in the files of c. Its etcd runs without the pending settings.
func (f *fixture) changeLast(playbook, setting string, pending ...string) {
	f.leave(playbook)
	f.Hosts[2].Leftovers = facts.Leftovers{Run: "r1", Settings: []string{setting}}
	f.Hosts[2].Next = &nextstart.NextStart{}
	f.Hosts[2].Next.Settings = pending
}

func TestTakeover(t *testing.T) {
	const takes = " --take-over r1"
	unread := func(f *fixture, i int) {
		f.Hosts[i] = &facts.Host{Name: f.Hosts[i].Name, Why: noAnswer, Unread: facts.TimedOut}
	}
	for _, c := range []struct {
		name   string
		change func(*fixture)
		want   string // the first step of repair
	}{
		{"no fault", func(f *fixture) { f.leave("configure") }, ""},
		{"a fault elsewhere", func(f *fixture) { f.fail(1); f.leave("configure") }, "start-member hosts=b"},
		{"a mask without a note", func(f *fixture) { f.fail(2); f.Hosts[2].HeldBy = "r1" }, ""},
		{"masked for a replacement", func(f *fixture) { f.fail(2); f.leave("replace-member", 2) }, "start-member hosts=c left_by=r1" + takes},
		{"removed for a replacement", func(f *fixture) { f.removeLast(); f.leave("replace-member", 2) }, "join-member new=c" + takes},
		{"a later step", func(f *fixture) { f.removeLast(); f.leave("replace-member", 2).IsTakenOver = true }, "join-member new=c"},
		{"removed on purpose", func(f *fixture) { f.removeLast(); f.leave("remove-member", 2) }, ""},
		{"masked for a removal", func(f *fixture) { f.fail(2); f.leave("remove-member", 2) }, ""},
		{"masked by a site's playbook", func(f *fixture) { f.fail(2); f.leave("retire", 2) }, ""},
		{"masked by a site's playbook that starts it again", func(f *fixture) {
			f.fail(2)
			f.leave("swap-disk", 2)
			f.Runs[0].Intent.Starts = []string{"c"}
		}, "start-member hosts=c left_by=r1" + takes},
		{"stopped on purpose", func(f *fixture) { f.fail(2); f.leave("stop-member") }, ""},
		{"left out of a restore", func(f *fixture) { f.removeLast(); f.leave("restore-v3", 2).NewMembers = []string{"a", "b"} }, ""},
		{"stopped for a restore", func(f *fixture) { f.cutPower(); f.leave("restore-v3", 0, 1, 2) }, "start-member hosts=a,b,c left_by=r1" + takes},
		{"half restored", func(f *fixture) { f.swapFirst("r1") }, "undo-restore run=r1" + takes},
		{"half restored, and a host is off", func(f *fixture) { f.swapFirst("r1"); unread(f, 2) }, ""},
		{
			"half restored, without a way back", func(f *fixture) { f.swapFirst(); f.Hosts[0].DataDir = "/d" },
			"restore-v3 snapshot=/d/member/snap/db snapshot_on=a snapshot_from_data_dir=true" + takes,
		},
		{"the survivor is stopped", func(f *fixture) { f.cutPower(); f.leave("force-new-cluster-v2", 1, 2) }, "start-member hosts=a" + takes},
		{"the survivor is off", func(f *fixture) { f.cutPower(); f.leave("force-new-cluster-v2", 1, 2); unread(f, 0) }, ""},
		{"new settings in use", func(f *fixture) { f.changeLast("configure", "pre-vote") }, "start-member hosts=c left_by=r1 left_files=keep" + takes},
		{"new settings untried", func(f *fixture) { f.changeLast("configure", "pre-vote", "pre-vote") }, "start-member hosts=c left_by=r1 left_files=revert" + takes},
		{"a temporary setting", func(f *fixture) { f.changeLast("upgrade", "snapshot-count") }, "start-member hosts=c left_by=r1 left_files=revert" + takes},
		{"settings that go with the member list", func(f *fixture) { f.changeLast("enable-tls", "listen-peer-urls", "listen-peer-urls") }, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := withData(3)
			c.change(&f)
			r := judge(f.Facts)
			_, step, _ := r.ChooseRemedy(func(Remedy) bool { return false })
			if got := strings.NewReplacer("etcdplay run ", "", "--var ", "").Replace(step.Command); got != c.want {
				t.Errorf("got  %s\nwant %s\nfindings: %+v", got, c.want, r.Findings)
			}
		})
	}
}

func TestLeftRunIsNamed(t *testing.T) {
	f := withData(3)
	run := f.leave("configure")
	run.HasHooks, run.HasSiteSteps = true, true
	r := judge(f.Facts)
	i := slices.IndexFunc(r.Findings, func(f Finding) bool { return f.Code == "run-elsewhere" })
	if i < 0 || r.Level != Note {
		t.Fatalf("got %+v, want a note about the run", r.Findings)
	}
	for _, want := range []string{"r1 (configure)", "ada", "laptop", "steps of your own", "hooks"} {
		if got := r.Findings[i].Cause; !strings.Contains(got, want) {
			t.Errorf("got %q, want %q in it", got, want)
		}
	}
}

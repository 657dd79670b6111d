package check

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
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
		has   facts.Host
		stops func(data string, hit, size int) bool
		says  string
	}{
		"nothing":             {stops: func(string, int, int) bool { return false }},
		"a mount":             {facts.Host{Unmounted: facts.Mount{Dir: "/disk", AtBoot: true}}, always, "/disk is not mounted"},
		"a mount with noauto": {facts.Host{Unmounted: facts.Mount{Dir: "/disk"}}, always, "/disk is not mounted"},
		"no inodes":           {facts.Host{LacksInodes: true}, always, "inodes"},
		"a hardened unit":     {facts.Host{Confined: "it is read-only"}, always, "it is read-only"},
		"another wal-dir":     {facts.Host{OtherWALs: []string{"/var/lib/etcd/member/wal"}}, always, "/var/lib/etcd/member/wal"},
		"a copy":              {facts.Host{OtherWALs: []string{"/srv/old/wal"}}, together, "/srv/old/wal"},
		"moved data":          {facts.Host{IsMoved: true, MovedTo: "/ssd/etcd"}, always, "/ssd/etcd"},
		"an empty marker":     {facts.Host{IsMoved: true}, always, "move-data"},
		"a busy host":         {facts.Host{NotRead: timedOut(facts.HostProbes, "b")}, always, "in time"},
		"a broken wrapper":    {facts.Host{BrokenCommand: "/bin/wrapper"}, always, "/bin/wrapper"},
		"a stray log":         {facts.Host{StrayWALFiles: []string{"/w/1-1.wal"}}, always, "/w/1-1.wal"},
		"a copy, and another mount": {
			facts.Host{OtherWALs: []string{"/srv/old/wal"}, Setup: facts.Setup{"mount": {Value: "/"}}},
			func(data string, _, _ int) bool { return data != "damaged" }, "/srv/old/wal",
		},
		"an idle disk": {facts.Host{IdleDisks: []string{"/dev/sdb"}}, together, "/dev/sdb"},
	} {
		for _, data := range []string{"whole", "damaged", "missing", "without its log"} {
			for _, c := range [][2]int{{1, 1}, {1, 3}, {3, 3}, {1, 5}, {2, 5}, {5, 5}} {
				hit, f := c[0], withData(c[1])
				if f.addBackup(30); hit == c[1] {
					f.cutPower()
				}
				f.Hosts[0].Setup = facts.Setup{"mount": {Value: "/disk"}}
				for i := c[1] - hit; i < c[1]; i++ {
					h := f.Hosts[i]
					if hit < c[1] {
						f.fail(i)
					}
					h.Failure, h.NoData = "words that nobody knows", data == "missing"
					setProbed(h, host.has)
					if data == "without its log" {
						h.Evidence.Data.Problem, h.Evidence.Data.Member = "cannot read the log", ""
					} else if data != "whole" {
						damage(h.Evidence.Data)
					}
				}
				r := judge(f.Facts)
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
	f.Hosts[1].IdleDisks = []string{"/dev/sdb"}
	if chosen, named := listFinalSteps(judge(f.Facts)); chosen != nil || named == nil {
		t.Errorf("repair may choose %v, and names %v", chosen, named)
	}
}

// The others have begun anew, with the same IDs. Once they are back on their data, a new member would be a stranger.
func TestNoReplacementInAWrongCluster(t *testing.T) {
	for name, c := range map[string]struct {
		backup    int64
		elsewhere int
		replaces  bool
	}{"a backup has more": {70, 0, false}, "all have left data": {30, 2, false}, "one has left data": {30, 1, true}} {
		f := withData(3)
		f.addBackup(c.backup)
		damage(f.fail(2))
		for i := range c.elsewhere {
			f.Hosts[i].OtherDataDir, f.Hosts[i].LeftData = "etcd uses /new", true
		}
		chosen, named := listFinalSteps(judge(f.Facts))
		if slices.Contains(chosen, "replace-member") != c.replaces || slices.Contains(named, "replace-member") == c.replaces {
			t.Errorf("%s: repair may choose %v, and names %v", name, chosen, named)
		}
	}
}

func TestClues(t *testing.T) {
	f := withData(3)
	f.fail(1)
	item := func(text string) facts.Item { return facts.Item{Value: text, Text: text} }
	f.Hosts[0].Setup = facts.Setup{"User": item("User=etcd"), "Nice": item("Nice=1"), "--name": item("name")}
	f.Hosts[2].Setup = facts.Setup{"User": item("User=root"), "--name": item("name")}
	f.Hosts[1].Setup = facts.Setup{"User": item("User=root"), "TasksMax": item("TasksMax=1")}
	f.Hosts[1].Journal = facts.Journal{Errors: []string{"no thread"}, Result: "timeout", Served: now, Changed: []string{"/x.conf"}}
	want := []string{
		"On b, etcd says: no thread.", "On b, systemd's result is timeout.", "On b, unlike on the hosts that serve, etcd has TasksMax=1.",
		"On b, unlike on the hosts that serve, etcd has no --name.", "On b, these files have changed since etcd last started to serve: /x.conf.",
	}
	if got := judge(f.Facts).Findings[0].Clues; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCluesOfMembersApart(t *testing.T) {
	f := healthy(3)
	f.connect("23", "1", "1")
	f.Hosts[0].Setup = facts.Setup{}
	f.Hosts[1].Setup = facts.Setup{"$HTTP_PROXY": {Value: "x", Text: "the variable HTTP_PROXY"}}
	const want = "On b, unlike on the hosts that serve, etcd has the variable HTTP_PROXY."
	if got := judge(f.Facts).Findings[0].Clues; !slices.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestCluesWithoutQuorum(t *testing.T) {
	f := withData(3)
	f.fail(1)
	f.fail(2)
	f.Cluster.Members[0].Health = f.Cluster.Members[1].Health
	f.Hosts[0].Setup = facts.Setup{}
	f.Hosts[1].Setup = facts.Setup{"TasksMax": {Value: "1", Text: "TasksMax=1"}}
	const want = "On b, unlike on the hosts where etcd has started, etcd has TasksMax=1."
	if got := judge(f.Facts).Findings[0].Clues; !slices.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// One snapshot was restored by hand on each host, which makes clusters of one member with the same IDs.
func TestEqualIDsAreNotOneCluster(t *testing.T) {
	f := withData(2)
	d := f.examine(1)
	d.Member, d.Outline.Members, d.Outline.Revision, f.Cluster.Members = "1", d.Outline.Members[:1], 40, f.Cluster.Members[:1]
	if chosen, named := listFinalSteps(judge(f.Facts)); chosen != nil || named == nil {
		t.Errorf("repair may choose %v, and names %v", chosen, named)
	}
}

func TestMemberAheadIsNotOfferedForReplacement(t *testing.T) {
	f := withData(3)
	setProgress(f.fail(1), 100, 70)
	if chosen, named := listFinalSteps(judge(f.Facts)); chosen != nil || named != nil {
		t.Errorf("repair may choose %v, and names %v", chosen, named)
	}
}

// The members have begun anew, and the disks with the true data were then mounted over their files.
func TestDataUnderRunningMembers(t *testing.T) {
	for _, size := range []int{1, 3} {
		f := withData(size)
		for i := range f.Hosts {
			f.Hosts[i].Process, f.Hosts[i].Lost, f.Hosts[i].Displaced = &facts.Process{ShowsFiles: true}, "it is covered", true
		}
		if chosen, named := listFinalSteps(judge(f.Facts)); chosen != nil || named == nil {
			t.Errorf("%d members: repair may choose %v, and names %v", size, chosen, named)
		}
	}
}

func TestLostPassword(t *testing.T) {
	f := withData(5)
	f.fail(1)
	damage(f.fail(2))
	f.Cluster, f.Members, f.Client.Auth.Username = world.Cluster{Refused: true, Why: "etcd refuses the login"}, nil, "root"
	var got []string
	for _, found := range judge(f.Facts).Findings {
		got = append(got, fmt.Sprint(oneLine(found), found.Commands, strings.Contains(found.Cure, "If the password is lost")))
	}
	want := []string{
		"warning member-down b[ssh core@10.0.0.2 sudo systemctl restart etcd.service] false", "warning member-down c[] false",
		"warning credentials-refused cluster[] true",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// The data is damaged, and the unit has a line that the other hosts lack.
func TestUntriedUnit(t *testing.T) {
	for name, c := range map[string]struct {
		item, file, changed, failure string
		exitCode                     int
		replaces                     bool
	}{
		"etcd was not reached":      {item: "ExecStartPre", changed: "/x.conf"},
		"etcd has served with it":   {item: "ExecStartPre", changed: "/other", replaces: true},
		"etcd has reached its data": {item: "ExecStartPre", changed: "/x.conf", exitCode: 2, replaces: true},
		"a run has masked it":       {item: "ConditionPathExists", file: world.MaskDropin, changed: world.MaskDropin, replaces: true},
		"an address of its own":     {item: "--listen-peer-urls", changed: "/x.conf", replaces: true},
		"etcd refuses that":         {item: "--listen-peer-urls", changed: "/x.conf", exitCode: 1, failure: "cannot assign requested address"},
	} {
		f := withData(3)
		damage(f.fail(1))
		h := f.Hosts[1]
		f.Hosts[0].Setup, h.ExitCode, h.Failure = facts.Setup{}, c.exitCode, c.failure
		h.Setup = facts.Setup{c.item: {Value: "x", Text: c.item, File: cmp.Or(c.file, "/x.conf")}}
		h.Journal = facts.Journal{Changed: []string{c.changed}}
		if chosen, _ := listFinalSteps(judge(f.Facts)); (chosen != nil) != c.replaces {
			t.Errorf("%s: repair may choose %v", name, chosen)
		}
	}
}

func TestCluesRepeatNoCause(t *testing.T) {
	f := withData(3)
	f.fail(1)
	const named, other = "ETCD_LOG_LEVEL=loud in /etc/default/etcd:3", "ETCD_METRICS=basic in /etc/default/etcd:3"
	f.Hosts[1].Evidence.Settings = []string{"etcd refuses " + named + ": write one of debug, info"}
	f.Hosts[0].Setup = facts.Setup{}
	f.Hosts[1].Setup = facts.Setup{"--log-level": {Value: "loud", Text: named}, "--metrics": {Value: "basic", Text: other}}
	f.Hosts[1].Journal = facts.Journal{Served: now, Changed: []string{"/etc/default/etcd", "/x.conf"}}
	want := []string{"On b, unlike on the hosts that serve, etcd has " + other + ".", "On b, these files have changed since etcd last started to serve: /x.conf."}
	if got := judge(f.Facts).Findings[0]; !slices.Equal(got.Clues, want) || !strings.Contains(got.Cause, named) {
		t.Errorf("got %q after %q, want %q", got.Clues, got.Cause, want)
	}
}

func TestDownWithoutConnection(t *testing.T) {
	f := withData(3)
	f.fail(1)
	f.InventoryHosts[1].Connection.Kind, f.Hosts[1] = "none", &facts.Host{Name: "b", Why: "etcdplay does not log in there"}
	if got, want := judge(f.Facts).Findings[0].Cure, "Check whether its host and etcd are running."; !strings.HasPrefix(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestJudgeUnownedDown offers no start or replacement for a member that hangs outside its unit.
func TestJudgeUnownedDown(t *testing.T) {
	f := healthy(3)
	f.stop(1)
	f.Hosts[1].Process, f.Hosts[1].OutsideUnit = &facts.Process{PID: 7}, "etcd runs as process 7"
	if found := judge(f.Facts).Findings[0]; oneLine(found) != "critical member-down b, needs settings [b]" || !strings.Contains(found.Cause, "process 7") {
		t.Errorf("got %s: %s", oneLine(found), found.Cause)
	}
}

// setProbed gives a host what the probes have found on another.
func setProbed(h *facts.Host, found facts.Host) {
	h.Unmounted, h.LacksInodes, h.IdleDisks = found.Unmounted, found.LacksInodes, found.IdleDisks
	h.OtherWALs, h.StrayWALFiles, h.Setup = found.OtherWALs, found.StrayWALFiles, found.Setup
	h.IsMoved, h.MovedTo = found.IsMoved, found.MovedTo
	h.Confined, h.BrokenCommand, h.NotRead = found.Confined, found.BrokenCommand, found.NotRead
}

func TestEachDoubtHasItsFix(t *testing.T) {
	f := withData(3)
	f.addBackup(30)
	for _, d := range f.cutPower() {
		damage(d)
	}
	f.Hosts[0].StrayWALFiles = []string{"/w/1-1.wal"}
	f.Hosts[1].BrokenCommand = "/bin/wrapper"
	f.Hosts[2].StrayWALFiles = []string{"/w/2-2.wal"}
	got := judge(f.Facts).Faults()[0]
	if want := "On a and c: Move it out of the WAL directory. On b: Reinstall it."; got.Cure != want {
		t.Errorf("got %q, want %q", got.Cure, want)
	}
	if got.Need != NeedDisk || !slices.Equal(got.Hosts, []string{"a", "c"}) {
		t.Errorf("got the need %s on %v, want disk on a and c", got.Need, got.Hosts)
	}
}

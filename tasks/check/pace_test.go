package check

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/pace"
)

const (
	window = 10 * time.Second
	ms     = time.Millisecond
)

// syncs returns etcd's histogram for so many syncs of each duration.
func syncs(counts map[time.Duration]uint64) (h pace.Histogram) {
	for bound := ms; bound < 10*time.Second; bound *= 2 {
		h.Buckets = append(h.Buckets, pace.Bucket{Bound: bound})
	}
	for took, count := range counts {
		h.Count += count
		h.Sum += took * time.Duration(count)
		for i, b := range h.Buckets {
			if took <= b.Bound {
				h.Buckets[i].Count += count
			}
		}
	}
	return h
}

// watched returns a healthy cluster with the window of a fast one. The leader is a.
func watched() fixture {
	f := healthy(3)
	f.Pace = facts.Pace{Window: window, Members: map[string]pace.Change{}, Writes: map[string]facts.Writes{}, Activity: map[string]*facts.Activity{}}
	for i, m := range f.Cluster.Members {
		fast := syncs(map[time.Duration]uint64{2 * ms: 300})
		f.Pace.Members[m.ID] = pace.Change{Window: window, Fsync: fast, Commit: fast, Requests: map[string]int64{"Put": 100}}
		f.Pace.Writes[m.ID] = facts.Writes{Took: []time.Duration{3 * ms, 4 * ms}}
		f.Pace.Activity[m.Host] = &facts.Activity{Window: window, Heartbeat: 100 * ms, CPU: facts.CPU{Ran: 300 * ms, Waited: 20 * ms}}
		f.Hosts[i].Process = &facts.Process{PID: 70, Began: now.Add(-time.Hour)}
		f.Hosts[i].Journal.Served = now.Add(-time.Minute)
	}
	f.link("a", "b", facts.Link{Segments: 900})
	f.link("a", "c", facts.Link{Segments: 900})
	f.link("b", "c", facts.Link{Segments: 20})
	return f
}

func (f *fixture) link(from, to string, l facts.Link) {
	a := f.Pace.Activity[from]
	l.To = to
	l.Flows = true
	a.Links = append(lists.Filter(a.Links, func(other facts.Link) bool { return other.To != to }), l)
}

func (f *fixture) changeOf(id string, edit func(*pace.Change)) {
	c := f.Pace.Members[id]
	edit(&c)
	f.Pace.Members[id] = c
}

func (f *fixture) slowDisk(id string, took time.Duration) {
	f.changeOf(id, func(c *pace.Change) { c.Fsync = syncs(map[time.Duration]uint64{took: 30}) })
}

func (f *fixture) slowWrites(took time.Duration, ids ...string) {
	for _, id := range ids {
		f.Pace.Writes[id] = facts.Writes{Took: []time.Duration{took, took}}
	}
}

// hang lets the member with this index run without serving.
func (f *fixture) hang(i int) {
	m := &f.Cluster.Members[i]
	m.Health, m.Standing, m.Why = world.Unhealthy, world.MayServe, "serves no linearizable read"
	f.Pace.Writes = nil
}

func summarize(r Report) string {
	return strings.Join(lists.Map(r.Findings, func(f Finding) string { return fmt.Sprint(f.Level, " ", f.Code, " ", f.About) }), "; ")
}

func TestWhySlow(t *testing.T) {
	for name, c := range map[string]struct {
		change               func(f *fixture)
		want, verdict, cause string
	}{
		"fast":   {change: func(*fixture) {}, verdict: "is not slow"},
		"upkeep": {change: func(f *fixture) { f.Hosts[0].NewCluster, f.Hosts[0].Alone = "x", true }, verdict: "is not slow"},
		"one outlier": {change: func(f *fixture) {
			f.changeOf("1", func(c *pace.Change) { c.Fsync = syncs(map[time.Duration]uint64{2 * ms: 60, 90 * ms: 1}) })
		}},
		"slow last week": {
			change: func(f *fixture) { f.Members[1].Fsync.P99 = 2 * time.Second },
			want:   "note fsync-slow b", verdict: "is not slow",
		},
		"a busy host that nobody notices": {change: func(f *fixture) { f.Pace.Activity["b"].CPU.Waited = window }},
		"disk": {
			change: func(f *fixture) { f.slowDisk("3", 200*ms); f.slowDisk("1", 15*ms) },
			want:   "warning fsync-slow c; warning fsync-slow a", verdict: "is slow: the disk of c is too slow", cause: "takes 200ms on average",
		},
		"commits": {
			change: func(f *fixture) {
				f.changeOf("2", func(c *pace.Change) { c.Commit = syncs(map[time.Duration]uint64{90 * ms: 20}) })
			},
			want: "warning commit-slow b", cause: "etcd recommends at most 25ms",
		},
		"neighbour": {
			change: func(f *fixture) {
				f.slowDisk("2", 80*ms)
				f.Pace.Activity["b"].Disk = facts.Disk{Device: "sda", Written: 90 << 20, ByEtcd: 1 << 20, Writers: []facts.Usage{{PID: 9, Name: "tar", Amount: 80 << 20}}}
			},
			want: "warning disk-busy b", cause: "tar (PID 9) writes 8.0 MiB/s",
		},
		"a writer on another disk": {
			change: func(f *fixture) {
				f.slowDisk("2", 80*ms)
				f.Pace.Activity["b"].Disk = facts.Disk{Device: "sda", Written: 2 << 20, ByEtcd: 1 << 20, Writers: []facts.Usage{{Amount: 80 << 20}}}
			},
			want: "warning fsync-slow b",
		},
		"a quota, which also lengthens fsyncs": {
			change: func(f *fixture) {
				f.Pace.Activity["c"].CPU = facts.CPU{Ran: 200 * ms, Quota: 0.02, Throttled: 0.9}
				f.slowDisk("3", 30*ms)
				f.slowWrites(200*ms, "3")
			},
			want: "warning cpu-short c; note fsync-slow c", cause: "quota of 2% of one CPU",
		},
		"a crowded host, which looks like a slow disk": {
			change: func(f *fixture) { f.Pace.Activity["b"].CPU.Waited = window; f.slowDisk("2", 15*ms) },
			want:   "warning cpu-short b; note fsync-slow b",
		},
		"a slow disk on a crowded host": {
			change: func(f *fixture) {
				f.Pace.Activity["b"].CPU.Waited = window / 2
				f.slowDisk("2", 300*ms)
				f.slowWrites(400*ms, "2")
			},
			want: "warning fsync-slow b; warning cpu-short b",
		},
		"steal": {
			change: func(f *fixture) { f.Pace.Activity["b"].CPU.Steal = 0.4; f.slowWrites(200*ms, "2") },
			want:   "warning cpu-short b", cause: "the hypervisor took 40%",
		},
		"swap": {
			change: func(f *fixture) {
				f.Pace.Activity["b"].Memory = facts.Memory{MajorFaults: 9000, Swapped: 1 << 30}
				f.slowWrites(200*ms, "2")
			},
			want: "warning memory-short b", cause: "1.0 GiB in swap",
		},
		"the leader loses packets": {
			change: func(f *fixture) {
				f.link("a", "b", facts.Link{Segments: 500, Resent: 50})
				f.link("a", "c", facts.Link{Segments: 500, Resent: 40})
			},
			want: "warning packets-lost a", cause: "10% of the TCP segments",
		},
		"a follower loses packets": {
			change: func(f *fixture) { f.link("a", "c", facts.Link{Segments: 500, Resent: 40}) },
			want:   "warning packets-lost c",
		},
		"a far follower": {
			change: func(f *fixture) { f.link("a", "b", facts.Link{Segments: 500, RoundTrip: 180 * ms}) },
			want:   "warning peers-slow b", cause: "180ms between a and b",
		},
		"large ranges, which also use up the CPU": {
			change: func(f *fixture) {
				a := f.Pace.Activity["b"]
				a.CPU.Waited = window
				a.SlowRanges = []facts.Range{{Key: "/big/", End: "/big0", Count: 40, Keys: 5000, Bytes: 20 << 20, Longest: 400 * ms}}
				a.Clients = []facts.Client{{Address: "10.0.0.77", Connections: 4, Sent: 800 << 20}}
				f.slowWrites(200*ms, "2")
			},
			want: "warning load-heavy b; warning cpu-short b", cause: `"/big/" to "/big0", with 5000 keys and 20 MiB`,
		},
		"small ranges that only wait": {
			change: func(f *fixture) {
				f.Pace.Activity["b"].SlowRanges = []facts.Range{{Key: "health", Count: 40, Bytes: 5}}
				f.slowWrites(200*ms, "2")
			},
			want: "warning requests-slow b", verdict: "the cause was not found",
		},
		"nothing measured": {
			change: func(f *fixture) {
				f.Pace.Members = nil
				f.Pace.Writes = map[string]facts.Writes{"1": {Refused: "permission denied"}}
			},
			want: "warning figures-unread cluster", verdict: "Cannot tell", cause: "permission denied",
		},
		"a member is down": {change: func(f *fixture) { f.stop(2) }, want: "critical member-down c", verdict: "is at risk"},
	} {
		f := watched()
		f.Pace.IsWanted = true
		c.change(&f)
		r := judge(f.Facts)
		if got := summarize(r); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
			continue
		}
		if !strings.Contains(r.Verdict, c.verdict) {
			t.Errorf("%s: the verdict %q lacks %q", name, r.Verdict, c.verdict)
		}
		if c.cause != "" && !strings.Contains(r.Findings[0].Cause, c.cause) {
			t.Errorf("%s: the cause %q lacks %q", name, r.Findings[0].Cause, c.cause)
		}
	}
}

// TestSlowDiskAdvisesMove holds that move-data is advised only where it can help.
func TestSlowDiskAdvisesMove(t *testing.T) {
	for name, c := range map[string]struct {
		change  func(h *facts.Host)
		advises bool
	}{
		"a unit":         {func(*facts.Host) {}, true},
		"a static pod":   {change: func(h *facts.Host) { h.Unit = engine.StaticPod }},
		"a container":    {change: func(h *facts.Host) { h.Start.InContainer = true }},
		"a separate WAL": {change: func(h *facts.Host) { h.WALDir = "/wal" }},
	} {
		f := watched()
		f.Pace.IsWanted = true
		f.slowDisk("3", 200*ms)
		c.change(f.Facts.Host("c"))
		cure := judge(f.Facts).Findings[0].Cure
		if got := strings.Contains(cure, "run move-data --var members=c --var to=DIR"); got != c.advises {
			t.Errorf("%s: got %q, want the advice: %v", name, cure, c.advises)
		}
	}
}

// TestPlainCheckOfSpeed holds that a check for monitoring warns only of much, and of a change.
func TestPlainCheckOfSpeed(t *testing.T) {
	wasFast := func(c *pace.Change) { c.First.Fsync = syncs(map[time.Duration]uint64{ms: 1e6}) }
	for want, change := range map[string]func(f *fixture){
		"note fsync-slow b":     func(f *fixture) { f.slowDisk("2", 40*ms) },
		"warning fsync-slow a":  func(f *fixture) { f.slowDisk("1", 40*ms); f.changeOf("1", wasFast) },
		"warning fsync-slow b":  func(f *fixture) { f.slowDisk("2", 300*ms) },
		"critical fsync-slow b": func(f *fixture) { f.Pace.Activity["b"].BlockedIn = "io_schedule" },
		"note fsync-slow c":     func(f *fixture) { f.Members[2].Fsync.P99 = 2 * time.Second },
	} {
		f := watched()
		change(&f)
		if got := summarize(judge(f.Facts)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestMemberThatRunsAndDoesNotServe(t *testing.T) {
	behind := func(first, last uint64) func(f *fixture) {
		return func(f *fixture) {
			f.changeOf("1", func(c *pace.Change) { c.First.Committed, c.Last.Committed = 9000, 9050 })
			f.changeOf("3", func(c *pace.Change) { c.First.Applied, c.Last.Applied = first, last })
		}
	}
	on := func(edit func(*facts.Activity)) func(f *fixture) {
		return func(f *fixture) { edit(f.Pace.Activity["c"]) }
	}
	for name, c := range map[string]struct {
		change   func(f *fixture)
		need     Need
		progress string
		restarts bool
	}{
		"no evidence":             {change: func(*fixture) {}, restarts: true},
		"up to date, and applies": {change: behind(8995, 9045), restarts: true},
		"behind, and stands":      {change: behind(2000, 2000), restarts: true},
		"catches up":              {change: behind(2000, 5000), progress: "applied 3000 entries, and 4050 are left"},
		"snapshot": {
			change:   on(func(a *facts.Activity) { a.Snapshot = facts.Growth{Size: 200 << 20, Added: 100 << 20} }),
			progress: "200 MiB of 600 MiB, at 10 MiB/s, which will take about 41s more",
		},
		"a snapshot that fills the link": {
			change: func(f *fixture) {
				f.Hosts[2] = &facts.Host{Name: "c", Why: noAnswer}
				delete(f.Pace.Activity, "c")
				f.changeOf("1", func(c *pace.Change) { c.First.SendsSnapshotTo, c.Last.SendsSnapshotTo = []string{"3"}, []string{"3"} })
			},
			progress: "is receiving a snapshot",
		},
		"a snapshot that stands": {change: on(func(a *facts.Activity) { a.Snapshot.Size = 200 << 20 }), restarts: true},
		"defragments":            {change: on(func(a *facts.Activity) { a.Defrag = facts.Growth{Size: 5 << 20, Added: 1} }), progress: "is defragmenting"},
		"leaks memory":           {change: on(func(a *facts.Activity) { a.Loaded = 90 << 20 }), restarts: true},
		"loads": {
			change:   func(f *fixture) { f.Pace.Activity["c"].Loaded, f.Hosts[2].Process.Began = 90<<20, now },
			progress: "is loading its data",
		},
		"hung disk":    {change: on(func(a *facts.Activity) { a.BlockedIn = "io_schedule" }), need: NeedDisk},
		"slow disk":    {change: func(f *fixture) { f.slowDisk("3", 3*time.Second) }, need: NeedDisk},
		"lock":         {change: on(func(a *facts.Activity) { a.LockedBy = facts.Program{PID: 9, Name: "bbolt"} }), need: NeedLock},
		"memory.high":  {change: on(func(a *facts.Activity) { a.BlockedIn = "mem_cgroup_handle_over_high" }), need: NeedMemory},
		"quota":        {change: on(func(a *facts.Activity) { a.CPU.Throttled = 1 }), need: NeedCPU},
		"large frames": {change: func(f *fixture) { f.link("a", "c", facts.Link{Stalls: true, MTU: 9000, StalledSegment: 8948}) }, need: NeedNetwork},
		"stopping on a hung disk": {
			change: func(f *fixture) {
				f.Hosts[2].State, f.Hosts[2].Listening = "deactivating", "10.0.0.3:2380"
				f.Pace.Activity["c"].BlockedIn = "?"
			},
			need: NeedDisk,
		},
		"restarted in vain": {change: func(f *fixture) { f.Hosts[2].RestartedInVain = "20261201T110000Z-abcd" }},
	} {
		f := watched()
		f.hang(2)
		c.change(&f)
		r := judge(f.Facts)
		if len(r.Faults()) != 1 {
			t.Errorf("%s: got %s, want one fault", name, summarize(r))
			continue
		}
		found := r.Faults()[0]
		_, _, isAutomatic := r.ChooseRemedy(func(Remedy) bool { return false })
		restarts := slices.ContainsFunc(found.Remedies, func(r Remedy) bool { return r.Playbook == "start-member" })
		if found.Need != c.need || restarts != c.restarts || isAutomatic != c.restarts {
			t.Errorf("%s: got the need %q and the remedies %+v, want %q and restarts=%t", name, found.Need, found.Remedies, c.need, c.restarts)
		}
		if (c.progress == "") != (found.Progress == "") || !strings.Contains(found.Progress, c.progress) {
			t.Errorf("%s: got the progress %q, want %q", name, found.Progress, c.progress)
		}
	}
}

// TestBusyHostDoesNotExplainDataFault: more CPU time cannot bring back a member that has no usable data.
func TestBusyHostDoesNotExplainDataFault(t *testing.T) {
	for name, change := range map[string]func(*fixture){
		"runs in another cluster": func(f *fixture) { f.Cluster.Members[2].Foreign = "c2" },
		"data of another cluster": func(f *fixture) { f.examine(2).Cluster = "c2" },
		"data of another member":  func(f *fixture) { f.examine(2).Member = "9" },
		"damaged database":        func(f *fixture) { f.examine(2).Problem = "invalid database" },
	} {
		f := watched()
		f.Cluster = withData(3).Cluster
		f.hang(2)
		change(&f)
		f.Pace.Activity["c"].CPU.Throttled = 1
		found := judge(f.Facts).Faults()
		isReplacement := func(r Remedy) bool { return r.Playbook == "replace-member" }
		if len(found) != 1 || found[0].Need == NeedCPU || !slices.ContainsFunc(found[0].Remedies, isReplacement) {
			t.Errorf("%s: got %+v, want a replacement", name, found)
		}
	}
}

// TestProgressWithoutQuorum is a large database that takes minutes to load after a power cut.
func TestProgressWithoutQuorum(t *testing.T) {
	f := watched()
	for i := range 3 {
		f.hang(i)
	}
	f.Cluster.Leader = ""
	for i := 1; i < 3; i++ {
		f.Cluster.Members[i].Version = ""
		f.Members[i] = examine.MemberFacts{ID: f.Members[i].ID}
		f.Hosts[i].Process.Began = now
	}
	if _, _, restarts := judge(f.Facts).ChooseRemedy(func(Remedy) bool { return false }); !restarts {
		t.Fatal("voters that show no progress are not restarted")
	}
	f.Pace.Activity["b"].Loaded = 90 << 20
	f.Pace.Activity["c"].Loaded = 90 << 20
	r := judge(f.Facts)
	if _, remedy, ok := r.ChooseRemedy(func(Remedy) bool { return false }); ok || !strings.Contains(r.Findings[0].Progress, "c is loading") {
		t.Errorf("got the remedy %q and the progress %q, want only progress", remedy.Command, r.Findings[0].Progress)
	}
}

func TestNoTestRequestsToBrokenCluster(t *testing.T) {
	for name, c := range map[string]struct {
		change func(f *fixture)
		want   bool
	}{
		"healthy":           {func(*fixture) {}, true},
		"a member is down":  {func(f *fixture) { f.stop(2) }, false},
		"an incomplete WAL": {func(f *fixture) { f.Hosts[0].WALLacksWrites = true }, false},
	} {
		f := healthy(3)
		c.change(&f)
		if got := diagnose.Judge(f.Facts).MayTestWrites(); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

package operation

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/snapshot"
	"go.uber.org/zap"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/conntest"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox/sandboxtest"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks"
	"github.com/etcdplay/etcdplay/tasks/check"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == onhost.Command {
		os.Exit(onhost.Main(tasks.Verbs(), os.Args[2:]))
	}
	sandboxtest.Main(m)
}

// TestTrips counts the round trips that wait for each other, as farLine describes. With -v it prints them all.
// Nothing is remembered at first, so check and the plans also read how etcd is installed.
func TestTrips(t *testing.T) {
	conntest.SkipSlow(t, "starts etcd")
	t.Run("members", countMemberJobs)
	t.Run("restore", restoreCase{members: 3}.count)
	t.Run("restore of five", restoreCase{members: 5}.count)
	t.Run("restore of stopped members", restoreCase{members: 3, isDown: true}.count)
}

func countMemberJobs(t *testing.T) {
	box := bootSandbox(t, 3, 0)
	b, line := bindFar(t, box, "rolling-restart")
	countTrips(t, "check", line, func(t *testing.T, env runs.Env, count func(string, int)) {
		c := b.Program.Cluster
		r, err := check.Run(t.Context(), runs.ReadOnlyLook(b.Program, env), c.Endpoints, check.Options{Hosts: site.MemberHosts(c, b.Program.Hosts)})
		if err != nil || !r.Cluster.Known {
			t.Fatal("check:", err, r.Cluster.Why)
		}
		count("check", 12) // four measure the speed; one looks for unused data, because this cluster has no keys
	})
	countTrips(t, "restart", line, planAndRun(b, 21, 42))
	stopMembers(t, box, "demo-etcd-2")
	b, line = bindFar(t, box, "replace-member", "failed=demo-etcd-2")
	countTrips(t, "replace", line, planAndRun(b, 20, 85))
}

func bootSandbox(t *testing.T, members, spares int) *sandbox.Sandbox {
	conntest.SkipSlow(t, "starts etcd")
	box, err := sandbox.Up(t.Context(), sandbox.Options{Dir: filepath.Join(t.TempDir(), "box"), Members: members, Spares: spares})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = box.Down(context.Background(), false) }) // its folder is removed anyway
	return box
}

func stopMembers(t *testing.T, box *sandbox.Sandbox, hosts ...string) {
	for _, name := range hosts {
		host, err := box.Host(t.Context(), name)
		if err == nil {
			err = host.Units().Stop(t.Context(), box.Unit())
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// restoreCase replaces a cluster with a snapshot on this machine.
type restoreCase struct {
	members int
	isDown  bool // then the version is not known, so the data is searched for v2 keys
}

// count has the same limits for any number of hosts.
func (c restoreCase) count(t *testing.T) {
	const mostOfPlan, mostOfRun, mostOfOutage = 33, 115, 52
	box := bootSandbox(t, c.members, 0)
	b, line := bindFar(t, box, "restore-v3", "snapshot="+saveSnapshot(t, box), "even_if_healthy=true")
	line.settle()
	if c.isDown {
		line.stopped = slices.Clone(b.Program.Cluster.Members)
		stopMembers(t, box, line.stopped...)
	}
	countInBubble(t, line, func(t *testing.T, env runs.Env, count func(string, int)) {
		var halted, formed time.Time
		var stops []string
		var searches int // of a WAL for v2 requests, during the run
		env.Ask = func(_ context.Context, q runs.Question) (string, bool, error) { return q.Typed, true, nil }
		env.Emit = func(e runs.Event) {
			if e.Kind == runs.TaskEnd && e.Status != runs.Skipped {
				line.note("end of " + e.Address)
			}
			if halted.IsZero() && strings.HasPrefix(e.Address, "task.halt[") {
				halted = time.Now()
			}
			if e.Address == "task.formed" {
				formed = time.Now()
				searches = len(line.listTimes("grep -haoz"))
				stops = line.listTimes(` stop"`)
			}
		}
		planAndRun(b, mostOfPlan, mostOfRun)(t, env, count)
		if c.isDown && searches != c.members {
			t.Errorf("got %d searches for v2 keys, want one on each of the %d hosts", searches, c.members)
		}
		if !c.isDown && stops[c.members-2] == stops[c.members-1] {
			t.Errorf("got stops at %v, want the leader's after the others", stops)
		}
		got := int(formed.Sub(halted).Round(trip) / trip)
		t.Logf("the outage: got %d trips", got)
		if got <= 0 || got > mostOfOutage {
			t.Errorf("from the stop to the healthy cluster: got %d trips, want at most %d", got, mostOfOutage)
		}
	})
}

// saveSnapshot returns the path of a new snapshot.
func saveSnapshot(t *testing.T, box *sandbox.Sandbox) string {
	file := filepath.Join(t.TempDir(), "snapshot.db")
	config := clientv3.Config{Endpoints: []string{box.Hosts()[0].ClientURL()}, Logger: zap.NewNop()}
	if _, err := snapshot.SaveWithVersion(t.Context(), zap.NewNop(), config, file); err != nil {
		t.Fatal(err)
	}
	return file
}

// noteTrips is what the run note may cost: one trip before the first change, and one at the end.
const noteTrips = 2

// countNoteTrips counts the requests for the notes of one host, apart from one that is sent beside the first survey.
func countNoteTrips(timeline []string) int {
	return lists.Count(timeline, func(line string) bool {
		return strings.Contains(line, "demo-etcd-1 run notes") && strings.Fields(line)[0] != "0.0"
	})
}

// counted is a test in a bubble. count ends a part of it, which may have taken so many trips.
type counted func(t *testing.T, env runs.Env, count func(what string, most int))

func planAndRun(b *Binding, mostOfPlan, mostOfRun int) counted {
	return func(t *testing.T, env runs.Env, count func(string, int)) {
		var hosts sync.Map
		planning := env
		planning.Host = func(ctx context.Context, spec engine.HostSpec) (conn.Host, error) { // as Pool.HostForPlan
			h, err := env.Host(ctx, spec)
			first, _ := hosts.LoadOrStore(spec.Name, conn.RememberHost(h))
			return first.(conn.Host), err
		}
		plan, err := runs.MakePlan(t.Context(), b.Program, planning)
		if err != nil {
			t.Fatal("plan:", err)
		}
		if len(plan.Failed) > 0 {
			t.Fatal("plan:", plan.Failed)
		}
		count("the plan of "+b.Program.Name, mostOfPlan)
		if end := runs.Run(t.Context(), b.Program, env, plan, runs.RunOptions{StateDir: env.StateDir}); end.Err != nil {
			t.Fatal("run:", end.Err)
		}
		count("the run of "+b.Program.Name, mostOfRun)
		voters := len(plan.Cluster.Members)
		notes := runs.ReadNotes(t.Context(), b.Program, env)
		if !slices.ContainsFunc(notes, func(n runs.Note) bool { return n.RunID == b.Identity.ID && n.End == "ok" && len(n.Voters) == voters }) {
			t.Errorf("got the notes %+v, want that of this run, with its end and %d voters", notes, voters)
		}
		count("reading the notes", 1)
	}
}

func countTrips(t *testing.T, name string, l *farLine, test counted) {
	l.settle()
	t.Run(name, func(t *testing.T) { countInBubble(t, l, test) })
}

func countInBubble(t *testing.T, l *farLine, test counted) {
	synctest.Test(t, func(t *testing.T) {
		env := l.real
		env.Host, env.Dial, env.Kept, env.Lease, env.Prepare, env.Contacts = l.host, l.dial, &engine.Kept{}, &runs.Lease{Host: l.leaser}, nil, nil
		l.begun = time.Now()
		defer func() {
			env.Kept.Close()
			time.Sleep(time.Minute) // for requests that nobody waits for
			for _, s := range l.servers {
				s.Stop()
			}
			l.servers = nil
		}()
		test(t, env, func(what string, most int) {
			l.mu.Lock()
			defer l.mu.Unlock()
			report := t.Logf
			got := int(time.Since(l.begun).Round(trip) / trip)
			if got > most {
				report = t.Errorf
			}
			report("%s: got %d trips, want at most %d\n%s", what, got, most, strings.Join(l.timeline, "\n"))
			if got := countNoteTrips(l.timeline); got > noteTrips {
				t.Errorf("%s: got %d trips for run notes, want at most %d", what, got, noteTrips)
			}
			l.begun, l.timeline = time.Now(), nil
		})
	})
}

// bindFar binds a playbook to the sandbox, and returns the line to it.
func bindFar(t *testing.T, box *sandbox.Sandbox, playbook string, vars ...string) (*Binding, *farLine) {
	s := site.New(os.Environ(), noView{})
	s.State = t.TempDir()
	b, err := Bind(s, Source{Playbook: playbook, Inventory: box.Inventory(), Vars: vars})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Close)
	if err := b.ReadHosts(t.Context()); err != nil {
		t.Fatal(err)
	}
	l := &farLine{real: b.Env(), work: make(chan func())}
	l.settle = func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		err := engine.Poll(ctx, 100*time.Millisecond, func(ctx context.Context) (bool, error) {
			c := l.real.Survey(ctx, runs.ReadOnlyLook(b.Program, l.real), b.Program.Cluster.Endpoints)
			return c.Leader != "" && !slices.ContainsFunc(c.Members, func(m world.Member) bool {
				return m.Version != "" && (m.Health != world.Healthy || m.Leader != c.Leader || m.Lag > 0 || m.Name == "")
			}), nil
		})
		if err != nil {
			t.Error("the cluster does not come to rest:", err)
		}
	}
	go func() {
		for f := range l.work {
			go f()
		}
	}()
	t.Cleanup(func() { close(l.work) })
	return b, l
}

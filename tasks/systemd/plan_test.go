package systemd

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/secret"
	"github.com/etcdplay/etcdplay/engine/world"
)

const etcdUnit = "etcd-member.service"

func planning(w *world.World) engine.Planning {
	return engine.Planning{World: w, Host: "demo-etcd-2", Observed: true}
}

func TestUnitPlan(t *testing.T) {
	no := false
	tests := []struct {
		state string
		wait  *bool
		was   unitState
		want  string // the summary; one that begins with = is of a unit that needs nothing
	}{
		{"started", nil, unitState{Active: "active", Sub: "running"}, "=already started"},
		{"started", nil, unitState{Active: "reloading", Sub: "reload"}, "=already started"},
		{"started", nil, unitState{Active: "inactive", Sub: "dead"}, "stopped -> started"},
		{"started", nil, unitState{Active: "failed", Sub: "failed"}, "failed -> started"},
		{"started", nil, unitState{Active: "activating", Sub: "auto-restart"}, "activating (auto-restart) -> started"},
		{"started", nil, unitState{Active: "activating", Sub: "start", PID: 7}, "activating (start) -> started"},
		{"started", &no, unitState{Active: "activating", Sub: "start", PID: 7}, "=already activating (start)"},
		{"started", &no, unitState{Active: "activating", Sub: "auto-restart"}, "activating (auto-restart) -> started"},
		{"started", nil, unitState{Active: "deactivating", Sub: "stop-sigterm", PID: 7}, "deactivating (stop-sigterm) -> started"},
		{"stopped", nil, unitState{Active: "active", Sub: "running", PID: 7}, "started -> stopped"},
		{"stopped", nil, unitState{Active: "inactive", Sub: "dead"}, "=already stopped"},
		{"stopped", nil, unitState{Active: "failed", Sub: "failed"}, "=already stopped (failed)"},
		{"stopped", nil, unitState{Active: "failed", Sub: "failed", PID: 7}, "failed -> stopped"},
		{"stopped", nil, unitState{Active: "activating", Sub: "auto-restart"}, "activating (auto-restart) -> stopped"},
		{"stopped", nil, unitState{Active: "deactivating", Sub: "stop-sigterm", PID: 7}, "deactivating (stop-sigterm) -> stopped"},
		{"restarted", nil, unitState{Active: "active", Sub: "running", PID: 7}, "started -> restarted"},
		{"restarted", nil, unitState{Active: "inactive", Sub: "dead"}, "stopped -> restarted"},
	}
	for _, test := range tests {
		// A model that says something else than what was seen is not heard: in a
		// run it may be behind, and in a plan what is seen has gone through it.
		w := &world.World{}
		w.Host("demo-etcd-2").Units[etcdUnit] = "stopped"
		planned, r := planUnit(planning(w), unitArgs{Unit: etcdUnit, State: test.state, Wait: test.wait}, test.was)
		want, already := strings.CutPrefix(test.want, "=")
		if want = etcdUnit + ": " + want; planned.Summary != want || planned.Needed == already {
			t.Errorf("%s, was %v: got %q, needed %t; want %q", test.state, test.was, planned.Summary, planned.Needed, want)
		}
		if already && (len(planned.Unknown) > 0 || r.Changed) {
			t.Errorf("%s: got unknown %v, changed %t, want all known and nothing changed", planned.Summary, planned.Unknown, r.Changed)
		}
	}
}

func TestUnitPlanWithoutKnowledge(t *testing.T) {
	p := engine.Planning{World: &world.World{}, Unknown: map[string]bool{"unit": true}}
	planned, _ := planUnit(p, unitArgs{State: "stopped"}, unitState{})
	if !planned.Needed || len(planned.Unknown) != 7 {
		t.Errorf("got needed %t, unknown %v; want all seven results unknown", planned.Needed, planned.Unknown)
	}
}

func cluster(healthy ...bool) *world.World {
	w := &world.World{Cluster: world.Cluster{Known: true, ID: "cdf818194e3a8c32", Unit: etcdUnit}}
	for i, h := range healthy {
		name := "demo-etcd-" + string(rune('1'+i))
		m := world.Member{ID: string(rune('a' + i)), Name: name, Host: name, PeerURLs: []string{"http://10.240.0." + string(rune('1'+i)) + ":2380"}}
		if h {
			m.Health = world.Healthy
		}
		w.Cluster.Members = append(w.Cluster.Members, m)
	}
	return w
}

func failed(v world.Verdict) (ids []string) {
	var r *world.Refusal
	if errors.As(v.Err(), &r) {
		for _, c := range r.Failed {
			ids = append(ids, c.ID)
		}
	}
	return ids
}

func TestUnitGuard(t *testing.T) {
	up := unitState{Active: "active", Sub: "running", PID: 7, Member: true}
	other := up
	other.Member = false
	forces := unitState{Active: "inactive", Member: true, Forces: "ETCD_FORCE_NEW_CLUSTER=true"}
	empty := unitState{Active: "inactive", Member: true, Read: true, Data: world.Data{Known: true}} // and without initial-cluster-state
	forcesAndRuns := up
	forcesAndRuns.Forces = forces.Forces
	lost := unitState{Active: "inactive", Member: true, Data: world.Data{Known: true}}
	begun := lost
	begun.Active, begun.Sub, begun.PID = "activating", "start", 7
	published := cluster(true, true, true)
	published.Cluster.OnHost("demo-etcd-2").ClientURLs = []string{"http://10.240.0.2:2379"}
	unmasked := cluster(true, false, true)
	unmasked.MaskUnit("demo-etcd-2", etcdUnit, false)
	tests := []struct {
		name string
		args unitArgs
		was  unitState
		w    *world.World
		want []string
	}{
		{"start without its data", unitArgs{Unit: etcdUnit, State: "started"}, lost, published, []string{"Q20"}},
		{"wait for one that had none when it was looked at", unitArgs{Unit: etcdUnit, State: "started"}, begun, published, nil},
		{"stop one of three healthy", unitArgs{Unit: etcdUnit, State: "stopped"}, up, cluster(true, true, true), nil},
		{"stop a healthy one when another is down", unitArgs{Unit: etcdUnit, State: "stopped"}, up, cluster(true, true, false), []string{"Q8"}},
		{"restart it then", unitArgs{Unit: etcdUnit, State: "restarted"}, up, cluster(true, true, false), []string{"Q8"}},
		{"by consent", unitArgs{Unit: etcdUnit, State: "stopped", AllowDowntime: true}, up, cluster(true, true, false), nil},
		{"where the quorum was lost, and is there again", unitArgs{Unit: etcdUnit, State: "masked", AllowDowntime: true, OnlyWithoutQuorum: true}, up, cluster(true, true, false), []string{"Q12"}},
		{"where it is still lost", unitArgs{Unit: etcdUnit, State: "masked", AllowDowntime: true, OnlyWithoutQuorum: true}, up, cluster(true, false, false), nil},
		{
			"where nobody can tell any more",
			unitArgs{Unit: etcdUnit, State: "masked", AllowDowntime: true, OnlyWithoutQuorum: true},
			up,
			&world.World{Cluster: world.Cluster{Why: "a wrong password", Refused: true}},
			[]string{"Q12"},
		},
		{"stop the one that is down", unitArgs{Unit: etcdUnit, State: "stopped"}, up, cluster(true, false, true), nil},
		{"start", unitArgs{Unit: etcdUnit, State: "started"}, up, cluster(true, true, false), nil},
		{"stop another unit", unitArgs{Unit: "nginx.service", State: "stopped"}, other, cluster(true, true, false), nil},
		{"stop another unit, of nobody knows whom", unitArgs{Unit: "nginx.service", State: "stopped"}, other, &world.World{}, nil},
		{"stop what is stopped", unitArgs{Unit: etcdUnit, State: "stopped"}, unitState{Active: "inactive", Member: true}, cluster(true, true, false), nil},
		{"start what forces a new cluster", unitArgs{Unit: etcdUnit, State: "started"}, forces, cluster(true, true, false), []string{"Q11"}},
		{"start what is masked", unitArgs{Unit: etcdUnit, State: "started"}, unitState{Active: "inactive", Member: true, Masked: true}, cluster(true, false, true), []string{"can-start"}},
		{"unmask it", unitArgs{Unit: etcdUnit, State: "unmasked"}, unitState{Active: "inactive", Member: true, Masked: true}, cluster(true, false, true), nil},
		{"start what the plan unmasks", unitArgs{Unit: etcdUnit, State: "started"}, unitState{Active: "inactive", Member: true, Masked: true}, unmasked, nil},
		{"start it empty, with new", unitArgs{Unit: etcdUnit, State: "started"}, empty, cluster(true), []string{"Q17"}},
		{"restart it", unitArgs{Unit: etcdUnit, State: "restarted", AllowDowntime: true}, forcesAndRuns, cluster(true, true, true), []string{"Q11"}},
		{"stop it", unitArgs{Unit: etcdUnit, State: "stopped"}, forcesAndRuns, cluster(true, true, true), nil},
		{"stop one of nobody knows how many", unitArgs{Unit: etcdUnit, State: "stopped"}, up, &world.World{}, []string{"Q0"}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			if got := failed(guardUnit("demo-etcd-2", test.args, test.was, test.w)); !slices.Equal(got, test.want) {
				t.Errorf("got %v, want %v", got, test.want)
			}
		})
	}
}

func content(name, initialCluster, state string) *string {
	c := "[Service]\nExecStart=\nExecStart=/usr/bin/etcd --name=\"" + name + "\" --initial-cluster=\"" + initialCluster +
		"\" --initial-cluster-state=" + state + "\n"
	return &c
}

const three = "demo-etcd-1=http://10.240.0.1:2380,demo-etcd-2=http://10.240.0.2:2380,demo-etcd-3=http://10.240.0.3:2380"

func TestDropinGuard(t *testing.T) {
	known := dropinState{Load: "loaded", Configures: true}
	cannotStart := known
	cannotStart.Obstacles = []string{"the program /opt/etcd does not exist"}
	silent := strings.Replace(*content("demo-etcd-2", three, ""), " --initial-cluster-state=", "", 1)
	inShell := "[Service]\nExecStart=\nExecStart=/bin/bash -c \"etcd --name=demo-etcd-9 --initial-cluster=" + three + " --initial-cluster-state=existing\"\n"
	tests := []struct {
		name  string
		args  dropinArgs
		state dropinState
		w     *world.World
		want  []string
	}{
		{"joins as the member list says", dropinArgs{Content: content("demo-etcd-2", three, "existing")}, known, cluster(true, true, true), nil},
		{
			"the typo of an old guide",
			dropinArgs{Content: content("demo-etcd-2", "d"+three, "existing")},
			known, cluster(true, true, true),
			[]string{"Q16"},
		},
		{"its own name is missing", dropinArgs{Content: content("demo-etcd-9", three, "existing")}, known, cluster(true, true, true), []string{"Q16"}},
		{"a member too few", dropinArgs{Content: content("demo-etcd-2", three, "existing")}, known, cluster(true, true), []string{"Q16"}},
		{"says new beside a running cluster", dropinArgs{Content: content("demo-etcd-2", three, "new")}, known, cluster(true, true, true), []string{"Q17"}},
		{"says nothing, which means new", dropinArgs{Content: &silent}, known, cluster(true, true, true), []string{"Q17"}},
		{"in a shell", dropinArgs{Content: &inShell}, known, cluster(true, true, true), []string{"Q16"}},
		{"cannot start", dropinArgs{Content: content("demo-etcd-2", three, "existing")}, cannotStart, cluster(true, true, true), []string{"can-start"}},
		{"says new where no cluster answers", dropinArgs{Content: content("demo-etcd-2", three, "new")}, known, &world.World{}, nil},
		{"the wrong name, where no cluster answers", dropinArgs{Content: content("demo-etcd-9", three, "new")}, known, &world.World{}, []string{"Q16"}},
		{"of another unit", dropinArgs{Content: content("demo-etcd-9", three, "new")}, dropinState{Load: "loaded"}, cluster(true, true, true), nil},
		{"of no unit", dropinArgs{Content: content("demo-etcd-2", three, "existing")}, dropinState{Load: "not-found"}, cluster(true, true, true), []string{"unit-exists"}},
		{"not observed", dropinArgs{Content: content("demo-etcd-9", three, "new")}, dropinState{}, cluster(true, true, true), nil},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			if got := failed(guardDropin("demo-etcd-2", test.args, test.state, test.w)); !slices.Equal(got, test.want) {
				t.Errorf("got %v, want %v", got, test.want)
			}
		})
	}
}

func TestDropinPlan(t *testing.T) {
	old, now := "[Service]\nType=simple\n", "[Service]\nType=notify\n"
	absent, present := "absent", "present"
	loaded := func(content string) dropinState {
		return dropinState{Exists: true, SHA256: secret.Sum(conn.HashText(content)), Before: content, Mode: 0o644, Load: "loaded", Loaded: true}
	}
	imagined := func(content string) dropinState {
		return dropinState{Exists: true, SHA256: secret.Sum(conn.HashText(content)), Before: content, Mode: 0o600, Load: "loaded", Imagined: true}
	}
	stale := loaded(now)
	stale.NeedReload = true
	open := loaded(now)
	open.Mode = 0o600
	tests := []struct {
		name  string
		args  dropinArgs
		state dropinState
		want  string
	}{
		{"create", dropinArgs{Content: &now}, dropinState{Load: "loaded"}, "create, then daemon-reload"},
		{"update", dropinArgs{Content: &now}, loaded(old), "update, then daemon-reload"},
		{"there", dropinArgs{Content: &now}, loaded(now), "=already up to date"},
		{"there, and not told", dropinArgs{Content: &now}, stale, "daemon-reload"},
		{"there, with another mode", dropinArgs{Content: &now}, open, "mode 0600 -> 0644, then daemon-reload"},
		{"remove", dropinArgs{State: &absent}, loaded(old), "remove, then daemon-reload"},
		{"absent", dropinArgs{State: &absent}, dropinState{Load: "loaded"}, "=already absent"},
		{"kept", dropinArgs{State: &present}, stale, "=left as it is, since its content is null"},
		{"there by the plan", dropinArgs{Content: &now}, imagined(now), "=already up to date"},
		{"updated after the plan has written", dropinArgs{Content: &now}, imagined(old), "update, then daemon-reload"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			test.args.Unit, test.args.Name = etcdUnit, "20-clct-etcd-member.conf"
			planned, r := planDropin(planning(&world.World{}), test.args, test.state)
			want, already := strings.CutPrefix(test.want, "=")
			if planned.Summary != want || planned.Needed == already || r.Changed == already {
				t.Errorf("got %q, needed %t, changed %t; want %q", planned.Summary, planned.Needed, r.Changed, want)
			}
			if d := planned.Diff; planned.Needed && (d.Action != want || d.Path != test.args.path() || d.After != test.args.content()) {
				t.Errorf("got diff %+v", d)
			}
		})
	}
}

func TestDropinPlanOfUnknownContent(t *testing.T) {
	p := planning(&world.World{})
	p.Observed, p.Unknown = false, map[string]bool{"content": true}
	planned, r := planDropin(p, dropinArgs{Unit: etcdUnit, Name: "a.conf"}, dropinState{})
	if !planned.Needed || planned.Diff != nil || !slices.Equal(planned.Unknown, []string{"changed", "sha256", "kept"}) {
		t.Errorf("got %+v, want a change whose content only the run knows", planned)
	}
	if want := "/etc/systemd/system/etcd-member.service.d/a.conf"; r.Path != want {
		t.Errorf("got path %q, want %q", r.Path, want)
	}
}

func TestLastWords(t *testing.T) {
	entries := []conn.JournalEntry{
		{Priority: 6, Message: `{"level":"info","msg":"starting"}`},
		{Priority: 6, Message: `{"level":"fatal","msg":"discovery failed","error":"member count is unequal"}`},
		{Priority: 6, Message: "plain"},
		{Priority: 3, Message: "broken " + strings.Repeat("x", 400) + " for a reason"},
		{Priority: 6, Message: `{"level":"info","msg":"closing"}`},
	}
	got := linesToQuote(entries)
	if len(got) != 2 || got[0] != "discovery failed: member count is unequal" || !strings.Contains(got[1], " … ") || !strings.HasSuffix(got[1], " for a reason") || len(got[1]) > maxQuotedLine+10 {
		t.Errorf("got %q, want the two complaints, the long one cut", got)
	}
	if got := linesToQuote(entries[:1]); !slices.Equal(got, []string{"starting"}) {
		t.Errorf("got %q, want the last line where nothing complains", got)
	}
}

// TestCauses quotes why etcd ended, which is often neither an error nor the last line.
func TestCauses(t *testing.T) {
	of := func(lines ...string) (entries []conn.JournalEntry) {
		for _, l := range lines {
			entries = append(entries, conn.JournalEntry{Priority: 6, Message: l})
		}
		return entries
	}
	stack := strings.Split(strings.Repeat("\t/go/src/go.etcd.io/bbolt/db.go:1\n", 80), "\n")
	lost := `{"level":"error","msg":"failed to reach a peer 1"}`
	for name, c := range map[string]struct {
		entries []conn.JournalEntry
		want    []string
	}{
		"a panic": {of(append([]string{"panic: page 3 already freed", "", "goroutine 1 [running]:"}, stack...)...), []string{"panic: page 3 already freed"}},
		"a removed member": {
			of(lost, `{"level":"warn","msg":"server error","error":"the member has been permanently removed from the cluster"}`,
				`{"level":"warn","msg":"data-dir used by this member must be removed"}`, lost+" ", strings.Replace(lost, "1", "2", 1), strings.Replace(lost, "1", "3", 1)),
			[]string{"server error: the member has been permanently removed from the cluster", "data-dir used by this member must be removed", "failed to reach a peer 3"},
		},
		"a panic at each attempt": {of("panic: a", "exit", "panic: a", "exit"), []string{"panic: a"}},
	} {
		if got := linesToQuote(c.entries); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestJournalReport(t *testing.T) {
	s := journalState{Entries: []conn.JournalEntry{
		{Priority: 4, Message: "warning"},
		{Priority: 3, Message: "error"},
		{Priority: 6, Message: `{"level":"error","msg":"by etcd"}`},
		{Priority: 6, Message: "{not json"},
	}}
	for pid1, want := range map[bool][]string{false: {"error", "by etcd"}, true: {"warning", "error", "by etcd"}} {
		r := reportJournal(journalArgs{PID1: pid1}, s)
		if !slices.Equal(r.Errors, want) || len(r.Lines) != 4 {
			t.Errorf("pid1 %t: got errors %q of %d lines, want %q of 4", pid1, r.Errors, len(r.Lines), want)
		}
	}
}

func TestJournalCheck(t *testing.T) {
	zero, many, when := 0, 10_001, "yesterday"
	for name, a := range map[string]journalArgs{"lines": {Lines: &zero}, " lines": {Lines: &many}, "since": {Since: &when}} {
		var wrong *engine.ArgError
		if err := checkJournal(a); !errors.As(err, &wrong) || wrong.Arg != strings.TrimSpace(name) {
			t.Errorf("got %v, want an ArgError about %s", err, name)
		}
	}
}

func TestDropinCheck(t *testing.T) {
	absent, present, text := "absent", "present", "[Service]\nType=notify\n"
	tests := []struct {
		args dropinArgs
		want string // the argument that is wrong
	}{
		{dropinArgs{Name: "a.conf", Content: &text}, ""},
		{dropinArgs{Name: "a.conf", Content: &text, State: &present}, ""},
		{dropinArgs{Name: "a.conf", State: &absent}, ""},
		{dropinArgs{Name: "a.conf"}, "content"},
		{dropinArgs{Name: "a.conf", Content: &text, State: &absent}, "content"},
		{dropinArgs{Name: "a", Content: &text}, "name"},
	}
	for _, test := range tests {
		got := ""
		var wrong *engine.ArgError
		if err := checkDropin(test.args); errors.As(err, &wrong) {
			got = wrong.Arg
		}
		if got != test.want {
			t.Errorf("%+v: got %q, want %q", test.args, got, test.want)
		}
	}
}

// withoutInvocation is a host whose unit runs, and whose systemd has no InvocationID.
type withoutInvocation struct{ conn.Reader }

func (withoutInvocation) Name() string { return "host" }
func (withoutInvocation) Unit(context.Context, string) (conn.Unit, error) {
	return conn.Unit{LoadState: "loaded", ActiveState: "active", SubState: "running", Type: "simple", MainPID: 7}, nil
}

func TestVerifyWithoutInvocation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := verifyUnit(ctx, engine.Look{Host: withoutInvocation{}}, unitArgs{Unit: etcdUnit, State: "started"}, unitResults{}); err != nil {
			t.Error(err)
		}
	})
}

// TestDropinPlanAfterReload: once a task of the plan has systemd read its files again, a drop-in
// that is as wanted needs nothing more.
func TestDropinPlanAfterReload(t *testing.T) {
	absent := "absent"
	a := dropinArgs{Unit: etcdUnit, Name: "90-site.conf", State: &absent}
	w := &world.World{}
	stale := dropinState{Load: "loaded", NeedReload: true}
	if planned, _ := planDropin(planning(w), a, stale); !planned.Needed {
		t.Error("no reload is planned, and systemd has not read its files")
	}
	advanceDropin("demo-etcd-2", "", a, dropinResults{}, w)
	if planned, r := planDropin(planning(w), a, dropinState{Load: "loaded", Loaded: true}); planned.Needed || r.Changed {
		t.Errorf("a second reload is planned: %+v", planned)
	}
	if planned, _ := planDropin(planning(w), a, stale); !planned.Needed {
		t.Error("no reload is planned, although files have changed since the last one")
	}
}

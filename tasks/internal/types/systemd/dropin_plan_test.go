package systemd

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/secret"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/plantest"
)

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
		{"joins as the member list says", dropinArgs{Content: content("demo-etcd-2", three, "existing")}, known, plantest.Cluster(true, true, true), nil},
		{
			"the typo of an old guide",
			dropinArgs{Content: content("demo-etcd-2", "d"+three, "existing")},
			known, plantest.Cluster(true, true, true),
			[]string{"Q16"},
		},
		{"its own name is missing", dropinArgs{Content: content("demo-etcd-9", three, "existing")}, known, plantest.Cluster(true, true, true), []string{"Q16"}},
		{"a member too few", dropinArgs{Content: content("demo-etcd-2", three, "existing")}, known, plantest.Cluster(true, true), []string{"Q16"}},
		{"says new beside a running cluster", dropinArgs{Content: content("demo-etcd-2", three, "new")}, known, plantest.Cluster(true, true, true), []string{"Q17"}},
		{"says nothing, which means new", dropinArgs{Content: &silent}, known, plantest.Cluster(true, true, true), []string{"Q17"}},
		{"in a shell", dropinArgs{Content: &inShell}, known, plantest.Cluster(true, true, true), []string{"Q16"}},
		{"cannot start", dropinArgs{Content: content("demo-etcd-2", three, "existing")}, cannotStart, plantest.Cluster(true, true, true), []string{"can-start"}},
		{"says new where no cluster answers", dropinArgs{Content: content("demo-etcd-2", three, "new")}, known, &world.World{}, nil},
		{"the wrong name, where no cluster answers", dropinArgs{Content: content("demo-etcd-9", three, "new")}, known, &world.World{}, []string{"Q16"}},
		{"of another unit", dropinArgs{Content: content("demo-etcd-9", three, "new")}, dropinState{Load: "loaded"}, plantest.Cluster(true, true, true), nil},
		{"of no unit", dropinArgs{Content: content("demo-etcd-2", three, "existing")}, dropinState{Load: "not-found"}, plantest.Cluster(true, true, true), []string{"unit-exists"}},
		{"not observed", dropinArgs{Content: content("demo-etcd-9", three, "new")}, dropinState{}, plantest.Cluster(true, true, true), nil},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			if got := plantest.ListFailed(guardDropin("demo-etcd-2", test.args, test.state, test.w)); !slices.Equal(got, test.want) {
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
			test.args.Unit, test.args.Name = plantest.Unit, "20-clct-etcd-member.conf"
			planned, r := planDropin(plantest.Planning(&world.World{}), test.args, test.state)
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
	p := plantest.Planning(&world.World{})
	p.Observed, p.Unknown = false, map[string]bool{"content": true}
	planned, r := planDropin(p, dropinArgs{Unit: plantest.Unit, Name: "a.conf"}, dropinState{})
	if !planned.Needed || planned.Diff != nil || !slices.Equal(planned.Unknown, []string{"changed", "sha256", "kept"}) {
		t.Errorf("got %+v, want a change whose content only the run knows", planned)
	}
	if want := "/etc/systemd/system/etcd-member.service.d/a.conf"; r.Path != want {
		t.Errorf("got path %q, want %q", r.Path, want)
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

// TestDropinPlanAfterReload: once a task of the plan has systemd read its files again, a drop-in
// that is as wanted needs nothing more.
func TestDropinPlanAfterReload(t *testing.T) {
	absent := "absent"
	a := dropinArgs{Unit: plantest.Unit, Name: "90-site.conf", State: &absent}
	w := &world.World{}
	stale := dropinState{Load: "loaded", NeedReload: true}
	if planned, _ := planDropin(plantest.Planning(w), a, stale); !planned.Needed {
		t.Error("no reload is planned, and systemd has not read its files")
	}
	advanceDropin("demo-etcd-2", "", a, dropinResults{}, w)
	if planned, r := planDropin(plantest.Planning(w), a, dropinState{Load: "loaded", Loaded: true}); planned.Needed || r.Changed {
		t.Errorf("a second reload is planned: %+v", planned)
	}
	if planned, _ := planDropin(plantest.Planning(w), a, stale); !planned.Needed {
		t.Error("no reload is planned, although files have changed since the last one")
	}
}

package systemd

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/testkit/plantest"
)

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
		w.Host("demo-etcd-2").Units[plantest.Unit] = "stopped"
		planned, r := planUnit(plantest.Planning(w), unitArgs{Unit: plantest.Unit, State: test.state, Wait: test.wait}, test.was)
		want, already := strings.CutPrefix(test.want, "=")
		if want = plantest.Unit + ": " + want; planned.Summary != want || planned.Needed == already {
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
	published := plantest.Cluster(true, true, true)
	published.Cluster.OnHost("demo-etcd-2").ClientURLs = []string{"http://10.240.0.2:2379"}
	unmasked := plantest.Cluster(true, false, true)
	unmasked.MaskUnit("demo-etcd-2", plantest.Unit, false)
	tests := []struct {
		name string
		args unitArgs
		was  unitState
		w    *world.World
		want []string
	}{
		{"start without its data", unitArgs{Unit: plantest.Unit, State: "started"}, lost, published, []string{"Q20"}},
		{"wait for one that had none when it was looked at", unitArgs{Unit: plantest.Unit, State: "started"}, begun, published, nil},
		{"stop one of three healthy", unitArgs{Unit: plantest.Unit, State: "stopped"}, up, plantest.Cluster(true, true, true), nil},
		{"stop a healthy one when another is down", unitArgs{Unit: plantest.Unit, State: "stopped"}, up, plantest.Cluster(true, true, false), []string{"Q8"}},
		{"restart it then", unitArgs{Unit: plantest.Unit, State: "restarted"}, up, plantest.Cluster(true, true, false), []string{"Q8"}},
		{"by consent", unitArgs{Unit: plantest.Unit, State: "stopped", AllowDowntime: true}, up, plantest.Cluster(true, true, false), nil},
		{"where the quorum was lost, and is there again", unitArgs{Unit: plantest.Unit, State: "masked", AllowDowntime: true, OnlyWithoutQuorum: true}, up, plantest.Cluster(true, true, false), []string{"Q12"}},
		{"where it is still lost", unitArgs{Unit: plantest.Unit, State: "masked", AllowDowntime: true, OnlyWithoutQuorum: true}, up, plantest.Cluster(true, false, false), nil},
		{
			"where nobody can tell any more",
			unitArgs{Unit: plantest.Unit, State: "masked", AllowDowntime: true, OnlyWithoutQuorum: true},
			up,
			&world.World{Cluster: world.Cluster{Why: "a wrong password", Refused: true}},
			[]string{"Q12"},
		},
		{"stop the one that is down", unitArgs{Unit: plantest.Unit, State: "stopped"}, up, plantest.Cluster(true, false, true), nil},
		{"start", unitArgs{Unit: plantest.Unit, State: "started"}, up, plantest.Cluster(true, true, false), nil},
		{"stop another unit", unitArgs{Unit: "nginx.service", State: "stopped"}, other, plantest.Cluster(true, true, false), nil},
		{"stop another unit, of nobody knows whom", unitArgs{Unit: "nginx.service", State: "stopped"}, other, &world.World{}, nil},
		{"stop what is stopped", unitArgs{Unit: plantest.Unit, State: "stopped"}, unitState{Active: "inactive", Member: true}, plantest.Cluster(true, true, false), nil},
		{"start what forces a new cluster", unitArgs{Unit: plantest.Unit, State: "started"}, forces, plantest.Cluster(true, true, false), []string{"Q11"}},
		{"start what is masked", unitArgs{Unit: plantest.Unit, State: "started"}, unitState{Active: "inactive", Member: true, Masked: true}, plantest.Cluster(true, false, true), []string{"can-start"}},
		{"unmask it", unitArgs{Unit: plantest.Unit, State: "unmasked"}, unitState{Active: "inactive", Member: true, Masked: true}, plantest.Cluster(true, false, true), nil},
		{"start what the plan unmasks", unitArgs{Unit: plantest.Unit, State: "started"}, unitState{Active: "inactive", Member: true, Masked: true}, unmasked, nil},
		{"start it empty, with new", unitArgs{Unit: plantest.Unit, State: "started"}, empty, plantest.Cluster(true), []string{"Q17"}},
		{"restart it", unitArgs{Unit: plantest.Unit, State: "restarted", AllowDowntime: true}, forcesAndRuns, plantest.Cluster(true, true, true), []string{"Q11"}},
		{"stop it", unitArgs{Unit: plantest.Unit, State: "stopped"}, forcesAndRuns, plantest.Cluster(true, true, true), nil},
		{"stop one of nobody knows how many", unitArgs{Unit: plantest.Unit, State: "stopped"}, up, &world.World{}, []string{"Q0"}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			if got := plantest.ListFailed(guardUnit("demo-etcd-2", test.args, test.was, test.w)); !slices.Equal(got, test.want) {
				t.Errorf("got %v, want %v", got, test.want)
			}
		})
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
		if err := verifyUnit(ctx, engine.Look{Host: withoutInvocation{}}, unitArgs{Unit: plantest.Unit, State: "started"}, unitResults{}); err != nil {
			t.Error(err)
		}
	})
}

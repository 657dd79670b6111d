package systemd

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
)

func TestLostLinks(t *testing.T) {
	type counts = map[string]int
	both := counts{"a": 4, "b": 2}
	for _, c := range []struct {
		before, now peerLinks
		want        string
	}{
		{peerLinks{both, both}, peerLinks{counts{"a": 2, "b": 2}, both}, "[]"},
		{peerLinks{both, both}, peerLinks{counts{"a": 1}, both}, "[to a to b]"},
		{peerLinks{both, both}, peerLinks{both, counts{"a": 6}}, "[from b]"},
		{peerLinks{counts{"a": 1}, counts{"a": 1}}, peerLinks{}, "[]"}, // it had no streams before
		{peerLinks{both, counts{"nat": 8}}, peerLinks{both, counts{"nat": 3}}, "[from nat]"},
	} {
		if got := fmt.Sprint(c.before.listLost(c.now)); got != c.want {
			t.Errorf("%v, then %v: got %s, want %s", c.before, c.now, got, c.want)
		}
	}
}

func TestRecallRestart(t *testing.T) {
	const stops = `"stops":true,"process":{"database":"db"}`
	done := cty.ObjectVal(map[string]cty.Value{"changed": cty.True, "settings": cty.ListVal([]cty.Value{cty.StringVal("pre-vote")})})
	unit := func(state string, results cty.Value) engine.Step {
		return engine.Step{Purpose: engine.RunsUnit, State: []byte(`{"member":true,` + state + "}"), Results: results}
	}
	steps := map[string]engine.Step{
		"stopped": unit(stops, done), "restarted": unit(`"starts":true,`+stops, done),
		"start": unit(`"starts":true`, cty.NilVal), "restart": unit(`"starts":true,`+stops, cty.NilVal),
		"configured": {Purpose: engine.EditsSettings, Results: done}, "undone": {Purpose: engine.RevertsSettings}, "moved": {Purpose: engine.MovesData},
	}
	for run, want := range map[string]string{
		"configured restart":                "db [pre-vote]",
		"stopped configured start":          "db [pre-vote]",
		"configured restarted restart":      "db []",
		"configured restart undone restart": "db []",
		"stopped moved configured start":    "",
		"configured start":                  "",
	} {
		proof, isRestart := recallRestart(lists.Map(strings.Fields(run), func(name string) engine.Step { return steps[name] }))
		got := ""
		if isRestart {
			got = fmt.Sprint(proof.before.Database, " ", proof.written)
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", run, got, want)
		}
	}
}

func TestCompareSettings(t *testing.T) {
	p := proc.Process{PID: 7, Unit: "etcd.service", Argv: []string{"etcd", "--name=a", "--cert-file=/b"}, Env: map[string]string{"ETCD_PRE_VOTE": "TRUE"}}
	compare := func(wanted map[string]string) (int, string) {
		now, err := etcdunit.ReadProcess(t.Context(), nil, p) // it has no config file
		if err != nil {
			t.Fatal(err)
		}
		wrong, unread := compareSettings(wanted, p, now)
		return len(wrong), unread
	}
	if wrong, unread := compare(map[string]string{"name": "a", "pre-vote": "true", "snapshot-count": ""}); wrong != 0 || unread != "" {
		t.Errorf("the same settings: got %d wrong ones, %q", wrong, unread)
	}
	if wrong, _ := compare(map[string]string{"name": "b", "pre-vote": "", "snapshot-count": "5", "cert-file": "/c"}); wrong != 4 {
		t.Errorf("got %d wrong settings, want 4", wrong)
	}
	p.Env = nil
	if wrong, unread := compare(map[string]string{"pre-vote": "true"}); wrong != 0 || unread == "" {
		t.Errorf("variables that cannot be read: got %d wrong settings, %q", wrong, unread)
	}
}

func TestGuardStop(t *testing.T) {
	for _, c := range []struct {
		process     processState
		masks, want bool
	}{
		{processState{}, true, true},
		{processState{ephemeral: "no volume"}, false, false},
		{processState{elsewhere: true}, true, false},
		{processState{elsewhere: true}, false, true},
	} {
		if got := c.process.guardStop(world.Verdict{}, "a", c.masks).OK(); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

func TestRebootKeepsData(t *testing.T) {
	for lost, want := range map[string]bool{"": false, "it is on tmpfs": true} {
		state := rebootState{Unit: "etcd.service", AtBoot: atBoot{LostData: lost}}
		verdict := guardReboot("a", rebootArgs{AllowDowntime: true}, state, &world.World{})
		got := slices.ContainsFunc(verdict.Checks, func(c world.Check) bool { return c.ID == "keeps-data" && !c.Holds })
		if got != want {
			t.Errorf("%q: got %+v", lost, verdict)
		}
	}
}

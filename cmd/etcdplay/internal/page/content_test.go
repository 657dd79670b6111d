package page

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/planfile"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
)

var made = time.Date(2027, 1, 5, 8, 0, 0, 0, time.UTC)

// genuine is a run on a sandbox: one member got other limits and was restarted, a command of the
// playbook failed, and another operator resumed the run.
func genuine(t *testing.T) Content {
	t.Helper()
	state := t.TempDir()
	dir := filepath.Join(state, "runs", "20261224T173556Z-22dd")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"journal", "plan.json"} {
		data, err := os.ReadFile(filepath.Join("testdata", "limits", name))
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return open(t, state)
}

// open reads the only run in a state folder, as report --html does.
func open(t *testing.T, state string) Content {
	t.Helper()
	r, err := runs.OpenRun(state, "")
	if err != nil {
		t.Fatal(err)
	}
	c := Content{Run: r, Made: made, Version: "0.2.0"}
	if text, err := r.PlanFile(); err == nil {
		if c.Plan, err = planfile.Read(text); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

// invented is a run that a test makes up.
type invented struct {
	hosts, tasks, voters int
	pause                time.Duration // before the run is resumed in its middle; zero if it was not interrupted
	name                 string        // of the playbook
	planned              bool
}

// write writes the journal of the run, and its plan, as the engine would. Every host is one after
// the other changed and restarted.
func (v invented) write(t *testing.T) Content {
	t.Helper()
	state := t.TempDir()
	dir := filepath.Join(state, "runs", "20261224T010000Z-0001")
	if err := os.MkdirAll(filepath.Dir(dir), 0o700); err != nil {
		t.Fatal(err)
	}
	j, err := journal.Create(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer j.Close()
	at := time.Date(2026, 12, 24, 1, 0, 0, 0, time.UTC)
	line := func(format string, args ...any) {
		t.Helper()
		stamp, _ := json.Marshal(at)
		if err := j.Append(json.RawMessage(fmt.Sprintf(format, args...) + `,"at":` + string(stamp) + "}")); err != nil {
			t.Fatal(err)
		}
	}
	quote := func(s string) string { text, _ := json.Marshal(s); return string(text) }
	budget := func(down int) string {
		return fmt.Sprintf(`{"known":true,"voters":%d,"learners":0,"quorum":%d,"healthy":%d}`, v.voters, world.Quorum(v.voters), v.voters-down)
	}
	begin := func(n int, operation, user string) {
		line(`{"t":"incarnation","n":%d,"operation":%q,"pid":1,"user":%q`, n, operation, user)
	}
	line(`{"v":1,"t":"run","id":"20261224T010000Z-0001","started_at":"2026-12-24T01:00:00Z","user":"ada","invocation":{},"playbook":{"name":%s,"language":1,"file":"site/limits.hcl","digest":"sha256:aa"},"cluster":"demo","inventory":"sha256:bb","key":""`, quote(v.name))
	begin(1, "run", "ada")
	line(`{"t":"phase","key":"phase[0]","name":"change","state":"begun"`)
	plan := &runs.Plan{
		Program:  &engine.Program{Name: v.name, Cluster: engine.Cluster{Name: "demo"}},
		Identity: engine.Identity{ID: "20261224T010000Z-0001", StartedAt: at, User: "ada"},
		Before:   world.Budget{Known: true, Voters: v.voters, Quorum: world.Quorum(v.voters), Healthy: v.voters},
		Entries:  []runs.Entry{{Kind: runs.PhaseEntry, Name: "change", Address: "phase.change"}},
	}
	results := cty.ObjectVal(map[string]cty.Value{"changed": cty.True, "path": cty.StringVal("/etc/etcd.conf"), "status": cty.StringVal("ok")})
	encoded, err := journal.Encode(results)
	if err != nil {
		t.Fatal(err)
	}
	values, _ := json.Marshal(encoded)
	for i := range v.tasks {
		host := fmt.Sprintf("etcd-%02d", i%v.hosts+1)
		address := fmt.Sprintf("task.write[%q]", fmt.Sprintf("%s.%d", host, i))
		if v.pause > 0 && i == v.tasks/2 {
			line(`{"t":"stop","status":"interrupted","message":"ada has pressed Ctrl-C","exposed_ns":0`)
			at = at.Add(v.pause)
			begin(2, "resume", "grace")
		}
		down := 0
		if i%3 == 0 {
			down = 1
		}
		line(`{"t":"intent","task":%s,"type":"file","effect":"change","host":%q,"phase":"change","place":"phase","attempt":1,"args":{"type":"string","value":null},"state":{},"verdict":{"checks":[{"id":"Q8","holds":true,"text":"%d of %d voters serve","help":""}]},"budget":%s,"meanwhile":%s`,
			quote(address), host, v.voters, v.voters, budget(0), budget(down))
		took := time.Duration(i%7+1) * 137 * time.Millisecond
		at = at.Add(took)
		line(`{"t":"done","task":%s,"type":"file","effect":"change","host":%q,"phase":"change","place":"phase","status":"ok","how":"executed","changed":true,"attempt":1,"results":%s,"elapsed_ns":%d,"budget":%s`,
			quote(address), host, values, took, budget(0))
		at = at.Add(20 * time.Millisecond)
		config := ""
		for n := range 20 {
			config += fmt.Sprintf("setting-%d = %d\n", n, n)
		}
		plan.Entries = append(plan.Entries, runs.Entry{
			Kind: runs.TaskEntry, Number: i + 1, Address: address, Name: address, Type: "file", Effect: engine.Change, Host: host, Place: engine.InPhase,
			Needed: true, Summary: "update", Diff: &engine.Diff{Path: "/etc/etcd.conf", Action: "update", Before: config, After: config + "more = 1\n", Exists: true},
			Verdict: world.Verdict{Checks: []world.Check{{ID: "Q8", Holds: true, Text: "the quorum does not depend on it"}}}, Args: cty.EmptyObjectVal, Results: results,
		})
	}
	line(`{"t":"phase","key":"phase[0]","name":"change","state":"ok"`)
	line(`{"t":"end","state":"ok","exposed_ns":0`)
	if v.planned {
		f, err := planfile.New(plan, planfile.Origin{Version: "0.2.0", Made: made, Expect: func(*runs.Entry) *planfile.Expected { return &planfile.Expected{Seconds: 0.5, Runs: 3, Most: 60} }})
		if err != nil {
			t.Fatal(err)
		}
		text, err := f.Write()
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, "plan.json"), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return open(t, state)
}

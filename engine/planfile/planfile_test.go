package planfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
)

// small returns a plan with one of everything that matters for the format.
func small() *runs.Plan {
	id := engine.Identity{ID: "20261224T021500Z-48c6", StartedAt: time.Date(2026, 12, 24, 2, 15, 0, 0, time.UTC), User: "eva"}
	secret := cty.StringVal("hunter2-secret").Mark(engine.Sensitive)
	members := []world.Member{
		{ID: "a1", Name: "one", Host: "h1", PeerURLs: []string{"http://10.0.0.1:2380"}, Health: world.Healthy, Version: "3.6.16", Size: 20480, Revision: 7},
	}
	cluster := world.Cluster{Known: true, ID: "c1", Members: members}
	return &runs.Plan{
		Program: &engine.Program{
			Name: "small", Version: "1.0", Language: 1, File: "small.hcl", Digest: "sha256:aa", Inventory: "sha256:bb",
			Cluster: engine.Cluster{Name: "demo"},
			Inputs: []engine.Input{
				{Name: "token", Value: secret, Source: "--var", Sensitive: true},
				{Name: "text", Value: cty.StringVal("a\r\nb"), Source: "default"},
			},
		},
		Identity: id, Before: cluster.Budget(), Cluster: cluster,
		Entries: []runs.Entry{
			{Kind: runs.PhaseEntry, Name: "p", Address: "phase.p"},
			{
				Kind: runs.TaskEntry, Number: 1, Address: "task.write", Name: "task.write", Type: "file", Effect: engine.Change, Host: "h1", Place: engine.InPhase, Needed: true,
				Summary: "writes hunter2-secret", Diff: &engine.Diff{Path: "/etc/x", Action: "create", After: "key = hunter2-secret\n<&>\n"},
				Args: cty.ObjectVal(map[string]cty.Value{
					"content": secret, "path": cty.StringVal("/etc/x"), "list": cty.ListVal([]cty.Value{cty.StringVal("a"), cty.UnknownVal(cty.String)}),
				}),
				Results: cty.ObjectVal(map[string]cty.Value{"sha256": cty.UnknownVal(cty.String), "changed": cty.True}),
			},
		},
		Outputs: []runs.PlannedOutput{{Name: "token", Value: cty.StringVal("hunter2-secret"), Sensitive: true}},
		Counts:  runs.Counts{Changes: 1},
	}
}

func saved(t *testing.T, p *runs.Plan) (*File, []byte) {
	t.Helper()
	f, err := New(p, Origin{Version: "1.0", Made: time.Date(2026, 12, 24, 2, 15, 1, 0, time.UTC), Invocation: runs.Invocation{Vars: []string{"x=hunter2-secret"}}})
	if err != nil {
		t.Fatal(err)
	}
	data, err := f.Write()
	if err != nil {
		t.Fatal(err)
	}
	return f, data
}

func TestRoundTrip(t *testing.T) {
	f, data := saved(t, small())
	if bytes.Contains(data, []byte("hunter2")) {
		t.Errorf("a secret is in the document:\n%s", data)
	}
	got, err := Read(data)
	if err != nil {
		t.Fatal(err)
	}
	if got.Hash != f.Hash || !IsPlan(data) {
		t.Errorf("hash: got %s, want %s; IsPlan: %v", got.Hash, f.Hash, IsPlan(data))
	}
	if ds := Compare(&f.Plan, &got.Plan); len(ds) > 0 {
		t.Errorf("a plan differs from itself: %v", ds)
	}
	again, err := got.Write()
	if err != nil || !bytes.Equal(again, data) {
		t.Errorf("written again: %v\n%s", err, again)
	}
}

func TestDecisionsAreSavedAndNotCompared(t *testing.T) {
	p := small()
	p.Decisions = engine.Decided{"may_pause/c1": json.RawMessage(`true`), "quote": json.RawMessage(`"hunter2-secret"`)}
	_, data := saved(t, p)
	then, err := Read(data)
	if err != nil || string(then.Plan.Decisions["may_pause/c1"]) != "true" || bytes.Contains(data, []byte("hunter2")) {
		t.Fatalf("got %v, want the decisions without the secret in\n%s", err, data)
	}
	for _, p.Decisions = range []engine.Decided{nil, {"may_pause/c1": json.RawMessage(`false`)}} {
		now, _ := saved(t, p)
		if ds := append(Compare(&then.Plan, &now.Plan), Compare(&now.Plan, &then.Plan)...); len(ds) > 0 {
			t.Errorf("with the decisions %s: got %v, want no difference", p.Decisions, ds)
		}
	}
}

// TestSavedByAnEditor saves the document as editors and other systems do.
func TestSavedByAnEditor(t *testing.T) {
	f, data := saved(t, small())
	for name, text := range map[string]string{
		"Windows":         "\xef\xbb\xbf" + strings.ReplaceAll(string(data), "\n", "\r\n"),
		"old Mac":         strings.ReplaceAll(string(data), "\n", "\r"),
		"no last newline": strings.TrimSpace(string(data)),
		"tabs":            strings.ReplaceAll(string(data), "\n ", "\n\t\t"),
	} {
		got, err := Read([]byte(text))
		if err != nil || got.Hash != f.Hash || !IsPlan([]byte(text)) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestChangedByte changes every byte of the document, one at a time. Each result is either refused
// with a reason or still the same plan.
func TestChangedByte(t *testing.T) {
	f, data := saved(t, small())
	refused := 0
	masks := []byte{0x01, 0x20, 0x80} // another letter, the other case, no text
	for i := range data {
		for _, mask := range masks {
			changed := bytes.Clone(data)
			changed[i] ^= mask
			got, err := Read(changed)
			switch {
			case err != nil:
				if refused++; !errors.Is(err, runs.ErrInput) {
					t.Fatalf("byte %d, mask %x: %v is no ErrInput", i, mask, err)
				}
			case got.Hash != f.Hash || !bytes.Equal(got.written, f.written):
				t.Fatalf("byte %d, mask %x: another plan was accepted", i, mask)
			}
		}
	}
	if refused < len(data)*9/10*len(masks) {
		t.Errorf("only %d of %d changes were refused", refused, len(data)*len(masks))
	}
}

// TestFormat1 reads a plan that the first version with plans has saved. Every later one has to read it.
func TestFormat1(t *testing.T) {
	data, err := os.ReadFile("testdata/format-1.json")
	if err != nil {
		t.Fatal(err)
	}
	f, err := Read(data)
	if err != nil {
		t.Fatal(err)
	}
	if got := ShortHash(f.Hash); got != "d827ea6998ef" {
		t.Errorf("hash: got %s", got)
	}
	p, err := f.Plan.Restore()
	if err != nil {
		t.Fatal(err)
	}
	write := p.Entries[1]
	if len(f.Plan.Cluster.Members) != 3 || write.Address != "task.motd" || write.Diff.After != "Maintenance tonight\n" || p.Counts.Changes != 2 {
		t.Errorf("got %+v", p)
	}
	if told := p.Outputs[1]; told.Value.IsKnown() || told.Waits[0] != "task.tell" {
		t.Errorf("output: got %+v", told)
	}
	if again, err := f.Write(); err != nil || !bytes.Equal(again, data) {
		t.Errorf("written again: %v\n%s", err, again)
	}
}

// TestCompare changes one thing of a plan at a time.
func TestCompare(t *testing.T) {
	for name, c := range map[string]struct {
		change func(p *runs.Plan)
		want   string // the differences; "" if the plan still holds
	}{
		"size, revision and leader": {func(p *runs.Plan) {
			m := &p.Cluster.Members[0]
			m.Size, m.Revision, p.Cluster.Leader = 1<<30, 99, "a1"
		}, ""},
		"summary":        {func(p *runs.Plan) { p.Entries[1].Summary = "another text" }, ""},
		"cluster":        {func(p *runs.Plan) { p.Cluster.ID = "c2" }, "ID of the cluster: c1 -> c2"},
		"peer URL":       {func(p *runs.Plan) { p.Cluster.Members[0].PeerURLs = []string{"http://10.0.0.9:2380"} }, "member a1: one, on h1, at http://10.0.0.1:2380, etcd 3.6.16, healthy -> one, on h1, at http://10.0.0.9:2380, etcd 3.6.16, healthy"},
		"learner":        {func(p *runs.Plan) { p.Cluster.Members[0].Learner = true }, "member a1: one, on h1, at http://10.0.0.1:2380, etcd 3.6.16, healthy -> one, on h1, at http://10.0.0.1:2380, a learner, etcd 3.6.16, healthy"},
		"version":        {func(p *runs.Plan) { p.Cluster.Members[0].Version = "3.7.0" }, "member a1: one, on h1, at http://10.0.0.1:2380, etcd 3.6.16, healthy -> one, on h1, at http://10.0.0.1:2380, etcd 3.7.0, healthy"},
		"host":           {func(p *runs.Plan) { p.Entries[1].Host = "h2" }, "task.write: change file on h1 -> change file on h2"},
		"nothing to do":  {func(p *runs.Plan) { p.Entries[1].Needed = false }, "task.write: change file on h1 -> change file on h1 (nothing to change)"},
		"skipped":        {func(p *runs.Plan) { p.Entries[1].Skipped = true }, "task.write: change file on h1 -> change file on h1, skipped"},
		"one step fewer": {func(p *runs.Plan) { p.Entries = p.Entries[:1] }, "task.write: change file on h1 -> not in the plan"},
		"present file":   {func(p *runs.Plan) { p.Entries[1].Diff.Exists = true }, "task.write: present content of /etc/x: no file -> "},
		"new file":       {func(p *runs.Plan) { p.Entries[1].Diff.After = "b" }, "task.write: new content of /etc/x: key = (sensitive)\n<&>\n -> b"},
		"argument": {func(p *runs.Plan) {
			args := p.Entries[1].Args.AsValueMap()
			args["mode"] = cty.StringVal("0600")
			p.Entries[1].Args = cty.ObjectVal(args)
		}, `task.write: argument mode: none -> "0600"`},
		"unknown part": {func(p *runs.Plan) {
			args := p.Entries[1].Args.AsValueMap()
			args["list"] = cty.ListVal([]cty.Value{cty.StringVal("a"), cty.StringVal("b")})
			p.Entries[1].Args = cty.ObjectVal(args)
		}, ""},
		"value":         {func(p *runs.Plan) { p.Program.Inputs[1].Value = cty.StringVal("c") }, `variable text: "a\r\nb" (default) -> "c" (default)`},
		"secret":        {func(p *runs.Plan) { p.Program.Inputs[0].Value = cty.StringVal("other-secret").Mark(engine.Sensitive) }, ""},
		"inventory":     {func(p *runs.Plan) { p.Program.Inventory = "sha256:cc" }, "inventory: , content bb -> , content cc"},
		"template":      {func(p *runs.Plan) { p.Program.Templates = map[string]string{"t": "sha256:dd"} }, "template t: none -> content dd"},
		"budget":        {func(p *runs.Plan) { p.Before.Healthy = 0 }, "members and quorum: 1 of 1 voters healthy, quorum 1 -> 0 of 1 voters healthy, quorum 1"},
		"later version": {func(p *runs.Plan) { p.Program.Version = "1.1" }, ""}, // its digest counts
	} {
		then, _ := saved(t, small())
		p := small()
		c.change(p)
		now, _ := saved(t, p)
		var got []string
		for _, d := range Compare(&then.Plan, &now.Plan) {
			got = append(got, d.What+": "+d.Then+" -> "+d.Now)
		}
		if text := strings.Join(got, "; "); text != c.want {
			t.Errorf("%s:\ngot  %q\nwant %q", name, text, c.want)
		}
	}
}

// TestOtherState compares two plans whose paths differ only because etcdplay has its own files
// elsewhere.
func TestOtherState(t *testing.T) {
	in := func(dir string) *Plan {
		p := small()
		p.Entries[1].Args = cty.ObjectVal(map[string]cty.Value{"path": cty.StringVal(dir + "/backup/x.db")})
		f, err := New(p, Origin{StateDir: dir})
		if err != nil {
			t.Fatal(err)
		}
		return &f.Plan
	}
	if ds := Compare(in("/home/eva/.local/state/etcdplay"), in("/root/.local/state/etcdplay")); len(ds) > 0 {
		t.Errorf("got %v", ds)
	}
}

func TestSortedKeys(t *testing.T) {
	_, text := saved(t, small())
	var doc map[string]any
	if err := json.Unmarshal(text, &doc); err != nil {
		t.Fatal(err)
	}
	sorted, _ := json.Marshal(doc)
	if _, err := Read(sorted); err == nil || !strings.Contains(err.Error(), "another order") {
		t.Errorf("got %v", err)
	}
}

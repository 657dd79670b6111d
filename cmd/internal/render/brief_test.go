package render

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
)

var threeHosts = []string{"n1", "n2", "n3"}

// planOnHosts returns a plan that configures each host, in parallel. edit may change the round of n2.
func planOnHosts(edit func(*runs.Entry)) *runs.Plan {
	entries := []runs.Entry{phase("start")}
	var hosts []engine.HostSpec
	for i, name := range threeHosts {
		address := fmt.Sprintf("10.0.0.%d", i+1)
		hosts = append(hosts, engine.HostSpec{Name: name, Address: address})
		e := task(engine.Change, fmt.Sprintf("configure[%q]", name), "etcd_configure", name, "update")
		e.Diff = &engine.Diff{Path: "/etc/default/etcd", Exists: true, Before: "STATE=new\n"}
		e.Diff.After = "NAME=" + name + "\nURL=http://" + address + ":2380\nCLUSTER=n1,n2,n3\n"
		e.Before, e.After, e.Parallel = budgetOf(3, 3-i, 0), budgetOf(3, 2-i, 0), 3
		if name == "n2" {
			edit(&e)
		}
		entries = append(entries, e)
	}
	p := plan(entries...)
	p.Program.Hosts, p.Program.Cluster.Members = hosts, threeHosts
	return p
}

func TestBriefPlan(t *testing.T) {
	brief := Paint{Brief: true, Width: 80}
	same := planOnHosts(func(*runs.Entry) {})
	golden(t, "plan-brief.txt", brief.Tasks(replacePlan(), "", nil)+"\n"+brief.Tasks(same, "", nil))
	if got := (Paint{}).Tasks(same, "", nil); strings.Count(got, "task.configure[") != 3 {
		t.Errorf("a plan that is not brief lacks a host:\n%s", got)
	}
}

func TestSharedEntryHidesNoDifference(t *testing.T) {
	write := func(old, now string) func(*runs.Entry) {
		return func(e *runs.Entry) { e.Diff.After = strings.Replace(e.Diff.After, old, now, 1) }
	}
	for want, edit := range map[string]func(*runs.Entry){
		"+ NAME=n1":                write("NAME=n2", "NAME=n1"),
		"+ NAME=n22":               write("NAME=n2", "NAME=n22"),
		"+ NAME=<host>":            write("NAME=n2", "NAME=<host>"),
		"10.0.0.20:":               write("10.0.0.2", "10.0.0.20"),
		":2381":                    write("2380", "2381"),
		"+ FORCE=true":             write("NAME", "FORCE=true\nNAME"),
		"- STATE=old":              func(e *runs.Entry) { e.Diff.Before = "STATE=old\n" },
		"update /etc/other":        func(e *runs.Entry) { e.Diff.Path = "/etc/other" },
		"warning = no space":       func(e *runs.Entry) { e.Details = []engine.Detail{{Name: "warning", Value: "no space"}} },
		"would fail now: locked":   func(e *runs.Entry) { e.Doubt = "locked" },
		`["n2"] (perhaps)`:         func(e *runs.Entry) { e.Perhaps = true },
		"result is not recorded":   func(e *runs.Entry) { e.Open = true },
		"etcd_configure on n1, n3": func(e *runs.Entry) { e.Needed = false },
	} {
		got := Paint{Brief: true}.Tasks(planOnHosts(edit), "", nil)
		if !strings.Contains(got, want) || strings.Contains(got, "all 3 members") {
			t.Errorf("want %q, and no entry for all hosts, in:\n%s", want, got)
		}
	}
}

// Rounds share an entry across one that differs only if their order does not matter.
func TestSharedEntryKeepsOrder(t *testing.T) {
	for parallel, want := range map[int]bool{1: false, 3: true} {
		p := planOnHosts(func(e *runs.Entry) { e.Summary = "create" })
		for i := range p.Entries {
			p.Entries[i].Before, p.Entries[i].After, p.Entries[i].Parallel = nil, nil, parallel
		}
		got := Paint{Brief: true}.Tasks(p, "", nil)
		if strings.Contains(got, "on n1, n3") != want || !strings.Contains(got, "on n2\n      create") {
			t.Errorf("with %d at once, got:\n%s", parallel, got)
		}
	}
}

// abridge returns what an abridged run of planOnHosts prints. edit may change the end of the round of n2.
func abridge(edit func(*runs.Event)) string {
	var out bytes.Buffer
	p := planOnHosts(func(*runs.Entry) {})
	r := &Reporter{Screen: &Screen{Out: &out, Err: &out, Paint: Paint{Brief: true}}, Findings: findings}
	r.Abridge(p)
	run := func(phase string, e runs.Entry, end runs.Event) {
		e.Kind, e.Address = runs.TaskEntry, e.Name
		end.Kind, end.Address, end.Host, end.Phase, end.Place = runs.TaskEnd, e.Name, e.Host, phase, engine.InPhase
		r.Event(runs.Event{Kind: runs.TaskStart, Address: e.Name, Entry: &e})
		r.Event(end)
	}
	unchanged := runs.Event{Status: runs.OK, How: runs.Already}
	r.Event(runs.Event{Kind: runs.PhaseStart, Phase: "survey", Address: "phase.survey"})
	run("survey", assertion("holds"), runs.Event{Status: runs.OK})
	run("survey", task(engine.Read, "quick", "stat", "n1", ""), runs.Event{Status: runs.OK})
	run("survey", task(engine.Change, "never", "move", "n1", ""), runs.Event{Status: runs.Skipped})
	run("survey", task(engine.Change, "there", "file", "n1", "already up to date"), unchanged)
	r.Event(runs.Event{Kind: runs.PhaseEnd, Phase: "survey", Address: "phase.survey", Status: runs.OK})
	r.Event(runs.Event{Kind: runs.PhaseStart, Phase: "start", Address: "phase.start"})
	for _, e := range p.Entries[1:] {
		end := runs.Event{Status: runs.OK, How: runs.Executed, Changed: true, Elapsed: time.Duration(e.Number) * time.Millisecond}
		if e.Host == "n2" {
			edit(&end)
		}
		run("start", e, end)
	}
	run("start", task(engine.Change, "stale", "etcd_configure", "n1", "already configured, but not in use"), unchanged)
	run("start", task(engine.Read, "slow", "etcd_health", "", ""), runs.Event{Status: runs.OK, Elapsed: 3 * time.Second})
	r.Event(runs.Event{Kind: runs.Summary, Status: runs.OK})
	return out.String()
}

func TestAbridgedRun(t *testing.T) {
	golden(t, "run-abridged.txt", abridge(func(*runs.Event) {}))
	for want, edit := range map[string]func(*runs.Event){
		"FAILED":       func(ev *runs.Event) { ev.Status = runs.Failed },
		"attempt 2":    func(ev *runs.Event) { ev.Attempt = 2 },
		"unchanged, 2": func(ev *runs.Event) { ev.How, ev.Changed = runs.Already, false },
		"skip  ":       func(ev *runs.Event) { ev.Status, ev.Changed = runs.Skipped, false },
		"not planned":  func(ev *runs.Event) { ev.Message = "not planned" },
	} {
		if got := abridge(edit); !strings.Contains(got, want) || strings.Count(got, "task.configure[") != 3 {
			t.Errorf("want %q, and a line for each host, in:\n%s", want, got)
		}
	}
}

func TestCommandsCanBeCopied(t *testing.T) {
	const advised = "`etcdplay schedule backup --on n1 --at 'Mon 02:30' --inventory /srv/inventory.hcl`"
	for width := 10; width <= 120; width++ {
		var out bytes.Buffer
		paint := Paint{Brief: true, Width: width}
		r := &Reporter{Screen: &Screen{Out: &out, Err: &out, Paint: paint, Warn: paint}, Findings: findings}
		r.Event(runs.Event{Kind: runs.Finding, Message: "The copy is outdated. Update it: " + advised})
		for _, ev := range story() {
			r.Event(ev)
		}
		got := out.String()
		if !strings.Contains(got, advised) || !slices.Contains(strings.Split(got, "\n"), "    etcdplay resume "+runID) {
			t.Fatalf("a command is broken at %d columns:\n%s", width, got)
		}
	}
}

func TestInterruptedIsSaidOnce(t *testing.T) {
	_, got := tell([]runs.Event{{Kind: runs.Summary, Status: runs.Interrupted, Failure: &runs.Failure{Cause: "interrupted"}}}, false)
	if strings.Count(got, "interrupted") != 1 {
		t.Errorf("got:\n%s", got)
	}
}

package render

import (
	"bytes"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
)

// findings writes diagnostics in the barest form; the real writer, with source
// lines, belongs to the language.
func findings(ds engine.Diagnostics) string {
	var b strings.Builder
	for _, d := range ds {
		b.WriteString("Error: " + d.Summary + "\n\n  " + d.Detail + "\n")
	}
	return b.String()
}

// story is the events of a run in which task.start fails and is rescued.
func story() []runs.Event {
	at := time.Date(2026, 11, 22, 9, 55, 0, 0, time.UTC)
	var evs []runs.Event
	add := func(after time.Duration, ev runs.Event) {
		at = at.Add(after)
		ev.Time, ev.RunID = at, runID
		evs = append(evs, ev)
	}
	number := 0
	run := func(e runs.Entry, place engine.Place, took time.Duration, end runs.Event, progress ...runs.Event) {
		number++
		e.Number, e.Address, e.Kind, e.Place = number, e.Name, runs.TaskEntry, place
		add(0, runs.Event{Kind: runs.TaskStart, Address: e.Address, Entry: &e, Place: place})
		for _, pr := range progress {
			pr.Kind, pr.Address = runs.TaskProgress, e.Address
			add(took/time.Duration(len(progress)+1), pr)
		}
		end.Kind, end.Address, end.Type, end.Host, end.Effect = runs.TaskEnd, e.Address, e.Type, e.Host, e.Effect
		end.Place, end.Elapsed, end.Phase = place, took, "join"
		add(took/time.Duration(len(progress)+1), end)
	}
	ok := runs.Event{Status: runs.OK, How: runs.Executed, Changed: true}
	already := runs.Event{Status: runs.OK, How: runs.Already}

	add(0, runs.Event{Kind: runs.RunStart, Message: "Playbook replace-member 1.0.0 on cluster demo"})
	add(0, runs.Event{Kind: runs.PhaseStart, Phase: "join", Address: "phase.join"})
	run(assertion("is_member"), engine.InPhase, 0, ok)
	moved := ok
	moved.Before, moved.After = budgetOf(3, 2, 0), budgetOf(2, 2, 0)
	run(task(engine.Destroy, "old", "etcd_member_remove", "", "demo-etcd-2 leaves"), engine.InPhase, 312*time.Millisecond, moved)
	stopped := task(engine.Change, "stop", "systemd_unit", "demo-etcd-2", "etcd-member.service: stopped already")
	stopped.Needed = false
	run(stopped, engine.InPhase, 4*time.Millisecond, already)
	reconciled := ok
	reconciled.How, reconciled.Attempt = runs.Reconciled, 2
	run(task(engine.Change, "add", "etcd_member_add", "", "members 2 -> 3"), engine.InPhase, 7200*time.Millisecond, reconciled)
	run(task(engine.Read, "recorded", "stat", "demo-etcd-2", "exists"), engine.InPhase, 0, runs.Event{Status: runs.OK, How: runs.Recorded})
	failed := runs.Event{Status: runs.Failed, Attempt: 1, Diagnostics: engine.Diagnostics{{
		Severity: engine.Error, Summary: "Task failed", Detail: "etcd-member.service did not become active within 1m.",
	}}}
	waiting := []runs.Event{{Message: "waiting for READY"}, {Done: 5 << 20, Total: 10 << 20}, {Message: "auto-restart"}}
	run(task(engine.Change, "start", "systemd_unit", "demo-etcd-2", "stopped -> started"), engine.InPhase, time.Minute, failed, waiting...)
	run(task(engine.Change, "stop_new", "systemd_unit", "demo-etcd-2", "started -> stopped"), engine.InRescue, time.Second, ok)
	add(0, runs.Event{Kind: runs.PhaseEnd, Phase: "join", Address: "phase.join", Status: runs.Rescued})
	add(0, runs.Event{Kind: runs.OutputsKnown, Outputs: []runs.PlannedOutput{{Name: "old_data", Value: cty.StringVal("/x")}}})
	add(0, runs.Event{Kind: runs.Summary, Status: runs.Failed, Elapsed: 69 * time.Second, Exposed: 1200 * time.Millisecond, Failure: &runs.Failure{
		Address: "task.start", Host: "demo-etcd-2", Cause: "did not become active", Undone: []string{"task.stop_new"}, GoOn: "etcdplay resume " + runID,
	}})
	return evs
}

func tell(evs []runs.Event, live bool) (stdout, stderr string) {
	var out, err bytes.Buffer
	r := &Reporter{
		Screen:   &Screen{Out: &out, Err: &err, Live: live, Width: 90},
		Numbers:  map[string]int{"task.is_member": 1, "task.old": 12},
		Role:     func(string) engine.Role { return engine.Plain },
		Findings: findings,
	}
	for _, ev := range evs {
		r.Event(ev)
	}
	return out.String(), err.String()
}

func TestRun(t *testing.T) {
	stdout, stderr := tell(story(), false)
	golden(t, "run.stdout", stdout)
	golden(t, "run.stderr", stderr)
}

func TestRunOnATerminal(t *testing.T) {
	plain, _ := tell(story(), false)
	stdout, stderr := tell(story(), true)
	if stdout != plain {
		t.Error("what is printed depends on the live line")
	}
	for _, want := range []string{"task.start  on demo-etcd-2  15s  waiting for READY", "50%", "auto-restart"} {
		if !strings.Contains(stderr, want) {
			t.Errorf("live line never showed %q:\n%q", want, stderr)
		}
	}
	for part := range strings.SplitSeq(stderr, "\r\x1b[2K") {
		line, _, _ := strings.Cut(part, "\n")
		if len([]rune(line)) > 89 && strings.Contains(line, "task.start  on") {
			t.Errorf("live line is as wide as the terminal: %q", line)
		}
	}
}

func TestTransferIsShown(t *testing.T) {
	const text = "demo-etcd-2 is receiving a snapshot from the leader: 1.0 GiB of 8.0 GiB, at 10 MiB/s, which will take about 11m57s more"
	events := []runs.Event{{Kind: runs.TaskStart, Address: "task.start", Time: time.Unix(0, 0)}}
	for second := range int64(3600) {
		events = append(events, runs.Event{Kind: runs.TaskProgress, Address: "task.start", Time: time.Unix(second, 0), Message: text, Done: 1 << 30, Total: 8 << 30})
	}
	_, log := tell(events, false)
	if lines := strings.Count(log, "s  "+text+"\n"); lines < 60 || lines > 100 || strings.Contains(log, "bytes") {
		t.Errorf("got %d lines in an hour, want 60 to 100 with only the message:\n%s", lines, log)
	}
	if _, terminal := tell(events[:2], true); !strings.Contains(terminal, "11m57s more") {
		t.Errorf("the terminal cuts off the time that is left: %q", terminal)
	}
}

func TestScreenScrubsAndSurvives(t *testing.T) {
	var err bytes.Buffer
	s := &Screen{Out: brokenPipe{}, Err: &err}
	s.Scrub(func(text string) string { return strings.ReplaceAll(text, "hunter2", "(sensitive)") })
	s.Print("hunter2\n")
	s.Tell("the password is hunter2\n")
	if got, want := err.String(), "the password is (sensitive)\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

type brokenPipe struct{}

func (brokenPipe) Write([]byte) (int, error) { return 0, errors.New("broken pipe") }

func TestEventRecords(t *testing.T) {
	types := map[string]int{}
	for _, ev := range story() {
		line := EventRecord(ev, func(ds engine.Diagnostics) json.RawMessage { return json.RawMessage(`[]`) }).Line()
		if strings.Count(line, "\n") != 1 {
			t.Fatalf("not one line: %q", line)
		}
		var m map[string]any
		if err := json.Unmarshal([]byte(line), &m); err != nil {
			t.Fatal(err)
		}
		for _, key := range []string{"@level", "@message", "@timestamp", "type"} {
			if m[key] == nil || m[key] == "" {
				t.Errorf("no %s in %s", key, line)
			}
		}
		types[m["type"].(string)]++
	}
	if types["task_start"] != 7 || types["task_end"] != 7 || types["task_progress"] != 3 || types["summary"] != 1 {
		t.Errorf("got %v", types)
	}
}

func TestPlanRecordsHideSecrets(t *testing.T) {
	p := replacePlan()
	p.Outputs[2].Value = cty.StringVal("hunter2").Mark("sensitive")
	var all strings.Builder
	for _, r := range PlanRecords(p, time.Time{}) {
		all.WriteString(r.Line())
	}
	for _, want := range []string{`"type":"task_planned"`, `"known_after":["task.add"]`, `"reads":3`, `"tolerates":0`, `"value":"1609b5a3a078c227"`} {
		if !strings.Contains(all.String(), want) {
			t.Errorf("no %s in\n%s", want, all.String())
		}
	}
	if strings.Contains(all.String(), "hunter2") {
		t.Error("a sensitive output is shown")
	}
}

func TestSpan(t *testing.T) {
	for d, want := range map[time.Duration]string{
		-time.Second: "0s", 0: "0s", 12 * time.Millisecond: "12ms", 3420 * time.Millisecond: "3.4s",
		125 * time.Second: "2m5s", 2*time.Hour + 3*time.Second: "2h0m3s",
	} {
		if got := Span(d); got != want {
			t.Errorf("%v: got %q, want %q", d, got, want)
		}
	}
}

// A run that stops before any task has failed still says why.
func TestFailureWithoutTask(t *testing.T) {
	_, stderr := tell([]runs.Event{{Kind: runs.Summary, Status: runs.Refused, RunID: runID, Failure: &runs.Failure{
		Cause: "The plan said 3 members, and now there are 2.", GoOn: "etcdplay resume " + runID,
	}}}, false)
	for _, want := range []string{"Error: Run refused", "The plan said 3 members", "Nothing else was changed", "etcdplay resume " + runID} {
		if !strings.Contains(stderr, want) {
			t.Errorf("no %q in:\n%s", want, stderr)
		}
	}
}

// What a run has changed before the phase that failed stays, and the end of the run says so.
func TestFailureAfterChanges(t *testing.T) {
	change := func(address, phase string) []runs.Event {
		ev := runs.Event{Address: address, Phase: phase, Place: engine.InPhase, Type: "file"}
		start, end := ev, ev
		start.Kind, end.Kind, end.Status, end.Changed = runs.TaskStart, runs.TaskEnd, runs.OK, true
		return []runs.Event{start, end}
	}
	phase := func(kind runs.EventKind, address, name string, status runs.Status) []runs.Event {
		return []runs.Event{{Kind: kind, Address: address, Phase: name, Status: status}}
	}
	rescued := slices.Concat(
		phase(runs.PhaseStart, "task.call/phase.change", "change", ""),
		change("task.call/task.program", "change"),
		[]runs.Event{{Kind: runs.TaskEnd, Address: "task.call/task.undo", Phase: "change", Place: engine.InRescue, Status: runs.OK, Changed: true}},
		phase(runs.PhaseEnd, "task.call/phase.change", "change", runs.Rescued),
		[]runs.Event{{Kind: runs.TaskStart, Address: "task.call", Phase: "all", Place: engine.InPhase, Type: "playbook", Entry: &runs.Entry{Kind: runs.CallEntry}}},
		[]runs.Event{{Kind: runs.TaskEnd, Address: "task.call", Phase: "all", Place: engine.InPhase, Status: runs.Interrupted, Diagnostics: engine.Diagnostics{{}}}},
		phase(runs.PhaseEnd, "phase.all", "all", runs.Failed),
		[]runs.Event{{Kind: runs.Summary, Status: runs.Failed, RunID: runID, Failure: &runs.Failure{
			Cause: "no room", Undone: []string{"task.call/task.undo"}, GoOn: "etcdplay resume " + runID,
		}}},
	)
	begun := phase(runs.PhaseStart, "phase.all", "all", "")
	for want, before := range map[string][]runs.Event{
		"Nothing else was changed. A resume":                                                                begun,
		"The change that the run had completed before was not undone: task.one. A resume":                   slices.Concat(begun, change("task.one", "all")),
		"The 2 changes that the run had completed before were not undone: task.one, task.program. A resume": slices.Concat(begun, change("task.one", "all"), change("task.earlier/task.program", "change")),
	} {
		_, stderr := tell(slices.Concat(before, rescued), false)
		for _, want := range []string{want, `starts again with phase "change"`} {
			if !strings.Contains(stderr, want) {
				t.Errorf("no %q in:\n%s", want, stderr)
			}
		}
	}
}

// A run that found no cluster tells what there is now, and not that it could not
// look all the time.
func TestSummaryOfAClusterThatWasMade(t *testing.T) {
	const found = "Done in 2s. No cluster answered at the beginning. The cluster now "
	for _, tc := range []struct {
		now     *world.Budget
		exposed time.Duration
		want    string
	}{
		{budgetOf(3, 3, 0), 0, found + "tolerates 1 failure."},
		{budgetOf(5, 5, 0), 0, found + "tolerates 2 failures."},
		{budgetOf(3, 3, 0), 3 * time.Second, found + "tolerates 1 failure; for 3s it did not."},
		{budgetOf(1, 1, 0), time.Second, found + "tolerates no failure."},
		{budgetOf(3, 1, 0), time.Second, found + "has no quorum."},
		{nil, 0, "Done in 2s. For some time no member answered, so it is not known whether the cluster could tolerate a failure throughout."},
	} {
		r := &Reporter{Screen: &Screen{Paint: Paint{}}}
		got := r.summaryText(runs.Event{Status: runs.OK, Elapsed: 2 * time.Second, Blind: true, Exposed: tc.exposed, After: tc.now})
		if got != "\n"+tc.want+"\n" {
			t.Errorf("%+v: got %q", tc.now, got)
		}
	}
}

// TestFold holds that a phase becomes one line once it has succeeded, and that nothing of a
// failed one is lost.
func TestFold(t *testing.T) {
	at := time.Date(2026, 11, 22, 9, 55, 0, 0, time.UTC)
	show := func(end runs.Status, asks bool) (stdout, stderr string) {
		var out, err bytes.Buffer
		r := &Reporter{
			Screen: &Screen{Out: &out, Err: &err, Live: true, Width: 90, Height: 6}, Fold: true,
			Role: func(string) engine.Role { return engine.Plain }, Findings: findings,
		}
		r.Event(runs.Event{Kind: runs.PhaseStart, Phase: "remove", Address: "phase.remove", Time: at})
		for i, name := range []string{"a", "b", "c", "d", "e", "f", "g"} {
			e := task(engine.Change, name, "etcd_member_remove", "", name+" leaves")
			e.Kind, e.Address, e.Action = runs.TaskEntry, e.Name, engine.Action{Do: "remove member", Whom: name}
			if asks && i == 3 {
				e.Role = engine.Confirm
			}
			r.Event(runs.Event{Kind: runs.TaskStart, Address: e.Address, Entry: &e, Phase: "remove", Place: engine.InPhase, Time: at})
			r.Event(runs.Event{Kind: runs.TaskEnd, Address: e.Address, Type: e.Type, Phase: "remove", Place: engine.InPhase, Status: runs.OK, Changed: true, Time: at.Add(time.Second)})
		}
		r.Event(runs.Event{Kind: runs.PhaseEnd, Phase: "remove", Address: "phase.remove", Status: end, Time: at.Add(2 * time.Second)})
		return out.String(), err.String()
	}
	stdout, stderr := show(runs.OK, false)
	if want := "Phase remove            2s  remove member a, b, c, d, e, f, g\n"; stdout != want {
		t.Errorf("a phase that succeeded: got\n%q, want\n%q", stdout, want)
	}
	if !strings.Contains(stderr, "task.g") || strings.Contains(stderr, "\x1b[1A\x1b[2K\x1b[1A\x1b[2K\x1b[1A\x1b[2K\x1b[1A\x1b[2K\x1b[1A\x1b[2K") {
		t.Errorf("the live lines do not show the last task, or are more than the terminal has:\n%q", stderr)
	}
	stdout, _ = show(runs.Failed, false)
	for _, want := range []string{"Phase remove\n", "task.a ", "task.g ", "Phase remove: failed"} {
		if !strings.Contains(stdout, want) {
			t.Errorf("a phase that failed: %q is missing in\n%s", want, stdout)
		}
	}
	stdout, _ = show(runs.OK, true)
	if !strings.Contains(stdout, "task.a ") || !strings.Contains(stdout, "task.g ") {
		t.Errorf("a phase that asks is folded:\n%s", stdout)
	}
}

// TestPromptStays holds that live lines, which are redrawn all the time, leave a question
// alone until it is answered.
func TestPromptStays(t *testing.T) {
	var err bytes.Buffer
	s := &Screen{Out: &err, Err: &err, Live: true}
	s.Show("  task.sure  1s")
	answered := s.Prompt("Go on? ")
	s.Show("  task.sure  2s")
	if !strings.HasSuffix(err.String(), "\r\x1b[2KGo on? ") {
		t.Errorf("the question is not the last text: %q", err.String())
	}
	answered()
	s.Show("  task.next  1s")
	if !strings.HasSuffix(err.String(), "Go on?   task.next  1s") {
		t.Errorf("no live line after the answer: %q", err.String())
	}
}

// A check that could not be recorded has not failed: nothing says that it does not hold.
func TestCheckThatCouldNotBeRecorded(t *testing.T) {
	for code, want := range map[string]bool{"EP4001": true, "EP4005": false} {
		e := assertion("enough")
		e.Address, e.Kind = e.Name, runs.TaskEntry
		stdout, _ := tell([]runs.Event{
			{Kind: runs.TaskStart, Address: e.Address, Entry: &e},
			{Kind: runs.TaskEnd, Address: e.Address, Status: runs.Failed, Diagnostics: engine.Diagnostics{{Code: code}}},
		}, false)
		if got := strings.Contains(stdout, "check failed"); got != want || !strings.Contains(stdout, "FAILED") {
			t.Errorf("with %s: got %q", code, stdout)
		}
	}
}

// A skipped phase says so. Outputs that are null are printed only on request.
func TestNothingToShow(t *testing.T) {
	for _, show := range []bool{false, true} {
		var out bytes.Buffer
		r := &Reporter{Screen: &Screen{Out: &out, Err: &out}, ShowNull: show}
		r.Event(runs.Event{Kind: runs.PhaseStart, Phase: "grow"})
		r.Event(runs.Event{Kind: runs.PhaseEnd, Phase: "grow", Status: runs.Skipped})
		r.Event(runs.Event{Kind: runs.OutputsKnown, Outputs: []runs.PlannedOutput{{Name: "a", Value: cty.NullVal(cty.String)}, {Name: "b", Value: cty.True}}})
		r.Event(runs.Event{Kind: runs.Summary, Status: runs.OK})
		if got := out.String(); !strings.Contains(got, "skipped") || !strings.Contains(got, "b = true") || strings.Contains(got, "a = null") != show {
			t.Errorf("with ShowNull %v: got\n%s", show, got)
		}
	}
}

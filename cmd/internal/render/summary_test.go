package render

import (
	"fmt"
	"strings"
	"testing"

	"github.com/charmbracelet/x/ansi"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
)

// manySteps returns a plan with so many different commands, each on five hosts.
func manySteps(n int) *runs.Plan {
	var entries []runs.Entry
	for i := range n {
		for host := range 5 {
			name := fmt.Sprintf("etcd-%d.fra1.example.com", host)
			entries = append(entries, runs.Entry{
				Name: fmt.Sprintf("task.step_%d", i), Type: "exec", Effect: engine.Change, Needed: true, Host: name, Own: true,
				Summary: strings.Repeat("on "+name+" ", 5), Action: engine.Action{Do: fmt.Sprintf("run `patch --level %d` on", i), Whom: name},
			})
		}
	}
	p := plan(entries...)
	p.Headline = runs.Headline{Text: "patch each host", WayBack: "install the old packages"}
	p.Notes = engine.Diagnostics{{Severity: engine.Warning, Summary: "Tokens end"}}
	return p
}

func TestSummaryFitsTheScreen(t *testing.T) {
	for steps, want := range map[int]string{
		2:   "run `patch --level 1` on etcd-0.fra1.example.com,\n",
		12:  "on 5 hosts: run `patch --level 0`; run `patch --level 1`",
		200: "… and more: see the tasks above",
	} {
		text := Paint{On: true, Width: 80, Height: 24}.Summary(manySteps(steps), nil)
		lines := strings.Split(strings.TrimSpace(ansi.Strip(text)), "\n")
		if rows := countRows(lines, 80); rows != len(lines) || rows > 24-afterSummary {
			t.Errorf("%d steps: %d lines in %d rows:\n%s", steps, len(lines), rows, text)
		}
		for _, want := range []string{want, "replace-member on cluster demo: patch each host.", "Way back     install the old packages", "Warning      Tokens end"} {
			if !strings.Contains(text, want) {
				t.Errorf("%d steps: no %q in:\n%s", steps, want, text)
			}
		}
	}
}

func TestLinesBreakBetweenWords(t *testing.T) {
	p := manySteps(2)
	whole := Paint{}.Plan(p, "run", nil)
	for width := 60; width <= 120; width += 5 {
		broken := Paint{Width: width, Height: 200}.Plan(p, "run", nil)
		if got, want := strings.Join(strings.Fields(broken), " "), strings.Join(strings.Fields(whole), " "); got != want {
			t.Errorf("at %d columns, the words differ:\n%s", width, broken)
		}
		for line := range strings.SplitSeq(broken, "\n") {
			if ansi.StringWidth(line) > width || strings.Count(line, "`")%2 != 0 {
				t.Errorf("at %d columns, a line is too long or has a part of a command: %q", width, line)
			}
		}
	}
	command := "    etcdplay resume " + strings.Repeat("--flag ", 20)
	if got := (Paint{Width: 80}).Wrap(command); got != command {
		t.Errorf("a command was broken:\n%s", got)
	}
}

func TestWideTableIsSplit(t *testing.T) {
	rows := [][]string{{"member", "role", "version", "quota"}, {"demo-etcd-1", "follower", "3.6.16", "2.0 GiB"}}
	want := "member       role      version\ndemo-etcd-1  follower  3.6.16\n\nmember       quota\ndemo-etcd-1  2.0 GiB\n"
	if got := (Paint{Width: 30}).fitColumns(rows); got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

// A rescue that only reads takes nothing back.
func TestChangesOutliveARescueThatReads(t *testing.T) {
	_, stderr := tell([]runs.Event{
		{Kind: runs.PhaseStart, Address: "phase.restart", Phase: "restart"},
		{Kind: runs.TaskEnd, Address: "task.drain", Phase: "restart", Place: engine.InPhase, Status: runs.OK, Changed: true},
		{Kind: runs.TaskEnd, Address: "task.why", Phase: "restart", Place: engine.InRescue, Status: runs.OK},
		{Kind: runs.PhaseEnd, Address: "phase.restart", Phase: "restart", Status: runs.Rescued},
		{Kind: runs.Summary, Status: runs.Interrupted, Failure: &runs.Failure{Cause: "interrupted", GoOn: "etcdplay resume " + runID}},
	}, false)
	if want := "was not undone: task.drain."; !strings.Contains(stderr, want) {
		t.Errorf("no %q in:\n%s", want, stderr)
	}
}

func TestSecretIsNotBrokenIntoLines(t *testing.T) {
	secret := strings.Repeat("horse ", 20) + "staple"
	s := &Screen{}
	s.Scrub(func(text string) string { return strings.ReplaceAll(text, secret, "(sensitive)") })
	s.Paint.Fit(s, 80, 24)
	p := manySteps(1)
	p.Entries[0].Summary, p.Entries[0].Action.Do = secret, "say "+secret+" on"
	if text := s.Paint.Plan(p, "run", nil); strings.Contains(text, "horse") {
		t.Errorf("a part of the secret is shown:\n%s", text)
	}
}

// The tasks above it may be hundreds, so the summary has to say what the run will refuse.
func TestSummaryNamesTheFirstObstacle(t *testing.T) {
	refused := world.Verdict{Checks: []world.Check{{ID: "Q9", Text: "a voter is down"}}}
	for want, e := range map[string]runs.Entry{
		"at task.add, unless this changes: refused: Q9: a voter is down": {Verdict: refused, Doubt: "Q9"},
		"at task.add, unless this changes: the host is off":              {Doubt: "the host is off"},
		"at task.add, if it runs: refused: Q9: a voter is down":          {Verdict: refused, Perhaps: true},
		"": {Verdict: refused, Perhaps: true, Place: engine.InRescue},
	} {
		e.Name, e.Effect, e.Needed = "task.add", engine.Change, true
		text := Paint{}.Summary(plan(e), nil)
		if _, got, _ := strings.Cut(text, "Would fail"); strings.TrimSpace(got) != want {
			t.Errorf("want %q in:\n%s", want, text)
		}
	}
}

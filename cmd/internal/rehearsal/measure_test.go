package rehearsal

import (
	"bytes"
	"encoding/json"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/etcdplay/etcdplay/engine/runs"
)

var start = time.Date(2026, 12, 24, 2, 0, 0, 0, time.UTC)

func at(seconds float64) time.Time { return start.Add(time.Duration(seconds * float64(time.Second))) }

func TestLongestGap(t *testing.T) {
	accepted := []time.Time{at(1), at(2), at(5), at(6)}
	for _, c := range []struct{ from, to, want float64 }{
		{1, 6, 3},
		{3, 4, 1}, // all of it is in a longer gap
		{0, 2, 1},
		{5.5, 9, 3}, // none is accepted any more
		{10, 11, 1},
	} {
		if got := longestGap(accepted, at(c.from), at(c.to)); got.Seconds() != c.want {
			t.Errorf("from %v to %v: %v, want %v s", c.from, c.to, got, c.want)
		}
	}
	if got := longestGap(nil, at(1), at(4)); got != 3*time.Second {
		t.Errorf("without any accepted write: %v, want 3s", got)
	}
}

func TestExposedBetween(t *testing.T) {
	budget := func(s float64, healthy int) runs.BudgetAt {
		return runs.BudgetAt{At: at(s), Known: true, Voters: 3, Quorum: 2, Healthy: healthy}
	}
	budgets := []runs.BudgetAt{budget(0, 3), budget(2, 2), {At: at(3)}, budget(5, 3), budget(8, 1)}
	for _, c := range []struct{ from, to, want float64 }{
		{0, 10, 5}, // nobody knows better between 3 and 5
		{0, 2, 0},
		{4, 6, 1},
		{9, 10, 1},
	} {
		if got := exposedBetween(budgets, at(c.from), at(c.to)); got.Seconds() != c.want {
			t.Errorf("from %v to %v: %v, want %v s", c.from, c.to, got, c.want)
		}
	}
}

// TestSteps leaves out what changes nothing, and all but one of the rounds that run at once.
func TestSteps(t *testing.T) {
	task := func(address string, from, to float64, changed bool) runs.RecordedTask {
		return runs.RecordedTask{Address: address, Changed: changed, At: at(to), Elapsed: at(to).Sub(at(from))}
	}
	f := Faults{Run: &runs.Record{Tasks: []runs.RecordedTask{
		task(`task.look`, 0, 1, false),
		task(`task.halt["e1"]`, 1, 2, true), task(`task.halt["e2"]`, 1, 3, true),
		task(`task.move["e1"]/task.stop`, 3, 4, true), task(`task.move["e2"]/task.stop`, 4, 5, true),
	}}}
	var got []string
	for _, s := range f.Steps() {
		got = append(got, s.Address)
	}
	if want := []string{`task.halt["e1"]`, `task.move["e1"]/task.stop`, `task.move["e2"]/task.stop`}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestChooseVictim(t *testing.T) {
	leader, two, three := member{host: "e1", leader: true}, member{host: "e2"}, member{host: "e3"}
	four, learner := member{host: "e4"}, member{host: "e9", learner: true}
	for _, c := range []struct {
		name     string
		up       []member
		voters   int
		host     string
		stopping bool
		want     string
	}{
		{"the leader first", []member{leader, two, three}, 3, "e2", false, "e1"},
		{"one is being stopped", []member{leader, two, three}, 3, "e2", true, "e2"},
		{"one is down", []member{leader, two}, 3, "e3", false, ""},
		{"two voters and a learner", []member{leader, two, learner}, 2, "e9", false, "e9"},
		{"one of one", []member{leader}, 1, "e1", false, ""},
		{"no leader", []member{two, three, four}, 3, "e3", false, "e3"},
		{"two of five may be lost", []member{leader, two, three, four, {host: "e5"}}, 5, "e2", true, "e1"},
		{"none answers", nil, 0, "e1", false, ""},
	} {
		got := ""
		if m := chooseVictim(c.up, c.voters, c.host, c.stopping); m != nil {
			got = m.host
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestRecommended(t *testing.T) {
	var e Ending
	event := func(text string) {
		t.Helper()
		var ev Event
		if err := json.Unmarshal([]byte(text), &ev); err != nil {
			t.Fatal(err)
		}
		e.Events = append(e.Events, ev)
	}
	event(`{"type":"diagnostic","@level":"error","diagnostic":{"summary":"Refused","detail":"A change is half done. To take it back: ` + "`etcdplay abort 20261224T021500Z-48c6`" + `."}}`)
	if got, want := e.recommended(), []string{"abort", "20261224T021500Z-48c6"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	event(`{"type":"summary","status":"failed","failure":{"task":"task.add","cause":"no quorum","go_on":"etcdplay resume 20261224T021500Z-48c6"}}`)
	if got, want := e.recommended(), []string{"resume", "20261224T021500Z-48c6"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got, want := e.cause(), "task.add: no quorum"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := e.status(); got != runs.Failed {
		t.Errorf("got %q, want failed", got)
	}
}

// TestFormat reads a result that the first version with this format has written.
func TestFormat(t *testing.T) {
	text, err := os.ReadFile("testdata/format-1.json")
	if err != nil {
		t.Fatal(err)
	}
	var r Result
	in := json.NewDecoder(bytes.NewReader(text))
	in.DisallowUnknownFields()
	if err := in.Decode(&r); err != nil {
		t.Fatal(err)
	}
	if r.Format != 1 || r.Status != runs.OK || len(r.Steps) != 2 || r.Steps[1].Address != "task.restart" || r.Steps[1].Exposed < 2 {
		t.Errorf("got %+v", r)
	}
	if len(r.Stops) != 2 || r.Stops[0].Killed != "demo-etcd-1" || !slices.Equal(r.Stops[0].Commands, []string{"etcdplay resume"}) {
		t.Errorf("got stops %+v", r.Stops)
	}
}

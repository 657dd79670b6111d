package fleet

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

func numberNames(n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprint("c", i))
	}
	return names
}

func TestCutWaves(t *testing.T) {
	for _, c := range []struct {
		clusters, canary int
		sizes, want      string
	}{
		{3, 1, "10%", "[1 1 1]"},
		{100, 1, "25%", "[1 25 25 25 24]"},
		{20, 0, "2, 50 %", "[2 10 8]"},
		{2, 5, "1", "[2]"},
		{5, 1, "0", "[]"},
		{5, 1, "101%", "[]"},
		{5, 1, "2,", "[]"},
	} {
		clusters, err := CutWaves(numberNames(c.clusters), c.canary, c.sizes)
		var got []int
		for _, wave := range (&Fleet{Clusters: clusters}).Waves() {
			got = append(got, len(wave))
		}
		if fmt.Sprint(got) != c.want || (err != nil) != (c.want == "[]") {
			t.Errorf("%+v: got %v, %v", c, got, err)
		}
	}
}

func TestSelect(t *testing.T) {
	for patterns, want := range map[string]string{
		"": "pg-1 pg-2 test", "test *": "test pg-1 pg-2", "!pg-1": "pg-2 test", "!pg-1 pg-*": "pg-2", "pg-* !pg-3": "", "!*": "", "[": "",
	} {
		got, err := Select([]string{"pg-1", "pg-2", "test"}, strings.Fields(patterns))
		if strings.Join(got, " ") != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v; want %q", patterns, got, err, want)
		}
	}
}

func TestChoose(t *testing.T) {
	labels := map[string]map[string]string{"a": {"env": "prod", "site": "bern"}, "b": {"env": "test", "site": "berlin"}, "c": nil}
	for patterns, want := range map[string]string{
		"env=test env=prod": "{[b broken a] []}", "site=ber*+env=prod": "{[a broken] []}", "!env=*": "{[c broken] []}",
		"a+env=prod": "{[a] []}", "a !d e": "{[a] [!d e]}", "a+env=test": "{[] []}", "env=[": "{[] []}",
	} {
		got, err := Choose([]string{"a", "b", "c", "broken"}, strings.Fields(patterns), func(name string) (map[string]string, bool) {
			return labels[name], name != "broken"
		})
		if fmt.Sprint(got) != want || (err != nil) != (want == "{[] []}") {
			t.Errorf("%q: got %v, %v; want %s", patterns, got, err, want)
		}
	}
}

func TestParseCron(t *testing.T) {
	for text, want := range map[string]string{
		"0 2 * * *":          "*-*-* 02:00:00",
		"*/20 2-3 * jan 6-7": "Sun,Sat *-01-* 02,03:00,20,40:00",
		"0 0 1 * 1":          "*-*-01 00:00:00|Mon *-*-* 00:00:00",
		"CRON_TZ=UTC @daily": "*-*-* 00:00:00 UTC",
		"TZ=Local @daily":    "*-*-* 00:00:00",
		"CRON_TZ=UTC":        "",
		"0 2 */10 * 1":       "Mon *-*-01,11,21,31 02:00:00",
		"0 2 1 * */3":        "Sun,Wed,Sat *-*-01 02:00:00",
		"0 2 1-31/15 * 1":    "*-*-01,16,31 02:00:00|Mon *-*-* 02:00:00",
		"0 2 1,* * 1":        "*-*-* 02:00:00|Mon *-*-* 02:00:00",
		"0 2 * * 7":          "Sun *-*-* 02:00:00",
		"0 2 * * 7-7":        "Sun *-*-* 02:00:00",
		"0 2 * * 1-7/3":      "Sun,Mon,Thu *-*-* 02:00:00",
		"0 2 * * Fri-Sun":    "Sun,Fri,Sat *-*-* 02:00:00",
		"0 2 * * 17":         "",
		"0 2 * * 1-7/0":      "",
		"0 0 30 2 */2":       "",
		"0 0 30 2 *":         "",
		"@every 1h":          "",
		"0 2":                "",
	} {
		got := ""
		if c, err := ParseCron(text); err == nil {
			got = strings.Join(c.Calendars(), "|")
		}
		if got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

// TestOrder lets clusters end and fail at random, and resumes whenever the fleet run waits.
func TestOrder(t *testing.T) {
	for seed := range uint64(500) {
		dice := rand.New(rand.NewPCG(seed, 0))
		clusters, _ := CutWaves(numberNames(3+dice.IntN(20)), 1+dice.IntN(2), fmt.Sprint(1+dice.IntN(6)))
		f := &Fleet{Parallel: 1 + dice.IntN(4), Pause: true, Clusters: clusters}
		var running []string
		done, hasFailed, pauses := map[string]bool{}, false, 0
		for f.State() != OK {
			switch next := f.Next(); {
			case next != nil:
				isEarly := slices.ContainsFunc(clusters, func(c Cluster) bool { return c.Wave < next.Wave && !done[c.Name] })
				if isEarly || hasFailed || done[next.Name] || len(running) == f.Parallel || next.Wave > 0 && pauses != 1 {
					t.Fatalf("seed %d: %s is begun in %+v", seed, next.Name, f)
				}
				running = append(running, next.Name)
				f.Apply(next.Begin(time.Time{}))
			case len(running) > 0:
				i, state := dice.IntN(len(running)), []State{OK, OK, OK, Failed}[dice.IntN(4)]
				f.Apply(Event{Cluster: running[i], Outcome: &Outcome{State: state}})
				done[running[i]], hasFailed = state == OK, hasFailed || state == Failed
				running = slices.Delete(running, i, i+1)
			default:
				if !hasFailed {
					pauses++
				}
				if got := f.State(); hasFailed && got != Failed || !hasFailed && got != Paused || pauses > 1 {
					t.Fatalf("seed %d: got the state %s for %+v", seed, got, f)
				}
				f.Apply(Event{Decision: &Decision{By: "operator"}})
				hasFailed = false
			}
		}
	}
}

// Of two who have seen the same state, only one resumes.
func TestResumeOnce(t *testing.T) {
	state := t.TempDir()
	clusters, _ := CutWaves(numberNames(2), 1, "1")
	l, err := Create(state, &Fleet{ID: "f", Parallel: 1, Clusters: clusters})
	if err != nil {
		t.Fatal(err)
	}
	l.Close()
	for _, want := range []error{nil, ErrMoved} {
		if l, err = Resume(state, "f", Decision{By: "operator"}); !errors.Is(err, want) {
			t.Fatalf("got %v, want %v", err, want)
		} else if err == nil {
			l.Close()
		}
	}
}

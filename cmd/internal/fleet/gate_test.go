package fleet

import (
	"fmt"
	"testing"
	"time"
)

func TestGate(t *testing.T) {
	clusters, _ := CutWaves(numberNames(3), 1, "1")
	f, ended := &Fleet{Parallel: 1, Recheck: true, Between: time.Hour, Clusters: clusters}, time.Unix(1e9, 0)
	finish := func(name string) {
		t.Helper()
		if next := f.Next(); next == nil || next.Name != name {
			t.Fatalf("got the next cluster %v, want %s", next, name)
		}
		f.Apply(Event{At: ended, Cluster: name, Outcome: &Outcome{State: OK, Run: "r", Serving: 3}})
	}
	wantGate := func(serving string) {
		t.Helper()
		if g := f.NextGate(); g == nil || f.Next() != nil || f.State() != Running || !g.Until.Equal(ended.Add(time.Hour)) || fmt.Sprint(g.Serving) != serving {
			t.Fatalf("got the gate %+v in the state %s, want one after an hour for %s", g, f.State(), serving)
		}
	}
	finish("c0")
	wantGate("map[c0:3]")
	f.Apply(Event{Passage: &Passage{Wave: 1, Unwell: map[string]string{"c0": "it is down"}}})
	if f.State() != Failed || f.NextGate() != nil {
		t.Fatalf("got the state %s, want failed", f.State())
	}
	f.Apply(Event{Decision: &Decision{}})
	wantGate("map[c0:3]")
	f.Apply(Event{Passage: &Passage{Wave: 1}})
	finish("c1")
	wantGate("map[c0:3 c1:3]")
	f.Apply(Event{Passage: &Passage{Wave: 2, Unwell: map[string]string{"c0": "it is down"}}})
	f.Apply(Event{Decision: &Decision{Skip: []string{"c0"}}})
	wantGate("map[c1:3]")
	f.Apply(Event{Passage: &Passage{Wave: 2}})
	if finish("c2"); f.State() != OK || f.NeedsFiles(f.Clusters[1]) {
		t.Errorf("got the state %s, want ok without files", f.State())
	}
}

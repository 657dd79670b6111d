package main

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"testing"
)

// TestOrder: nobody profits from always following the same one.
func TestOrder(t *testing.T) {
	for n := 2; n <= 7; n++ {
		follows := map[[2]int]int{}
		for round := range 2 * n {
			o := order(round, n)
			if s := slices.Sorted(slices.Values(o)); len(slices.Compact(s)) != n || s[n-1] != n-1 {
				t.Fatalf("order(%d, %d) = %v", round, n, o)
			}
			for i := 1; i < n; i++ {
				follows[[2]int{o[i-1], o[i]}]++
			}
		}
		for pair, times := range follows {
			if times != 2 || len(follows) != n*(n-1) {
				t.Errorf("of %d, %d follows %d %d times", n, pair[1], pair[0], times)
			}
		}
	}
}

// TestTurns: a round that fails is noted, and the others are measured. A state that is not
// as before ends it.
func TestTurns(t *testing.T) {
	same := func(context.Context) error { return nil }
	run := turns{Rounds: 4, Log: filepath.Join(t.TempDir(), "log"), Before: same, After: same}
	all := []contender{{Name: "good", Argv: []string{"true"}}, {Name: "bad", Argv: []string{"sh", "-c", "echo no disk; false"}}}
	if err := run.run(t.Context(), all); err == nil {
		t.Error("a contender without any round that counts is no error")
	}
	if len(all[0].Seconds) != 4 || len(all[1].Seconds) != 0 || len(all[1].Failed) != mostFailures || all[1].Failed[0] != "exit status 1: no disk" {
		t.Errorf("got %+v", all)
	}
	changed := errors.New("changed")
	run.Before = func(context.Context) error { return changed }
	if err := run.run(t.Context(), all[:1]); !errors.Is(err, changed) {
		t.Errorf("got %v, want %v", err, changed)
	}
}

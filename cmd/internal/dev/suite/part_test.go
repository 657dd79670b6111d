package main

import (
	"fmt"
	"testing"
)

// findParts returns the part of eight that runs each case of the fixed list. It fails unless that is exactly one.
func findParts(t *testing.T, cases []testCase) map[string]uint64 {
	t.Helper()
	choose := func(p part) []testCase {
		s := &suite{subjects: listFixedSubjects(), part: p}
		chosen, err := s.chooseCases(cases, nil)
		must(t, err)
		return chosen
	}
	key := func(c testCase) string { return c.dir + " " + c.name() + " " + c.seed }
	parts, runs := map[string]uint64{}, map[string]int{}
	whole := choose(part{})
	for number := uint64(1); number <= 8; number++ {
		chosen := choose(part{number, 8})
		if len(chosen) < len(whole)/12 {
			t.Errorf("part %d has only %d of %d cases", number, len(chosen), len(whole))
		}
		for _, c := range chosen {
			parts[key(c)] = number
			runs[key(c)]++
		}
	}
	for _, c := range whole {
		if runs[key(c)] != 1 {
			t.Errorf("%s is in %d parts, want 1", c.name(), runs[key(c)])
		}
	}
	if len(runs) != len(whole) {
		t.Errorf("the parts have %d cases, and the list has %d", len(runs), len(whole))
	}
	return parts
}

func TestPartsHaveEachCaseOnce(t *testing.T) {
	var cases []testCase
	kills := findGroup("killtest", "Test")
	for i := range 2000 {
		cases = append(cases, testCase{group: kills, dir: "killtest", test: fmt.Sprintf("Test%d/etcd=%d", i/4, i%4)})
	}
	after := findParts(t, cases)
	for name, before := range findParts(t, cases[404:]) {
		if after[name] != before {
			t.Errorf("new cases have moved %s from part %d to %d", name, before, after[name])
		}
	}
}

func TestPartsOfTheTrueList(t *testing.T) { findParts(t, readCases(t)) }

func TestParsePart(t *testing.T) {
	if got, err := parsePart("3/8"); err != nil || got != (part{3, 8}) {
		t.Errorf("got %v, %v, want the third of eight", got, err)
	}
	for _, text := range []string{"3", "0/8", "9/8", "1/0", "-1/8", "3/8x", "3/8/2"} {
		if got, err := parsePart(text); err == nil {
			t.Errorf("%s: got %v, want an error", text, got)
		}
	}
}

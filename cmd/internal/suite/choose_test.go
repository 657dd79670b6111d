package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
)

// listGoals returns what a sample has reached with a case: its scenario, each choice of its test, and whether
// the killed playbook of that scenario is resumed or aborted.
func listGoals(c testCase) []string {
	goals, elements := []string{c.scenario()}, strings.Split(c.test, "/")
	for _, e := range elements {
		if strings.HasPrefix(e, "then=") {
			goals = append(goals, c.scenario()+" with "+e)
		} else if isChoice(e) {
			goals = append(goals, elements[0]+" with "+e)
		}
	}
	return goals
}

// TestSamplesHaveNoHoles takes the true cases.
func TestSamplesHaveNoHoles(t *testing.T) {
	list, err := os.ReadFile("../../../" + listFile)
	if testing.Short() || err != nil {
		t.Skip("needs the list that make quick writes at its end")
	}
	var cases []testCase
	for line := range slices.Chunk(strings.Fields(string(list)), 3) {
		if _, test, _ := strings.Cut(line[1], "/"); test != "" {
			cases = append(cases, testCase{group: findGroup(line[2], test), dir: line[2], test: test})
		}
	}
	s := selection{subjects: listSubjects()}
	if whole := s.choose(cases, "0", true); len(whole) != len(cases) {
		t.Errorf("make test-all takes %d of %d cases", len(whole), len(cases))
	}
	reached, used := map[string]bool{}, map[*group]bool{}
	for seed := range 200 {
		for _, c := range s.choose(cases, fmt.Sprint(seed), false) {
			for _, goal := range listGoals(c) {
				reached[goal] = true
			}
		}
	}
	for _, c := range cases {
		used[c.group] = true
		for _, goal := range listGoals(c) {
			if c.take > 0 && !reached[goal] {
				t.Errorf("200 seeds do not reach %s; take more of the subject %s", goal, c.subject)
				reached[goal] = true
			}
		}
	}
	for i, g := range groups {
		if g.target == "" && !used[&groups[i]] {
			t.Errorf("the group %+v has no case", g)
		}
	}
	t.Logf("%d cases, %d goals", len(cases), len(reached))
}

func TestSampleIgnoresOrder(t *testing.T) {
	var cases []testCase
	for i := range 60 {
		cases = append(cases, testCase{group: unitTests, dir: "p", test: fmt.Sprintf("Test%d/etcd=%d", i/4, i%4)})
	}
	first := fmt.Sprint(drawSample("1", 5, cases))
	slices.Reverse(cases)
	if got := fmt.Sprint(drawSample("1", 5, cases)); got != first || fmt.Sprint(drawSample("2", 5, cases)) == first {
		t.Errorf("got %s, then %s; want the same for one seed, and not for another", first, got)
	}
}

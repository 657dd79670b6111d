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

// readCases returns the true cases.
func readCases(t *testing.T) []testCase {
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
	return cases
}

func TestEachCaseIsListedOrExplored(t *testing.T) {
	cases, s := readCases(t), selection{subjects: listSubjects()}
	listed := s.choose(cases, "1", true)
	if fmt.Sprint(listed) != fmt.Sprint(s.choose(cases, "2", true)) {
		t.Error("the fixed list depends on the commit")
	}
	reached := map[string]bool{}
	for _, c := range slices.Concat(listed, s.listExplorable(cases)) {
		reached[c.name()] = true
	}
	for _, c := range cases {
		if !reached[c.name()] {
			t.Errorf("neither make test-all nor make explore runs %s", c.name())
		}
	}
	for _, finding := range findings {
		if !slices.ContainsFunc(listed, hasName(finding.name)) {
			t.Errorf("the finding %s is not a case", finding.name)
		}
	}
	t.Logf("%d of %d cases are listed", len(listed), len(cases))
}

// TestMatrixIsPairwise: each two of script, version, security and layout meet in a case of the fixed list.
func TestMatrixIsPairwise(t *testing.T) {
	cases := slices.DeleteFunc(readCases(t), func(c testCase) bool { return !hasPrefix(c.test, "TestMatrix") })
	listPairs := func(cases []testCase) map[[2]string]bool {
		pairs := map[[2]string]bool{}
		for _, c := range cases {
			for a := range strings.SplitSeq(c.test, "/") {
				for b := range strings.SplitSeq(c.test, "/") {
					pairs[[2]string{a, b}] = true
				}
			}
		}
		return pairs
	}
	listed := listPairs(cases[0].listFixed(cases))
	for pair := range listPairs(cases) {
		if !listed[pair] {
			t.Errorf("no listed case has %v", pair)
		}
	}
}

func TestSamplesHaveNoHoles(t *testing.T) {
	cases, s := readCases(t), selection{subjects: listSubjects()}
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
	}
	for _, c := range s.choose(cases, "", true) {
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

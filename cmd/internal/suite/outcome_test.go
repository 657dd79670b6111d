package main

import (
	"slices"
	"testing"
)

func TestOnlyTimeoutsGetASecondTry(t *testing.T) {
	const late = "    a_test.go:1: put: context deadline exceeded\n"
	const script = "    testscript.go:584: # a member is lost\n        > etcdplay check\n        context deadline exceeded\n        FAIL: x.txtar:7: "
	for out, want := range map[string]bool{
		late:                                   true,
		script + "context deadline exceeded\n": true,
		script + "unexpected match for `hunter2` found in stdout\n":        false,
		"    a_test.go:2: got 80 keys, want 100\n" + late:                  false,
		"    a_test.go:3: harm, after a reboot: context deadline exceeded": false,
		late + "WARNING: DATA RACE\n":                                      false,
		late + "panic: test timed out after 15m\n":                         false,
		"exit status 1\n": false,
	} {
		if got := isTimeout(out); got != want {
			t.Errorf("got %t, want %t for\n%s", got, want, out)
		}
	}
	for _, pkg := range []string{"killtest", "drilltest", "labtest"} {
		if !findGroup(pkg, "TestNew").strict {
			t.Errorf("%s gets second tries", pkg)
		}
	}
}

func TestJudgeOutput(t *testing.T) {
	for out, want := range map[string]outcome{
		"--- PASS: T (1s)\n    --- PASS: T/a (1s)\n":                         passed,
		"--- PASS: T (1s)\n    --- SKIP: T/a (1s)\n":                         skipped,
		"--- PASS: T (1s)\ntesting: warning: no tests to run\n":              failed,
		"=== ATTR  T/a missed end\n--- PASS: T (1s)\n    --- PASS: T/a (1s)": missed,
	} {
		if got := judgeOutput("T/a", out); got != want {
			t.Errorf("got %s, want %s for\n%s", got, want, out)
		}
	}
}

func TestFivePercentOfPairsMayMiss(t *testing.T) {
	for misses, want := range map[int]int{15: 0, 16: 16} {
		results := slices.Repeat([]result{{testCase: testCase{group: findGroup("drilltest", "TestPairs/0/0")}, Outcome: passed}}, 300)
		for i := range misses {
			results[i].Outcome = missed
		}
		if failMisses(results); count(results, failed) != want {
			t.Errorf("%d misses: got %d failures, want %d", misses, count(results, failed), want)
		}
	}
}

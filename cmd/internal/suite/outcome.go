package main

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
)

// outcome is how a case has ended; "" if it has not.
type outcome string

const (
	passed   outcome = "ok"
	failed   outcome = "FAIL"
	skipped  outcome = "skipped"
	unstable outcome = "unstable" // it timed out, and then passed
	missed   outcome = "missed"   // it did no harm, and says with t.Attr("missed", …) which goal it has not reached
)

type result struct {
	testCase `json:"-"`
	Outcome  outcome
	Took     time.Duration
	Seed     string
	Repeat   string // the command
	Output   string
	isKept   bool // from an earlier run
}

func count(results []result, outcomes ...outcome) int {
	return lists.Count(results, func(r result) bool { return slices.Contains(outcomes, r.Outcome) })
}

// judgeOutput returns the outcome of a process whose exit code is 0. If the test did not run, it has failed.
func judgeOutput(test, out string) outcome {
	switch {
	case strings.Contains(out, "=== ATTR  "+test+" missed "):
		return missed
	case test == "" || strings.Contains(out, "--- PASS: "+test+" ("):
		return passed
	case strings.Contains(out, "--- SKIP: "):
		return skipped
	}
	return failed
}

var (
	// messages finds the first line of what a test has reported, and the line at which a script has ended.
	messages = regexp.MustCompile(`(?m)^\s*(?:FAIL: \S+|(\w+)\.go):\d+: (.*)$`)
	timeouts = regexp.MustCompile(`(?i)(deadline exceeded|timed out|i/o timeout|timed out while running command)$`)
	harm     = regexp.MustCompile(`(?i)\b(harm|loss|lost|secret|leak)`)
	crashes  = regexp.MustCompile(`DATA RACE|(?m:^(panic|fatal error): )`)
)

// isTimeout reports whether a test has failed by time-outs alone. Any other message counts as a finding,
// which a second try must not forgive.
func isTimeout(out string) bool {
	found := slices.DeleteFunc(messages.FindAllStringSubmatch(out, -1), func(m []string) bool { return m[1] == "testscript" }) // its log
	return len(found) > 0 && !crashes.MatchString(out) && !slices.ContainsFunc(found, func(m []string) bool {
		return !timeouts.MatchString(m[2]) || harm.MatchString(m[2])
	})
}

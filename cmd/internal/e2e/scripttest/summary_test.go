package scripttest

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/cmd/internal/scenario/script"
)

var (
	planStart = regexp.MustCompile(`(?m)^Playbook `)
	// planSummary matches the lines from Will to the last indented line.
	planSummary   = regexp.MustCompile(`(?m)^  Will {9}.*(\n  .*)*`)
	unnamedChange = regexp.MustCompile(`\d+ (other )?changes?\b|do task\.|rescue tasks clean up`)
	toleranceLine = regexp.MustCompile(`(?m)^  Tolerates {4}(.*)`)
	endingLine    = regexp.MustCompile(`(?m)^Done in \S+ (.*)`)
)

// risk is the worst state of a cluster during a run.
type risk int

const (
	unknownRisk risk = iota
	tolerant
	exposed
	outage
)

// withSummaries returns a command that also judges each plan of a shipped playbook that the program prints.
func withSummaries(run script.Command) script.Command {
	return func(ts *testscript.TestScript, neg bool, args []string) {
		run(ts, neg, args)
		printed := ts.ReadFile("stdout")
		if slices.Contains(args, "resume") || slices.Contains(args, "abort") {
			// The plan is about the rest of the run, but the ending is about the whole run.
			printed = endingLine.ReplaceAllString(printed, "")
		}
		for _, output := range planStart.Split(printed, -1)[1:] {
			name, _, _ := strings.Cut(output, " ")
			if isShipped := programtest.Variables(name) != nil; isShipped {
				ts.Check(judgeSummary(output))
			}
		}
	}
}

// judgeSummary returns an error if the summary of a plan does not name a change, or if the ending of its run
// contradicts the planned tolerance.
func judgeSummary(output string) error {
	summary := planSummary.FindString(output)
	if words := unnamedChange.FindString(summary); words != "" {
		return fmt.Errorf("%q does not name the change in this summary:\n%s", words, summary)
	}
	planned, ended := toleranceLine.FindStringSubmatch(summary), endingLine.FindStringSubmatch(output)
	if planned == nil || ended == nil {
		return nil
	}
	want, got := readPlannedRisk(planned[1]), readEndedRisk(ended[1])
	isUpperLimit := strings.Contains(planned[1], "up to") || strings.Contains(planned[1], "at worst")
	if want == unknownRisk || got == unknownRisk || got == want || (isUpperLimit && got < want) {
		return nil
	}
	return fmt.Errorf("the plan tolerates %q, but the run ends with %q", planned[1], ended[1])
}

func readPlannedRisk(text string) risk {
	switch {
	case strings.Contains(text, "unknown"):
		return unknownRisk
	case strings.HasPrefix(text, "nothing (quorum lost)"):
		return outage
	case strings.HasPrefix(text, "no failure"):
		return exposed
	}
	return tolerant
}

func readEndedRisk(text string) risk {
	switch {
	case strings.Contains(text, "That was an outage"):
		return outage
	case strings.Contains(text, "could not tolerate a failure"):
		return exposed
	case strings.HasPrefix(text, "The cluster could tolerate a failure throughout"):
		return tolerant
	}
	return unknownRisk
}

func TestJudgeSummary(t *testing.T) {
	const (
		restart    = "  Will         restart etcd on a\n  Tolerates    no failure while a member is down\n\n"
		defragment = "  Will         defragment a, b\n  Tolerates    no failure while a member is down (up to 2 times)\n\n"
		backup     = "  Will         save a snapshot\n  Tolerates    1 failure throughout\n\n"
		harmless   = "Done in 1s. The cluster could tolerate a failure throughout.\n"
		atRisk     = "Done in 1s. For 1s the cluster could not tolerate a failure.\n"
		down       = "Done in 1s. For 1s the cluster could not tolerate a failure. That was an outage for its clients.\n"
	)
	for _, c := range []struct {
		output  string
		isRight bool
	}{
		{restart + atRisk, true},
		{restart + harmless, false},
		{restart + down, false},
		{backup + harmless, true},
		{backup + atRisk, false},
		{defragment + harmless, true},
		{defragment + down, false},
		{"  Will         1 change on a\n", false},
		{"  Will         stop etcd on a\n               13 other changes\n", false},
		{"  Will         do task.x (file)\n", false},
		{"  Will         do task.x[\"a\"] (file)\n", false},
		{"  Will         stop etcd on a, 2 other changes\n", false},
	} {
		if err := judgeSummary(c.output); (err == nil) != c.isRight {
			t.Errorf("got %v, want an error: %t, for\n%s", err, !c.isRight, c.output)
		}
	}
}

package script

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/etcdplay/etcdplay/cmd/internal/scenario"
)

// update changes the rules or takes the calls. All later commands of the script follow the rules.
func update(ts *testscript.TestScript, change func(*scenario.State)) {
	dir := Sandbox(ts).Dir
	ts.Setenv(scenario.Variable, dir)
	ts.Check(scenario.Sandbox(dir).Update(change))
}

func addRule(ts *testscript.TestScript, r scenario.Rule) {
	update(ts, func(s *scenario.State) { s.Rules = append(s.Rules, r) })
}

// liftRule ends the rules of a kind with this pattern.
func liftRule(ts *testscript.TestScript, kind scenario.Kind, pattern string) {
	found := false
	update(ts, func(s *scenario.State) {
		for i, r := range s.Rules {
			if r.Kind == kind && r.Pattern == pattern && !r.Lifted {
				s.Rules[i].Lifted, found = true, true
			}
		}
	})
	if !found {
		ts.Fatalf("there is no earlier line %s %s to end", kind, pattern)
	}
}

// stub sets the answer to the commands and requests that match.
func stub(ts *testscript.TestScript, neg bool, args []string) {
	const usage = "usage: stub [-times=N] REGEXP CODE [LINE…], or ! stub REGEXP"
	if neg && len(args) == 1 {
		liftRule(ts, scenario.Stub, args[0])
		return
	}
	r := scenario.Rule{Kind: scenario.Stub}
	var err error
	if len(args) > 0 && strings.HasPrefix(args[0], "-times=") {
		if r.Times, err = strconv.Atoi(strings.TrimPrefix(args[0], "-times=")); err != nil || r.Times < 1 {
			ts.Fatalf("%s: the number must be 1 or more", args[0])
		}
		args = args[1:]
	}
	if neg || len(args) < 2 {
		ts.Fatalf(usage)
	}
	_, err = regexp.Compile(args[0])
	ts.Check(err)
	if r.Code, err = strconv.Atoi(args[1]); err != nil || r.Code < 0 || r.Code > 599 {
		ts.Fatalf("%q is neither an exit code nor an HTTP status; %s", args[1], usage)
	}
	r.Pattern, r.Text = args[0], strings.Join(args[2:], "\n")
	addRule(ts, r)
}

// calls prints the commands and requests since the last time.
func calls(ts *testscript.TestScript, neg bool, args []string) {
	long := len(args) == 1 && args[0] == "-long"
	if neg || len(args) > 0 && !long {
		ts.Fatalf("usage: calls [-long]")
	}
	var made []scenario.Call
	update(ts, func(s *scenario.State) { made, s.Calls = s.Calls, nil })
	out := ts.Stdout() // also without calls, the last output is replaced
	for _, c := range made {
		fmt.Fprintln(out, c.Line)
		if long && len(c.Details) > 0 {
			fmt.Fprintln(out, "  "+strings.Join(c.Details, "\n  "))
		}
	}
}

// fail lets a task fail in all later runs; with ! no longer.
func fail(ts *testscript.TestScript, neg bool, args []string) {
	switch {
	case neg && len(args) == 1:
		liftRule(ts, scenario.Fail, args[0])
	case !neg && (len(args) == 1 || len(args) == 2):
		addRule(ts, scenario.Rule{Kind: scenario.Fail, Pattern: args[0], Text: strings.Join(args[1:], "")})
	default:
		ts.Fatalf("usage: fail TASK [MESSAGE], or ! fail TASK")
	}
}

// crash has the next run that reaches a task killed there.
func crash(ts *testscript.TestScript, neg bool, args []string) {
	kind := scenario.Crash
	if len(args) > 0 && args[0] == "-before" {
		kind, args = scenario.CrashBefore, args[1:]
	}
	if neg || len(args) != 1 {
		ts.Fatalf("usage: crash [-before] TASK")
	}
	addRule(ts, scenario.Rule{Kind: kind, Pattern: args[0], Times: 1})
}

// checkRulesUsed fails a script with a rule that has never applied: it has not tested what it says.
// If the script has failed already, such a rule may be the reason.
func checkRulesUsed(t testscript.T, box scenario.Sandbox) {
	if _, err := os.Stat(box.File()); err != nil {
		return // there are no rules
	}
	if test, ok := t.(interface{ Skipped() bool }); ok && test.Skipped() {
		return
	}
	var unused []string
	err := box.Update(func(s *scenario.State) {
		for _, r := range s.Rules {
			switch {
			case r.Used > 0:
			case r.Kind == scenario.Stub:
				unused = append(unused, fmt.Sprintf("FAIL: stub '%s' has matched no call; the command calls prints them", r.Pattern))
			default:
				unused = append(unused, fmt.Sprintf("FAIL: %s %s has never applied: no run has read or changed something in a task with this address", r.Kind, r.Pattern))
			}
		}
	})
	if err != nil {
		t.Fatal("FAIL: ", err)
	}
	if len(unused) > 0 {
		t.Fatal(strings.Join(unused, "\n"))
	}
}

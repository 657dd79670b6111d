package script

import (
	"errors"
	"os/exec"
	"regexp"
	"strconv"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/etcdplay/etcdplay/engine/lazyregexp"
)

// varying is what differs from run to run, and what stands for it.
var varying = []struct {
	pattern *lazyregexp.Regexp
	stands  string
}{
	{lazyregexp.New(`\d{8}T\d{6}Z-[0-9a-f]{4}`), "RUN"},
	{lazyregexp.New(`127\.0\.0\.1:\d+`), "127.0.0.1:PORT"},
	{lazyregexp.New(`\b\d+(\.\d+)?m?s\b`), "TIME"},
}

// steady is text with all that varies replaced.
func steady(ts *testscript.TestScript, text string) string {
	text = strings.ReplaceAll(text, ts.Getenv("WORK"), "WORK")
	for _, v := range varying {
		text = v.pattern.ReplaceAllString(text, v.stands)
	}
	return text
}

func compare(ts *testscript.TestScript, neg bool, args []string, which string) {
	checkUsage(ts, neg, args, "cmpout FILE")
	got, want := steady(ts, ts.ReadFile(which)), steady(ts, ts.ReadFile(args[0]))
	if got == want {
		return
	}
	ts.Fatalf("%s is not %s:\n%s\nwant:\n%s", which, args[0], got, want)
}

// etcdplay runs the program.
func etcdplay(ts *testscript.TestScript, neg bool, args []string) {
	checkEnd(ts, neg, args, ts.Exec("etcdplay", args...))
}

// checkEnd fails unless the program has ended as the script expects.
func checkEnd(ts *testscript.TestScript, neg bool, args []string, err error) {
	switch {
	case err != nil && (!neg || !errors.As(err, new(*exec.ExitError))): // a timeout is not the expected failure
		ts.Fatalf("etcdplay %s: %v", strings.Join(args, " "), err)
	case err == nil && neg:
		ts.Fatalf("etcdplay %s succeeded, but was expected to fail", strings.Join(args, " "))
	}
}

// exits runs a command that must end with the exit code given.
func exits(ts *testscript.TestScript, neg bool, args []string) {
	if len(args) < 2 || neg {
		ts.Fatalf("usage: exits CODE COMMAND…")
	}
	want, err := strconv.Atoi(args[0])
	ts.Check(err)
	if got := codeOf(ts, ts.Exec(args[1], args[2:]...)); got != strconv.Itoa(want) {
		ts.Fatalf("exit code %s, want %d", got, want)
	}
}

// capture keeps a piece of the last stdout for later commands.
func capture(ts *testscript.TestScript, neg bool, args []string) {
	checkUsage(ts, neg, args, "capture NAME REGEXP")
	pattern, err := regexp.Compile("(?m)" + args[1])
	ts.Check(err)
	found := pattern.FindStringSubmatch(ts.ReadFile("stdout"))
	if found == nil {
		found = pattern.FindStringSubmatch(ts.ReadFile("stderr"))
	}
	if found == nil {
		ts.Fatalf("no match for %q in stdout or stderr", args[1])
	}
	ts.Setenv(args[0], found[len(found)-1])
}

package script

import (
	"encoding/json"
	"errors"
	"os/exec"
	"regexp"
	"strings"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
)

// finding is a record of etcdplay check --json.
type finding struct {
	Type string
	Data struct {
		Code, About, Cause string
		Commands           []string
	}
}

// cure types the commands that etcdplay check prints for a finding, as they are, and waits
// until the finding is gone.
func cure(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 1 || len(args) > 2 {
		ts.Fatalf("usage: cure CODE [REGEXP]")
	}
	wanted, err := regexp.Compile(strings.Join(args[1:], ""))
	ts.Check(err)
	found := findings(ts)
	typed := 0
	for _, f := range found {
		if f.Data.Code != args[0] {
			continue
		}
		for _, command := range f.Data.Commands {
			if !wanted.MatchString(command) {
				continue
			}
			if strings.HasPrefix(command, "etcdplay run ") {
				command += " --yes"
			}
			ts.Check(ts.Exec("sh", "-c", command))
			typed++
		}
		break
	}
	if typed == 0 {
		ts.Fatalf("no command for %s among %+v", args[0], found)
	}
	for end := time.Now().Add(20 * time.Second); ; time.Sleep(200 * time.Millisecond) {
		left := ""
		for _, f := range findings(ts) {
			if f.Data.Code == args[0] {
				left = f.Data.Cause
			}
		}
		if left == "" {
			return
		}
		if time.Now().After(end) {
			ts.Fatalf("the printed command does not cure %s: %s", args[0], left)
		}
	}
}

// findings returns what etcdplay check finds now.
func findings(ts *testscript.TestScript) []finding {
	if err := ts.Exec("etcdplay", "check", "--json", "--hash"); err != nil && !errors.As(err, new(*exec.ExitError)) {
		ts.Fatalf("%v", err)
	}
	var all []finding
	for line := range strings.Lines(ts.ReadFile("stdout")) {
		var f finding
		ts.Check(json.Unmarshal([]byte(line), &f))
		if f.Type == "finding" {
			all = append(all, f)
		}
	}
	return all
}

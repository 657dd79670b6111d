// Package script has the commands of scenarios, for testscript, and the process that runs one. The
// project's own scripts have the same commands. It runs etcdplay as a program, and knows nothing of
// playbooks and inventories. docs/how-to/testing.md describes the commands. Begin reading at Commands.
//
// It imports package testing, so a release has it only in its companion program.
package script

import (
	"os"
	"path/filepath"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/etcdplay/etcdplay/cmd/internal/scenario"
)

// Command is one command of a script. neg is set if ! precedes it.
type Command = func(ts *testscript.TestScript, neg bool, args []string)

// Commands returns the commands by name. A script that uses them needs SetUp.
func Commands() map[string]Command {
	return map[string]Command{
		"etcdplay": etcdplay, "exits": exits, "capture": capture, "records": records, "cure": cure,
		"cmpout": func(ts *testscript.TestScript, neg bool, args []string) { compare(ts, neg, args, "stdout") },
		"cmperr": func(ts *testscript.TestScript, neg bool, args []string) { compare(ts, neg, args, "stderr") },

		"stub": stub, "calls": calls, "fail": fail, "crash": crash,

		"keys": keysCommand, "members": membersCommand, "fingerprint": fingerprint, "invocations": invocations,
		"freeze": freeze, "alarm": alarm,

		"begin": begin, "await": await, "interrupt": interrupt, "signal": sendSignal, "ends": ends,
	}
}

// SetUp gives a script folders of its own below root. At its end, it fails if a rule was never used,
// and all sandboxes there are removed.
func SetUp(env *testscript.Env, root string) error {
	state := scenario.StateHome(root)
	for name, dir := range map[string]string{"HOME": filepath.Join(root, ".home"), "XDG_STATE_HOME": state, "TMPDIR": filepath.Join(root, ".tmp")} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return err
		}
		env.Setenv(name, dir)
	}
	env.Setenv("ETCDPLAY_PROGRESS", "off") // what a command prints must not depend on the speed of the machine
	env.Values[processesKey{}] = processes{}
	env.Defer(func() {
		if err := scenario.RemoveSandboxes(root); err != nil {
			env.T().Fatal("FAIL: removing the sandboxes: ", err)
		}
	})
	env.Defer(func() { checkRulesUsed(env.T(), scenario.SandboxIn(state)) })
	return nil
}

// checkUsage ends the script unless a command has one argument for each one in usage, and no "!".
func checkUsage(ts *testscript.TestScript, neg bool, args []string, usage string) {
	if neg || len(args) != strings.Count(usage, " ") {
		ts.Fatalf("usage: %s", usage)
	}
}

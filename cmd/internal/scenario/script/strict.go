package script

import (
	"errors"
	"maps"
	"os/exec"
	"slices"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/rogpeppe/go-internal/txtar"
)

// A site's scenario fails for the mistakes that would let it pass without having tested anything.

// exitUsage is the exit code of a wrong command line, playbook or inventory.
const exitUsage = 2

// strictCommands is Commands, where `! etcdplay` does not take a typing mistake for the expected failure.
func strictCommands() map[string]Command {
	commands := Commands()
	commands["etcdplay"] = func(ts *testscript.TestScript, neg bool, args []string) {
		err := ts.Exec("etcdplay", args...)
		if ended, ok := errors.AsType[*exec.ExitError](err); ok && neg && ended.ExitCode() == exitUsage {
			ts.Fatalf("the command line, a playbook or the inventory is wrong; to expect that, write: exits 2 etcdplay …")
		}
		checkEnd(ts, neg, args, err)
	}
	return commands
}

func checkHasCommands(file string) error {
	archive, err := txtar.ParseFile(file)
	if err != nil {
		return err
	}
	for line := range strings.Lines(string(archive.Comment)) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			return nil
		}
	}
	return errors.New(file + " has no commands; write them above the first line -- NAME --")
}

// checkAllEnded fails a script that has not read the end of a command that it has begun.
func checkAllEnded(env *testscript.Env) {
	begun, _ := env.Values[processesKey{}].(processes)
	for _, name := range slices.Sorted(maps.Keys(begun)) {
		if !begun[name].judged {
			env.T().Fatal("FAIL: begin " + name + " has no line that checks its end: ends CODE " + name)
		}
	}
}

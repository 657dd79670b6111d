package scripttest

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/rogpeppe/go-internal/testscript"
	"mvdan.cc/sh/v3/shell"

	"github.com/etcdplay/etcdplay/cmd/internal/programtest"
	"github.com/etcdplay/etcdplay/cmd/internal/scenario/script"
)

// advised matches a command in backquotes, and one that check prints on a line of its own.
var advised = regexp.MustCompile("`etcdplay ([^`\n]+)`|^ {12}etcdplay ([^`\n>]+)")

// parsed has the commands, without their values, that the program has accepted.
var parsed sync.Map

// withAdvice returns a command that also checks what the program advises.
func withAdvice(run script.Command) script.Command {
	return func(ts *testscript.TestScript, neg bool, args []string) {
		run(ts, neg, args)
		checkAdvice(ts)
	}
}

// checkAdvice parses the commands that the last output advises. With --help the program reads a
// command's flags, and does nothing.
func checkAdvice(ts *testscript.TestScript) {
	for line := range strings.Lines(ts.ReadFile("stdout") + ts.ReadFile("stderr")) {
		if strings.HasPrefix(line, "{") || strings.Contains(line, "${") { // JSON, or a playbook's source
			continue
		}
		for _, found := range advised.FindAllStringSubmatch(line, -1) {
			words, err := shell.Fields(found[1]+found[2], nil)
			if err == nil {
				err = programtest.CheckPlaybook(words)
			}
			if err != nil {
				ts.Fatalf("the advice %s: %v", found[0], err)
			}
			flags := slices.DeleteFunc(slices.Clone(words), func(w string) bool { return !strings.HasPrefix(w, "-") })
			if _, known := parsed.LoadOrStore(words[0]+strings.Join(flags, ""), true); known {
				continue
			}
			firstFlag := len(words) // before a subcommand, --help would take that for its value
			if len(flags) > 0 {
				firstFlag = slices.Index(words, flags[0])
			}
			if out, err := exec.Command("etcdplay", slices.Insert(words, firstFlag, "--help")...).CombinedOutput(); err != nil {
				ts.Fatalf("the advice %s: %s", found[0], out)
			}
		}
	}
}

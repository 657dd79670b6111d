package main

import (
	"fmt"
	"iter"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"mvdan.cc/sh/v3/shell"

	"github.com/etcdplay/etcdplay/engine/conn/sandbox"
)

const (
	inSecondTerminal = "# in the second terminal\n"
	ctrlC            = "^C"
	commandTimeout   = 5 * time.Minute
)

// answeredQuestion is a line of output that ends with what the reader types.
var answeredQuestion = regexp.MustCompile(`(?m)^(.* to continue: )(yes|\^C)$`)

// splitCommands yields each command of a console block, and the output that is shown for it.
func splitCommands(block string) iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for _, part := range strings.Split("\n"+block, "\n$ ")[1:] {
			line, output, _ := strings.Cut(part, "\n")
			if !yield(line, output) {
				return
			}
		}
	}
}

// typeBlock types the commands of a console block, answers their questions as shown, and returns their number.
// After inSecondTerminal, a command keeps running until another such block begins with ctrlC.
func (r *newUser) typeBlock(block string) (commands int) {
	if want, stops := strings.CutPrefix(block, inSecondTerminal+ctrlC); stops {
		r.second.interrupt()
		r.second.finish(want)
		return 0
	}
	for line, want := range splitCommands(block) {
		commands++
		questions := answeredQuestion.FindAllStringSubmatch(want, -1)
		c := r.start(line, len(questions) > 0)
		for _, m := range questions {
			c.answer(m[1], m[2])
		}
		if strings.HasPrefix(block, inSecondTerminal) {
			c.await(want + "…")
			r.second = c
		} else {
			c.finish(want)
		}
		if strings.HasPrefix(line, "etcdplay sandbox wreck ") {
			r.awaitFailedUnits()
		}
	}
	return commands
}

// awaitFailedUnits waits until the sandbox has given up restarting the members that cannot start. That takes three seconds,
// so the pages show the state afterwards, which is the one that a person sees.
func (r *newUser) awaitFailedUnits() {
	box, err := sandbox.Open(filepath.Dir(filepath.Join(r.home, sandboxInventory)))
	if err != nil {
		r.Fatal(err)
	}
	isRestarting := func(h sandbox.Status) bool {
		return h.Unit.ActiveState == "activating" || h.Unit.ActiveState == "deactivating"
	}
	for deadline := time.Now().Add(commandTimeout); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		hosts, err := box.List(r.Context())
		if err != nil {
			r.Fatal(err)
		}
		if !slices.ContainsFunc(hosts, isRestarting) {
			return
		}
	}
	r.Fatal("a wrecked member keeps restarting")
}

// typedCommand is a command of a page that has been started.
type typedCommand struct {
	t        *testing.T
	line     string
	cmd      *exec.Cmd
	keyboard *os.File // nil without a terminal
	shown    screen
}

func (r *newUser) start(line string, hasTerminal bool) *typedCommand {
	words, err := shell.Fields(strings.ReplaceAll(line, "$HOME", r.home), nil)
	if err != nil || words[0] != "etcdplay" {
		r.Fatalf("the page types %q: %v", line, err)
	}
	c := &typedCommand{t: r.T, line: line, cmd: r.command(r.exe, words[1:]...)}
	c.cmd.Stdout, c.cmd.Stderr = &c.shown, &c.shown
	if hasTerminal {
		keyboard, stdin := terminal(r.T)
		defer stdin.Close()
		c.keyboard, c.cmd.Stdin = keyboard, stdin
	}
	if err := c.cmd.Start(); err != nil {
		r.Fatal(err)
	}
	r.Cleanup(func() {
		c.kill()
		_ = c.cmd.Wait() // fails if finish has already waited
	})
	return c
}

func (c *typedCommand) kill() {
	_ = c.cmd.Process.Kill() // fails if the command has already ended
}

// await waits until the output so far is what the page shows.
func (c *typedCommand) await(want string) {
	deadline := time.Now().Add(commandTimeout)
	for !matches(want, c.shown.String()) {
		if time.Now().After(deadline) {
			c.t.Fatalf("$ %s\ngives\n%s\nand the page waits for\n%s", c.line, &c.shown, want)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

func (c *typedCommand) answer(question, answer string) {
	c.await("…\n" + question)
	fmt.Fprintln(&c.shown, answer) // the terminal's echo
	if answer == ctrlC {
		c.interrupt()
	} else if _, err := fmt.Fprintln(c.keyboard, answer); err != nil {
		c.t.Fatal(err)
	}
}

func (c *typedCommand) interrupt() {
	if err := c.cmd.Process.Signal(os.Interrupt); err != nil {
		c.t.Fatal(err)
	}
}

// finish waits for the command's end, and compares its output. A failure must be shown, so that … cannot hide it.
func (c *typedCommand) finish(want string) {
	timeout := time.AfterFunc(commandTimeout, c.kill)
	defer timeout.Stop()
	err := c.cmd.Wait()
	showsFailure := regexp.MustCompile(`Error: |is at risk|Stopped after`).MatchString(want)
	if showsFailure != (err != nil) || !matches(want, c.shown.String()) {
		c.t.Fatalf("$ %s\ngives (%v)\n%s\nand the page says\n%s", c.line, err, &c.shown, want)
	}
}

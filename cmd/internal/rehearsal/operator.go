package rehearsal

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// Operator types commands of this program at a machine of its own: its runs are apart from those
// of all others.
type Operator struct {
	State   string // folder of its runs, as XDG_STATE_HOME; an absolute path
	Program string // path of etcdplay; "" means the running program
	// Environ is the rest of the environment, as os.Environ has it; nil means this process's.
	Environ []string
}

// Event is a line that a command prints with --json. The record of package render has more.
type Event struct {
	Level    string  `json:"@level"`
	Message  string  `json:"@message"`
	Type     string  `json:"type"` // "run_start", "task_start", "task_end", "summary", "diagnostic" and others
	Run      string  `json:"run"`
	Task     string  `json:"task"`
	TaskType string  `json:"task_type"`
	Host     string  `json:"host"`
	Status   string  `json:"status"`
	Seconds  float64 `json:"seconds"`
	Failure  *struct {
		Task  string `json:"task"`
		Host  string `json:"host"`
		Cause string `json:"cause"`
		GoOn  string `json:"go_on"` // the command that continues the run
	} `json:"failure"`
	Diagnostics engine.Diagnostics `json:"diagnostics"` // what a run has found besides its failure
	Diagnostic  struct {
		Summary string `json:"summary"`
		Detail  string `json:"detail"`
	} `json:"diagnostic"`
}

// Ending is how a command ended.
type Ending struct {
	Code   int     // exit code; -1 if the process was killed
	Run    string  // ID of the run; "" if none was begun
	Events []Event // all but those of the plan
	Text   string  // what it printed besides, such as a panic
}

// Killed reports whether a signal ended the process.
func (e Ending) Killed() bool { return e.Code == -1 }

// Do runs a command of this program, such as "run", "replace-member", "--yes", and waits for its
// end. It adds --json. follow, which may be nil, is called with each event. If ctx ends, the process
// is killed. An exit code is no error.
func (o *Operator) Do(ctx context.Context, follow func(Event), args ...string) (Ending, error) {
	c, err := o.start(ctx, args)
	if err != nil {
		return Ending{}, err
	}
	return c.wait(follow)
}

// Record returns a run of the operator as its journal has it; with "" the last one.
func (o *Operator) Record(run string) (*runs.Record, error) {
	return runs.OpenRun(filepath.Join(o.State, "etcdplay"), run)
}

// command is a process of the operator.
type command struct {
	cmd  *exec.Cmd
	ctx  context.Context
	out  io.Reader
	text bytes.Buffer
}

func (o *Operator) start(ctx context.Context, args []string) (*command, error) {
	program := o.Program
	if program == "" {
		var err error
		if program, err = os.Executable(); err != nil {
			return nil, err
		}
	}
	c := &command{cmd: exec.CommandContext(ctx, program, append([]string{"--json"}, args...)...), ctx: ctx}
	environ := o.Environ
	if environ == nil {
		environ = os.Environ()
	}
	c.cmd.Env = append(slices.Clone(environ), "XDG_STATE_HOME="+o.State)
	c.cmd.Stderr = &c.text
	// Ctrl-C is for this process, which then kills the other one.
	c.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	var err error
	if c.out, err = c.cmd.StdoutPipe(); err != nil {
		return nil, err
	}
	return c, c.cmd.Start()
}

// kill ends the process with SIGKILL. It is no error if it has ended.
func (c *command) kill() { _ = c.cmd.Process.Kill() }

// wait reads what the process prints, and returns when it has ended.
func (c *command) wait(follow func(Event)) (Ending, error) {
	var e Ending
	readErr := e.readEvents(bufio.NewReader(c.out), follow)
	err := c.cmd.Wait()
	e.Code, e.Text = c.cmd.ProcessState.ExitCode(), strings.TrimSpace(c.text.String())
	if _, ok := errors.AsType[*exec.ExitError](err); ok {
		err = nil
	}
	if c.ctx.Err() != nil {
		return e, context.Cause(c.ctx)
	}
	return e, errors.Join(readErr, err)
}

func (e *Ending) readEvents(lines *bufio.Reader, follow func(Event)) error {
	for {
		line, err := lines.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			return nil // a line without its end is of a process that was killed
		}
		if err != nil {
			return err
		}
		var ev Event
		if json.Unmarshal(line, &ev) != nil {
			continue
		}
		if ev.Type == "run_start" { // a plan has an ID too
			e.Run = ev.Run
		}
		if ev.Type != "task_planned" {
			e.Events = append(e.Events, ev)
		}
		if follow != nil {
			follow(ev)
		}
	}
}

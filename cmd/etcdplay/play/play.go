// Package play runs etcdplay's playbooks from another program, with the guarantees of the command
// line: a run takes the lease, is refused without the approvals that the inventory demands, does what
// its plan says, has a journal, and keeps secrets out of all texts. etcdplay status, resume and
// abort work on its runs. It must not know flags or the terminal.
//
// Open, OpenResume and OpenAbort return an Operation. The caller calls its Plan, shows the plan and
// asks, calls Run, and in any case Close. The package prints nothing, catches no signal, and does not
// change the working folder. It reads the environment of the process as the command line does, except
// that it never takes a sandbox for a missing inventory. Messages are those of the command line, so
// they name its flags; the fields of Request have the same names.
package play

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync/atomic"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/operation"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/server"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/site"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// servesHosts is set by ServeHost.
var servesHosts atomic.Bool

// ServeHost must be called first in main. Tasks such as those for snapshots copy the running program to
// a host and start it there: in that copy, ServeHost does the task's work and ends the process.
// Otherwise it returns at once. Nothing can be opened before it was called.
func ServeHost() {
	server.ServeHost()
	servesHosts.Store(true)
}

// Config is what stays the same from one operation to the next. Its zero value is silent, and answers
// no question.
type Config struct {
	// Types are task types besides the shipped ones. A name that is taken is an error.
	Types []*engine.Type
	// StateDir is the folder for journals and locks; "" means that of the command line.
	StateDir string
	// Ask gets each question of a playbook that the request does not answer, and returns what was
	// typed. "yes" agrees; if the question has a text to type, only that text does. If Ask is nil, such a
	// question stops the run.
	Ask func(ctx context.Context, q runs.Question) (string, error)
	// Warn gets warnings and notices, as text for people. It may be called from several goroutines.
	Warn func(text string)
	// Event gets the events of a run, one at a time, in order. Their Entry and Outputs are nil: see Plan
	// and Result for these.
	Event func(runs.Event)
}

// Request says what to run, as the arguments and flags of etcdplay run do.
type Request struct {
	// Playbook is the name of a shipped playbook, the file of another one, or a saved plan. Only a saved
	// plan can have approvals.
	Playbook  string
	Inventory string   // "" means that of the saved plan, or the one that the command line would find
	Cluster   string   // needed if the inventory has several
	Vars      []string // NAME=VALUE
	VarsFiles []string

	Yes     bool     // answers the ordinary questions of the playbook
	Confirm []string // each answers a question that requires typing this text

	DryRun        bool // only plan: Run refuses, and no notice is sent if the plan fails
	AcceptDrift   bool // go on although the cluster has changed since the plan, or since the run stopped
	AcceptChanges bool // resume or abort with the edited playbook and templates
}

// ErrDone is the error of OpenResume and OpenAbort for a run that was successful.
var ErrDone = operation.ErrDone

// Open reads and checks the files of a new run. It contacts no host.
func Open(c Config, req Request) (*Operation, error) { return open(c, req, "", false) }

// OpenResume is Open for the rest of a run that was interrupted or has failed. The program has to be in
// the folder in which that run began. The run has its playbook, inventory, cluster and values, so the
// request has none, except for sensitive Vars.
func OpenResume(c Config, run string, req Request) (*Operation, error) {
	return openPast(c, req, run, false)
}

// OpenAbort is OpenResume for the tasks that clean up after the run. Run then closes it for good.
func OpenAbort(c Config, run string, req Request) (*Operation, error) {
	return openPast(c, req, run, true)
}

func openPast(c Config, req Request, run string, abort bool) (*Operation, error) {
	if run == "" || req.Playbook+req.Inventory+req.Cluster != "" || len(req.VarsFiles) > 0 {
		return nil, engine.Tag(errors.New("to resume or abort, pass the ID of the run, and no playbook, inventory, cluster or files of values"), runs.ErrInput)
	}
	return open(c, req, run, abort)
}

func open(c Config, req Request, run string, abort bool) (_ *Operation, err error) {
	if !servesHosts.Load() {
		return nil, errors.New("main has to call play.ServeHost first: tasks start this program on hosts, where it would otherwise run main")
	}
	if run == "" && req.Playbook == "" {
		return nil, engine.Tag(errors.New("the request names no playbook"), runs.ErrInput)
	}
	v := &view{warn: c.Warn}
	s := site.New(os.Environ(), v)
	s.State, s.Enter = c.StateDir, stayInFolder
	if c.Ask != nil {
		s.Ask = func(ctx context.Context, q runs.Question) (string, bool, error) {
			q.Text = v.clean(q.Text)
			typed, err := c.Ask(ctx, q)
			return typed, typed == cmp.Or(q.Typed, "yes"), err
		}
	}
	inner := operation.Request{
		Playbook: req.Playbook, Inventory: req.Inventory, Cluster: req.Cluster, Vars: slices.Clone(req.Vars), VarsFiles: slices.Clone(req.VarsFiles),
		Abort: abort, Yes: req.Yes, Confirm: req.Confirm, Dry: req.DryRun, SavesPlan: true, AcceptDrift: req.AcceptDrift, AcceptChanges: req.AcceptChanges,
	}
	if err = s.AddTypes(c.Types); err == nil && run != "" {
		inner.Past, err = s.OpenRun(run)
	}
	if err != nil {
		return nil, v.explain(err)
	}
	op, err := operation.Open(s, inner)
	if err != nil {
		return nil, v.explain(err)
	}
	return &Operation{op: op, view: v, event: c.Event}, nil
}

// stayInFolder refuses any folder but the working one, which belongs to the whole process.
func stayInFolder(dir string) error {
	here, err := os.Stat(".")
	if err != nil {
		return err
	}
	if there, err := os.Stat(dir); err != nil || !os.SameFile(here, there) {
		return fmt.Errorf("the file paths are relative to %s; start this program there", dir)
	}
	return nil
}

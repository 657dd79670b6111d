// Package hooks runs the hooks of one process. It knows when the before tasks and the after tasks of a hook are due, and
// records each use of a hook as a pair; see history.HookLine. It must not know how a task is run.
//
// A change asks Change.IsReady after its guard has agreed, and calls Change.Begin if before tasks are due. After each
// task, Runner.EndServing ends the pairs whose members serve. Runner.End follows the last task of the process.
//
// The tasks of hooks are recorded like any others. They also run during an abort and after the first Ctrl-C, they are
// not compared with the plan, and one whose end is not recorded is repeated without a question.
package hooks

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/event"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/next"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Run is what hooks need of their run. None of its methods may call the Runner.
type Run interface {
	// Inspect calls read while no other round changes the state.
	Inspect(read func(*history.State))
	Record(line history.HookLine) error
	Emit(event.Event)

	// Survey reads the cluster, and leaves the model as it is.
	Survey(context.Context) world.Cluster
	// LeftAs says what the tasks of this process have last done with the member on a host.
	LeftAs(host string) MemberState
	// AwaitDependents waits for what starts with the member on a host, such as an API server.
	AwaitDependents(ctx context.Context, host string)

	// Do carries out one step, and puts the task's results into the scope. The text of its error begins with the
	// address of the task within its pair, unless the process has to end.
	Do(context.Context, Step) error
}

// MemberState is what a process has last done with a member.
type MemberState int

const (
	Untouched MemberState = iota
	Started
	KeptStopped // and nobody else has started it
)

// Step is one task of a pair.
type Step struct {
	Action  next.Action // Run, Restore or Skip
	Program *engine.Program
	Prefix  string
	Task    *engine.Task
	Scope   *engine.Scope
}

// Process is the process whose hooks are run.
type Process struct {
	Program  *engine.Program
	Identity engine.Identity
	Began    time.Time
	Now      func() time.Time

	Aborts           bool
	SkipsHooks       bool // Program has no hooks then
	InventoryChanged bool // since the run was begun
}

// Runner runs the hooks of one process. The rounds of a parallel task may share it.
type Runner struct {
	run     Run
	process Process
	begun   atomic.Bool // the before tasks of the run's own hooks are done

	mu       sync.Mutex // one hook runs at a time
	progress map[string]*pairProgress
	held     map[string]int // by host: how many running tasks are going to interrupt its member
}

// pairProgress is what this process has done of a pair.
type pairProgress struct {
	scope *engine.Scope
	done  map[string]bool // names of tasks
	err   error           // of the last attempt at its before or after tasks
	// unserved is why its member served no clients at the last observation; "" if it did.
	unserved string
}

func New(run Run, process Process) *Runner {
	return &Runner{run: run, process: process, progress: map[string]*pairProgress{}, held: map[string]int{}}
}

func (r *Runner) progressOf(l history.HookLine) *pairProgress {
	if r.progress[l.Pair] == nil {
		r.progress[l.Pair] = &pairProgress{scope: evaluate.NewScope(r.process.Identity), done: map[string]bool{}}
	}
	return r.progress[l.Pair]
}

func readState[T any](r *Runner, read func(*history.State) T) (found T) {
	r.run.Inspect(func(s *history.State) { found = read(s) })
	return found
}

func (r *Runner) listPairs() history.HookPairs {
	return readState(r, func(s *history.State) history.HookPairs { return slices.Clone(s.Pairs) })
}

// HasOpenPairs reports whether End has anything to do.
func (r *Runner) HasOpenPairs() bool { return len(r.listPairs().ListOpen()) > 0 }

// findHook returns the hook of a pair; nil if the inventory no longer has it.
func (r *Runner) findHook(l history.HookLine) *engine.Hook {
	return history.FindHook(r.process.Program, l)
}

func (r *Runner) warn(summary, detail string) {
	d := engine.Diagnostic{Severity: engine.Warning, Summary: summary, Detail: detail}
	r.run.Emit(event.Event{Kind: event.Finding, Message: summary, Diagnostics: engine.Diagnostics{d}})
}

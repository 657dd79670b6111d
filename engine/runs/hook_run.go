package runs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
)

// A change whose guard has agreed returns hooksDue instead of being made, if before tasks have to run. They
// run outside the time of its task. Then the task observes and asks its guard again, since time has passed.
// After each task, the pairs end whose members serve. hook_end.go has the end of a process.
//
// The tasks of hooks are recorded like any others. They also run during an abort and after the first Ctrl-C,
// they are not compared with the plan, and one whose end is not recorded is repeated without a question.

// hookRuns is what one process knows about its hooks.
type hookRuns struct {
	mu       sync.Mutex // one hook runs at a time. It is held while a pair is recorded, and is taken before runner.mu.
	progress map[string]*pairProgress
	held     map[string]int // by host: how many running tasks are going to interrupt its member
	rounds   roundGroups
	begun    atomic.Bool // the before tasks of the run's own hooks are done
}

// pairProgress is what this process has done of a pair.
type pairProgress struct {
	scope *engine.Scope
	done  map[string]bool // names of tasks
	err   error           // of the last attempt at its before or after tasks
	// unserved is why its member served no clients at the last observation; "" if it did.
	unserved string
}

func (h *hookRuns) progressOf(l history.HookLine, id engine.Identity) *pairProgress {
	if h.progress[l.Pair] == nil {
		h.progress[l.Pair] = &pairProgress{scope: evaluate.NewScope(id), done: map[string]bool{}}
	}
	return h.progress[l.Pair]
}

// hooksDue says that before tasks have to run. host is that of the member which the change interrupts, if any.
type hooksDue struct{ host string }

func (*hooksDue) Error() string { return "hooks have to run first" }

func isHooksDue(err error) bool {
	_, due := errors.AsType[*hooksDue](err)
	return due
}

func (w *runWalk) inHook() bool { return IsHook(w.prefix) }

// stopped returns the channel that is closed when the operator stops the walk. A hook is always finished.
func (w *runWalk) stopped() <-chan struct{} {
	if w.inHook() {
		return nil
	}
	return w.stop
}

// stopping reports whether the operator has stopped the walk.
func (w *runWalk) stopping() bool {
	select {
	case <-w.stopped():
		return true
	default:
		return false
	}
}

// checkHooks returns hooksDue unless all before tasks for the change have run.
func (x *taskRun) checkHooks(v world.Verdict) error {
	if x.round == nil || x.t.Type.Independent {
		return nil
	}
	x.mu.Lock()
	host := evaluate.FindInterrupted(x.runner.program, &x.world.Cluster, x.host, v)
	x.mu.Unlock()
	if x.hooks.begun.Load() && (host == "" || slices.Contains(x.holds, host)) {
		x.round.arrive(nil)
		return nil
	}
	return &hooksDue{host}
}

// errBlockedByHook says that a task was not started, because a hook has failed.
var errBlockedByHook = errors.New("a hook has failed")

// withHooks runs the task, and the before tasks of hooks that it turns out to need.
func (x *taskRun) withHooks(ctx context.Context) (cty.Value, error) {
	if len(x.runner.program.Hooks) == 0 || x.inHook() {
		return x.withTimeout(ctx)
	}
	x.round = x.hooks.rounds.join(x.prefix + x.t.Name)
	defer x.round.arrive(nil)
	defer x.releaseMembers()
	for {
		v, err := x.withTimeout(ctx)
		due, ok := errors.AsType[*hooksDue](err)
		if !ok || ctx.Err() != nil {
			return v, err
		}
		x.changed = false
		if err := x.beginHooks(ctx, due.host); err != nil {
			return cty.NilVal, engine.Tag(x.round.fail(err), errBlockedByHook)
		}
		if err := x.round.awaitOthers(ctx); err != nil {
			return cty.NilVal, engine.Tag(err, errBlockedByHook)
		}
		if x.place == engine.InPhase && x.stopping() {
			return cty.NilVal, ErrInterrupted
		}
		x.began = x.env.now()
	}
}

// releaseMembers lets the pairs end that the task has held open.
func (x *taskRun) releaseMembers() {
	if len(x.holds) == 0 {
		return
	}
	x.hooks.mu.Lock()
	defer x.hooks.mu.Unlock()
	for _, host := range x.holds {
		x.hooks.held[host]--
	}
}

// beginHooks runs the before tasks for a change that interrupts the member on host, or with "" none.
func (x *taskRun) beginHooks(ctx context.Context, host string) error {
	x.hooks.mu.Lock()
	defer x.hooks.mu.Unlock()
	if host != "" {
		x.holds = append(x.holds, host)
		x.hooks.held[host]++
		// Otherwise a rolling change would drain one member after the other, and enable none.
		if err := x.endServed(ctx, x.mayEnd); err != nil {
			return x.blockedBy(ctx, err)
		}
	}
	for _, h := range evaluate.OrderHooks(x.runner.program) {
		if of, ok := evaluate.HostFor(h, host); ok {
			if err := x.beginPair(ctx, h, of); err != nil {
				return x.blockedBy(ctx, err)
			}
		}
	}
	x.hooks.begun.Store(true)
	return nil
}

// blockedBy returns the error of a task whose hook has failed.
func (x *taskRun) blockedBy(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return fmt.Errorf("%w: %w", ErrInterrupted, err)
	}
	return fmt.Errorf("the task was not started, because %w. In an emergency, continue without hooks: %s", err, advice.Inline("resume", x.env.Identity.ID, "--skip-hooks"))
}

// beginPair runs what is missing of a hook's before tasks. The caller holds hooks.mu.
func (x *taskRun) beginPair(ctx context.Context, h *engine.Hook, host string) error {
	l := x.state.Pairs.FindOrNew(h.Name, host, x.address)
	if l.State == history.PairEnding { // its after tasks may have undone the others
		if err := x.dropPair(l, "the hook starts again"); err != nil {
			return err
		}
		l = x.state.Pairs.FindOrNew(h.Name, host, x.address)
	}
	done := x.hooks.progressOf(l, x.env.Identity)
	if l.State == history.PairReady || done.err != nil {
		return done.err
	}
	p, err := x.bindHook(h, l, string(RunGoing))
	if err != nil {
		return err
	}
	l.Owes = len(p.Phases[1].Tasks) > 0
	if err := x.recordPair(l, history.PairBegun); err != nil {
		return err
	}
	if done.err = x.runHookTasks(ctx, p, l, p.Phases[0].Tasks); done.err != nil {
		return done.err
	}
	return x.recordPair(l, history.PairReady)
}

func (r *runner) bindHook(h *engine.Hook, l history.HookLine, status string) (*engine.Program, error) {
	p, ds := h.Bind(l.Host, cty.StringVal(status))
	if ds.HasErrors() {
		return nil, hookError(l, &taskError{address: l.Pair, err: ds})
	}
	return p, nil
}

// hookError returns the error of a pair. How its task has failed says nothing about the cluster: a request
// whose effect is unknown must not keep a rescue from running.
func hookError(l history.HookLine, err error) error {
	if code := ExitCode(err); code == ExitState || code == ExitLocked {
		return err
	}
	cause := prose.OneLine(err.Error())
	if te, ok := errors.AsType[*taskError](err); ok {
		cause = te.address[len(CallPath(te.address)):] + ": " + te.cause()
	}
	return fmt.Errorf("%s has failed at %s", l.Use(), strings.TrimSuffix(cause, "."))
}

func (r *runner) recordPair(l history.HookLine, state history.PairState) error {
	l.State, l.At = state, r.env.now()
	return r.record(l)
}

func (r *runner) dropPair(l history.HookLine, why string) error {
	l.Why = why
	return r.recordPair(l, history.PairDropped)
}

// hookPhase returns the walk through the tasks of a pair.
func (r *runner) hookPhase(p *engine.Program, l history.HookLine) *runPhase {
	return &runPhase{runWalk: &runWalk{runner: r, program: p, prefix: l.Pair + "/"}, ph: &engine.Phase{}, effects: newPhaseEffects()}
}

// runHookTasks runs those of the tasks that are not done.
func (r *runner) runHookTasks(ctx context.Context, p *engine.Program, l history.HookLine, tasks []*engine.Task) error {
	walk, progress := r.hookPhase(p, l), r.hooks.progressOf(l, r.env.Identity)
	for _, t := range tasks {
		var err error
		var missing *engine.Task
		if l.State == history.PairEnding {
			missing = findMissingResults(t, p.Phases[0].Tasks, progress.scope)
		}
		switch {
		case progress.done[t.Name]:
		case r.isDone(walk.prefix + "task." + t.Name):
			err = walk.restoreResults(ctx, t, progress.scope)
		case missing != nil:
			r.warnOfSkipped(l, t, missing)
			progress.scope.Tasks[t.Name] = evaluate.SkippedResults(t)
			err = walk.newTaskRun(t, walk.prefix+"task."+t.Name, engine.InPhase, nil).skipTask()
		default:
			err = walk.runTask(ctx, t, engine.InPhase, progress.scope)
		}
		if err != nil {
			return hookError(l, err)
		}
		progress.done[t.Name] = true
	}
	return nil
}

// endPair runs what is missing of a pair's after tasks. The caller holds hooks.mu.
func (r *runner) endPair(ctx context.Context, l history.HookLine, status string) (err error) {
	progress := r.hooks.progressOf(l, r.env.Identity)
	defer func() { progress.err = err }()
	p, err := r.bindHook(history.FindHook(r.program, l), l, status)
	if err != nil {
		return err
	}
	if name := r.findLostTask(l, p); name != "" {
		return fmt.Errorf("%s has run task.%s, which the inventory no longer has, and whose results its after tasks may need. %s", l.Use(), name, r.adviseOnLostHook())
	}
	for _, t := range p.Phases[0].Tasks {
		if _, known := progress.scope.Tasks[t.Name]; known {
			continue
		}
		if err := r.hookPhase(p, l).restoreResults(ctx, t, progress.scope); err != nil {
			return hookError(l, err)
		}
	}
	if r.inventoryChanged && l.At.Before(r.began) && l.Owes {
		r.emit(Event{Kind: Finding, Message: fmt.Sprintf("The inventory has changed since the run started. The after tasks of %s are taken from the current inventory.", l.Use())})
	}
	l.State = history.PairEnding
	if err := r.recordPair(l, history.PairEnding); err != nil {
		return err
	}
	if err := r.runHookTasks(ctx, p, l, p.Phases[1].Tasks); err != nil {
		return r.explainWithheld(l, p.Phases[0].Tasks, err)
	}
	return r.recordPair(l, history.PairEnded)
}

// endHooksOfServing ends the pairs whose members serve after the task. A failure is not the task's, whose
// rescue would undo a good change. The after tasks are tried again before the next member is interrupted,
// and at the end.
func (x *taskRun) endHooksOfServing(ctx context.Context) {
	if len(x.runner.program.Hooks) == 0 || x.inHook() || x.t.Type.Role != engine.Plain || x.attempt == 0 {
		return
	}
	x.hooks.mu.Lock()
	defer x.hooks.mu.Unlock()
	_ = x.endServed(ctx, func(l history.HookLine) bool {
		hasFailed := l.State == history.PairEnding && x.hooks.progressOf(l, x.env.Identity).err != nil
		return !hasFailed && x.mayEnd(l) && !x.isKeptStopped(l.Host)
	})
}

// mayEnd reports whether no task is still going to interrupt the pair's member: one that runs, or one that
// an earlier process has begun. The caller holds hooks.mu.
func (r *runner) mayEnd(l history.HookLine) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, address := range r.state.ListLeftOpen() {
		begun := r.state.Open[address]
		if begun.Verdict.Interrupts == l.Host || (begun.Verdict.Stops && begun.Host == l.Host) {
			return false
		}
	}
	return r.hooks.held[l.Host] == 0
}

// isKeptStopped reports whether the run has stopped the member, and nothing has started it.
func (r *runner) isKeptStopped(host string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.hasStopped(host) && !evaluate.HasHealthyVoter(&r.world.Cluster, host)
}

// listMemberPairs returns the open pairs of members that this process could end.
func (r *runner) listMemberPairs(wanted func(history.HookLine) bool) []history.HookLine {
	return slices.DeleteFunc(r.state.Pairs.ListOpen(), func(l history.HookLine) bool {
		return l.Host == "" || history.FindHook(r.program, l) == nil || !wanted(l)
	})
}

// endServed ends those of the wanted pairs whose members serve clients now. The caller holds hooks.mu.
func (r *runner) endServed(ctx context.Context, wanted func(history.HookLine) bool) (err error) {
	pairs := r.listMemberPairs(wanted)
	if len(pairs) == 0 {
		return nil
	}
	c := r.surveyQuietly(ctx)
	for _, l := range pairs {
		switch progress := r.hooks.progressOf(l, r.env.Identity); {
		case ctx.Err() != nil:
		case !r.servesClients(&c, l.Host):
			progress.unserved = describeUnserved(&c, l.Host)
		default:
			progress.unserved = ""
			r.awaitServers(ctx, func() []string { return []string{l.Host} })
			err = cmp.Or(err, r.endPair(ctx, l, string(RunGoing)))
		}
	}
	return err
}

// servesClients reports whether a voter on the host serves, and not only where a restore keeps it from them.
func (r *runner) servesClients(c *world.Cluster, host string) bool {
	if !c.Known || !evaluate.HasHealthyVoter(c, host) {
		return false
	}
	at := c.OnHost(host).Endpoint
	spec, _ := evaluate.FindHost(r.program, host)
	return !slices.Contains(r.newEndpoints(), at) || slices.Contains(spec.Member.ClientURLs, at)
}

package runs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/hooks"
	"github.com/etcdplay/etcdplay/engine/internal/next"
	"github.com/etcdplay/etcdplay/engine/internal/observe"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/internal/redact"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
)

// runTask runs all rounds of a task and puts their results into s.
func (p *runPhase) runTask(ctx context.Context, t *engine.Task, place engine.Place, s *engine.Scope) error {
	address := p.prefix + "task." + t.Name
	p.keepChoices(s)
	p.mu.Lock()
	before, begun := p.state.Loops[address]
	p.mu.Unlock()
	rs, known, ds := evaluate.ResumedRounds(t, address, s, before)
	switch {
	case ds.HasErrors():
		return p.failTask(t, place, ds)
	case !known:
		return p.failTask(t, place, p.explainUnknown("the list that the task loops over", t.OnEach, t.ForEach))
	case !t.Looping():
		v, err := p.newTaskRun(t, rs[0].Address, place, rs[0].Scope).runOrRestore(ctx)
		s.Tasks[t.Name] = v
		return err
	}
	keys := lists.Map(rs, func(r evaluate.Round) string { return r.Key })
	if !begun {
		if err := p.record(history.LoopLine{T: "loop", Task: address, Keys: keys}); err != nil {
			return err
		}
	} else if !slices.Equal(before, keys) {
		return p.failTask(t, place, outcome.Errorf(errOtherPlaybook, "the task looped over %q and would now loop over %q", before, keys))
	}
	width := 1
	if t.Parallel != nil && t.OnEach != nil {
		n, ds := evaluate.Number(t.Parallel, s, 1)
		if ds.HasErrors() {
			return p.failTask(t, place, ds)
		}
		width = max(1, int(n))
	}
	if p.env.Scenario && t.Type.Together { // a fault that the scenario injects must always leave the same hosts changed
		width = 1
	}
	results, err := p.runRounds(ctx, t, rs, place, width)
	s.Tasks[t.Name] = evaluate.LoopResults(t, keys, results)
	return err
}

// failTask reports the error of a task whose rounds could not be determined.
func (p *runPhase) failTask(t *engine.Task, place engine.Place, err error) error {
	x := p.newTaskRun(t, p.prefix+"task."+t.Name, place, nil)
	return x.reportFailure(err)
}

// runOrRestore runs one round, or takes its results from the journal. The results, with their status, are never cty.NilVal.
func (x *taskRun) runOrRestore(ctx context.Context) (cty.Value, error) {
	x.mu.Lock()
	x.phaseOf[x.address] = x.runPhase
	x.mu.Unlock()
	v, err := x.runCatching(ctx)
	switch {
	case err == nil:
		x.endHooksOfServing(ctx)
		return v, nil
	case errors.Is(err, errAnotherRun):
		return evaluate.NullResults(x.t, Skipped), x.skipTask()
	}
	if !errors.Is(err, errAborted) && !errors.Is(err, errGone) && driftFindings(err) == nil {
		err = x.reportFailure(err)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.state.FailedResults(x.t, x.address), err
}

// reportFailure makes err the error of the task and reports it. The error of a task in a
// called playbook stays that task's.
func (x *taskRun) reportFailure(err error) error {
	te := (*taskError)(nil)
	err = redact.Error(x.scrub, x.t.Type, x.preferLostLease(err))
	if !errors.As(err, &te) || x.t.Call == nil {
		te = &taskError{task: x.t, address: x.address, host: x.host, err: err, wasStarted: x.clock != nil}
		errors.As(err, &te.ds)
		te.ds = x.explainFailure(te)
		x.recordOutputOfRead(err)
	}
	x.emitFailed(te)
	return te
}

// taskRun is one round of a task being run.
type taskRun struct {
	*runPhase
	t       *engine.Task
	address string
	place   engine.Place
	host    string
	spec    engine.HostSpec
	scope   *engine.Scope
	args    cty.Value // with marks
	plain   cty.Value // without
	effect  engine.Effect
	began   time.Time
	shown   bool
	attempt int
	clock   *taskClock      // nil until it is run
	others  <-chan struct{} // see Look.Failed
	changed bool
	how     How
	claimed world.Verdict     // with which it has claimed a stop or a pause
	probe   engine.StartProbe // that precedes its change
	leftOut string            // what it would do, if a rehearsal leaves it out
	hooked  *hooks.Change     // nil if it runs no hooks
	message string            // see history.DoneLine
	round   *groupedRound     // nil if it runs no hooks
	guarded *groupedRound     // nil unless it waits for the guards of the other rounds

	runsAgain      bool // it is a command that has taken effect, and the operator has it run out of order for its output
	mayRepeat      bool // see confirmSecondRun
	isDeclaredDone bool // see takeAsDone

	isSettled          bool // the change that an earlier process has left open is known to have taken effect
	hasAwaitedCommands bool // see awaitCommands
}

func (p *runPhase) newTaskRun(t *engine.Task, address string, place engine.Place, s *engine.Scope) *taskRun {
	return &taskRun{
		runPhase: p, t: t, address: address, place: place, scope: s, effect: t.Type.Effect,
		began: p.env.now(), how: Executed,
	}
}

// runRound runs one round, or takes its recorded results.
func (x *taskRun) runRound(ctx context.Context) (cty.Value, error) {
	switch x.decideRound(x.t, x.address, x.place).Action {
	case next.Restore:
		return x.takeRecorded(ctx)
	case next.ReadAgain:
		return x.readAgain(ctx)
	case next.Provide:
		return x.provideAgain(ctx)
	case next.Close:
		return cty.NilVal, errAborted
	}
	v, err := x.runUnfinished(ctx)
	if _, isOpen := x.openIntent(); !isOpen && !x.isSettled {
		return v, err
	}
	x.mu.Lock()
	x.triedOpen = append(x.triedOpen, x.address)
	x.mu.Unlock()
	if errors.Is(err, errLostResult) { // so it cannot be settled
		if x.closes() && x.place == engine.InPhase {
			return cty.NilVal, errLeft
		}
		return cty.NilVal, engine.Tag(err, errPaused)
	}
	return v, err
}

// runUnfinished evaluates when, the arguments and the preconditions, and then does what the type does.
func (x *taskRun) runUnfinished(ctx context.Context) (cty.Value, error) {
	_, open := x.openIntent()
	if !open && x.t.Call == nil && !x.runsAgain { // a call's own tasks may be open
		if err := x.membersAsLeft(ctx); err != nil {
			return cty.NilVal, err
		}
	}
	host, s, known, hds := evaluate.TargetHost(x.t, x.scope)
	x.host, x.scope = host, s
	if skip, err := x.checkWhen(); err != nil || skip {
		return evaluate.NullResults(x.t, Skipped), err
	}
	if hds.HasErrors() {
		return cty.NilVal, hds
	}
	if !known {
		return cty.NilVal, x.explainUnknown("the host to run on", x.t.On, x.t.OnEach)
	}
	if err := x.bindArguments(); err != nil {
		return cty.NilVal, err
	}
	if !open {
		if err := x.checkPreconditions(); err != nil {
			return cty.NilVal, err
		}
	}
	if err := x.checkAgainstPlan(nil); err != nil {
		return cty.NilVal, err
	}
	if err := x.confirmDespiteEnd(ctx); err != nil {
		return cty.NilVal, err
	}
	if err := x.recordOutside(); err != nil {
		return cty.NilVal, err
	}
	v, err := x.withHooks(ctx)
	if err != nil && x.mayIgnore(ctx, err) {
		return x.ignoreFailure(err)
	}
	return v, err
}

func (x *taskRun) checkPreconditions() error {
	open, ds := evaluate.Conditions(x.t, x.t.Pre, "Precondition failed", x.address, x.scope)
	if ds.HasErrors() {
		return ds
	}
	if open {
		return x.explainUnknown("its precondition", evaluate.ListExpressions(x.t)...)
	}
	return nil
}

// checkWhen decides on the task's when, and records that it is skipped.
func (x *taskRun) checkWhen() (bool, error) {
	if _, begun := x.openIntent(); begun || x.runsAgain {
		return false, nil // a task that was begun is always finished
	}
	err := x.checkConditions(func(w next.Walk) next.Decision { return w.Conditions(x.t, x.address, x.place, x.scope) })
	if err != nil || x.t.When == nil {
		return false, err
	}
	v, ds := evaluate.When(x.t, x.place, x.scope)
	if ds.HasErrors() {
		return false, ds
	}
	b, known := evaluate.Bool(v)
	if !known {
		return false, x.explainUnknown(`its "when" condition`, x.t.When)
	}
	if b {
		return false, nil
	}
	return true, x.skipTask()
}

// skipTask records and reports that the task is skipped. After a failed change of a rescue it is
// not recorded: the next process repeats that change, and then decides again.
func (x *taskRun) skipTask() error {
	x.how, x.effect = "", engine.Control
	if !x.incomplete {
		if err := x.recordDone(evaluate.NullResults(x.t, Skipped), Skipped, nil, nil); err != nil {
			return err
		}
	}
	x.effect = x.t.Type.Effect
	x.emit(x.newEvent(TaskEnd, func(e *Event) { e.Status = Skipped }))
	return nil
}

// bindArguments evaluates the arguments and checks everything that needs no host or cluster.
func (x *taskRun) bindArguments() error {
	args, ds := evaluate.BindArguments(x.t, x.scope)
	if ds.HasErrors() {
		return ds
	}
	if !args.IsWhollyKnown() && x.t.Call == nil { // the tasks of a called playbook may no longer need the value
		return x.explainUnknown("an argument", evaluate.ListExpressions(x.t)...)
	}
	x.scrub.AddValue(args)
	x.args = args
	x.plain, _ = args.UnmarkDeep()
	x.effect = x.t.Type.EffectOf(x.plain)
	if ds := evaluate.ArgumentFinding(x.t, x.t.Type.Check(x.plain), x.address); ds.HasErrors() {
		return ds
	}
	if x.leftOut == "" {
		if x.leftOut = x.env.containment().WhyLeftOut(x.runWalk.program, x.t.Type, x.host, x.plain); x.leftOut != "" {
			x.t = evaluate.LeaveOut(x.t)
		}
	}
	if x.host != "" {
		if x.spec, ds = evaluate.HostSpec(x.runWalk.program, x.t, x.host, x.scope); ds.HasErrors() {
			return ds
		}
	}
	return nil
}

// checkAgainstPlan compares the values that were known in the shown plan with the present
// ones: the arguments, and, if given, the results that the type predicts now.
func (x *taskRun) checkAgainstPlan(predicted *cty.Value) error {
	e := x.planned[x.address]
	isFirmlyPlanned := e != nil && !e.Perhaps
	isPhaseTask := x.place == engine.InPhase && !x.inHook()
	if !isFirmlyPlanned || !isPhaseTask || x.acceptDrift {
		return nil
	}
	if evaluate.MayDifferFromPlan(x.t.Type, x.plain) {
		return nil
	}
	planned, now, what := e.Args, x.args, "argument"
	names := lists.Without(evaluate.DifferingAttributes(planned, now), evaluate.ListVarying(x.t.Type)...)
	if x.t.Type.Role == engine.Assert {
		// Its message may change; whether it holds must not.
		names = slices.DeleteFunc(names, func(name string) bool { return name != "condition" })
	}
	if len(names) == 0 && predicted != nil && !x.t.Type.Adapts {
		if !e.Needed {
			return outcome.Errorf(ErrDrift, "the plan expected no change here, but one is needed now; this task has changed nothing")
		}
		planned, now, what = e.Results, *predicted, "result"
		names = evaluate.DifferingAttributes(planned, now)
	}
	if len(names) == 0 {
		return nil
	}
	return outcome.Errorf(ErrDrift, "the plan had %s %s = %s, and now it is %s; this task has changed nothing%s", what, names[0],
		x.format(planned.GetAttr(names[0])), x.format(now.GetAttr(names[0])), x.adviseOnVolatile(names[0]))
}

// adviseOnVolatile returns a further sentence if an argument that differs from the plan comes from a command that reads.
func (x *taskRun) adviseOnVolatile(argument string) string {
	expr := x.t.Args.Expr(argument)
	if expr == nil {
		return ""
	}
	for _, name := range expr.Tasks() {
		for address, e := range x.planned {
			isSource := evaluate.BelongsTo(address, []string{x.prefix + "task." + name})
			wasRead := e.Effect == engine.Read && !e.Later && e.Definition != nil
			if isSource && wasRead && e.Definition.ArgType().HasAttribute("volatile") {
				return fmt.Sprintf(". If the output of task.%s is expected to vary, set volatile = true there", name)
			}
		}
	}
	return ""
}

// connectHost connects to the task's host; nil if it has none.
func (x *taskRun) connectHost(ctx context.Context) (conn.Host, error) {
	if x.host == "" {
		return nil, nil
	}
	if x.env.Host == nil {
		return nil, fmt.Errorf("host %s: %w: no connections here", x.host, conn.ErrUnreachable)
	}
	h, err := x.env.Host(ctx, x.spec)
	if merr := x.recordContacts(); merr != nil {
		return nil, merr
	}
	return h, err
}

// rollsBack is engine.Look.RollsBack.
func (x *taskRun) rollsBack() bool { return x.place != engine.InPhase || x.caller.RollsBack }

// readOnlyLook returns the task's read-only access to its host and cluster.
func (x *taskRun) readOnlyLook(h conn.Host) engine.Look {
	l := x.env.access().NewLook(x.runWalk.program, nil)
	l.Cluster = l.Cluster.On(x.host)
	l.Cluster.Endpoints = slices.Concat(l.Cluster.Endpoints, x.joinedEndpoints())
	l.Task, l.Began = x.address, x.runner.began
	if x.state.IsResumed() {
		l.Began = readState(x.runner, func(s *history.State) time.Time { return s.Processes[0].At })
	}
	if x.isReplaced() {
		l.Cluster.ID = "" // the inventory's is of the cluster that was there before
	}
	if h != nil {
		l.Host = observe.ReadOnly{Reader: h}
	}
	l.Failed, l.Earlier = x.others, x.listEarlier
	l.Consent = readState(x.runner, func(s *history.State) *engine.Consent { return s.FindConsent(true) })
	l.RollsBack, l.Extend = x.rollsBack(), x.extend
	l.Silence = x.taskPolicy()
	l.Warn = func(summary, detail string) {
		x.warn(engine.Diagnostic{Severity: engine.Warning, Summary: summary, Detail: detail})
	}
	l.Say = func(format string, args ...any) { x.say(prose.OneLine(fmt.Sprintf(format, args...))) }
	l.Progress = limitProgress(func(done, total int64) {
		x.emit(x.newEvent(TaskProgress, func(e *Event) { e.Done, e.Total = done, total }))
	})
	return l
}

// recordOutside records the task if a rehearsal leaves it out, or runs it only because it asks for that.
func (x *taskRun) recordOutside() error {
	o := OutsideTask{Task: x.address, Type: x.t.Type.Name, Host: x.host, Does: x.leftOut}
	if reach := x.t.Type.ReachOf(x.plain); x.env.Identity.Rehearsal && reach.Asked {
		o.Does, o.Ran = reach.Does, true
	}
	if o.Does == "" {
		return nil
	}
	return x.record(history.OutsideLine{T: "outside", OutsideTask: o})
}

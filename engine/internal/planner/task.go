package planner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/next"
	"github.com/etcdplay/etcdplay/engine/internal/observe"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
)

// planTask plans a task of a type with a Spec.
func (w *planWalk) planTask(ctx context.Context, t *engine.Task, e *Entry, s *engine.Scope, hostKnown bool) (_ cty.Value, err error) {
	args, _ := e.Args.UnmarkDeep()
	defer func() {
		if err != nil {
			w.planDoubtfulLoss(ctx, t, *e, s, args)
		}
	}()
	e.Secrets = listSensitiveParts(t, e, s)
	before, certain := w.budget()
	state, err := w.observe(ctx, t, e, s, args, hostKnown)
	if err != nil {
		return cty.NilVal, err
	}
	planned, results := t.Type.Plan(engine.Planning{
		World: w.world, Host: e.Host, Cluster: w.program.Cluster.On(e.Host), RunID: w.env.Identity.ID, Address: e.Address,
		Behind: t.Type.Opaque && w.changesBefore(e.Host),
	}, e.Args, state)
	planned, results = w.recallEarlierChange(t, e, state, planned, results)
	if changesMemberList(t.Type) && !w.knowsMemberList() { // its results follow from that list
		results = evaluate.PlannedResults(t)
	}
	e.Summary, e.Action, e.Details = planned.Summary, planned.Action, MaskDetails(planned.Details)
	e.Bytes, e.Secrets, e.Lists = w.dataSize(), append(e.Secrets, planned.Secrets...), planned.Lists
	e.Diff, e.Diffs, e.Needed, e.Evidence = planned.Diff, planned.Diffs, planned.Needed, planned.Evidence
	e.Usual = planned.Usual
	e.noteOtherWords(t, planned)
	t.Type.UsualOf(e.Args) // a panic of these two is reported here, because those who read the plan know no task
	t.Type.DeedOf(e.Args)
	e.WithoutProgress = evaluate.HasDefaultTimeout(t) && t.Type.NewWatcher(args) != nil
	e.templates = judgeTemplates(t, planned.Unused)
	w.addWarnings(planned.Warnings)
	if e.Effect == engine.Read {
		e.Needed = false
		if !t.Type.Adapts || !state.Known() || len(planned.Unknown) == 0 { // else the run may find something else
			results = w.readResults(t, e, args, state)
		}
		w.noteSize(results)
		if err := w.precheck(ctx, t, e, s); err != nil {
			return cty.NilVal, err
		}
	} else if e.Needed && !evaluate.IsHook(e.Address) {
		if err := w.position().Removal(t, args, e.Place).Err(); err != nil {
			return cty.NilVal, w.stopPlan(err, evaluate.TaskFinding(t, outcome.CodeMembers, "Member added by this run", evaluate.Sentence(err.Error()), e.Address, nil))
		}
		if why := w.foreignMemberReason(e, t, args); why != "" && e.Place == engine.InPhase {
			return cty.NilVal, w.stopPlan(next.Decision{Action: next.Refuse, Reason: why}.Err(), evaluate.TaskFinding(t, outcome.CodeMembers, "Member added by somebody else", why+", so nothing is changed there.", e.Address, nil))
		} else if why != "" {
			e.Skipped, e.Needed, e.Others, e.Results = true, false, why, evaluate.NullResults(t, outcome.Skipped)
			w.plan.Entries = append(w.plan.Entries, *e)
			return e.Results, nil
		}
		if err := w.planNeighbours(ctx, t, e, args, planned); err != nil {
			return cty.NilVal, err
		}
		if err := w.planDraft(ctx, t, e, s); err != nil {
			return cty.NilVal, err
		}
		if err := w.planGuard(ctx, t, e, args, state); err != nil {
			return cty.NilVal, err
		}
		if err := w.precheck(ctx, t, e, s); err != nil {
			return cty.NilVal, err
		}
		if err := w.planFolders(ctx, t, e, s, args, state); err != nil {
			return cty.NilVal, err
		}
		w.planLoss(ctx, t, e, s, args)
		if certain {
			e.During = w.findBudgetDuring(e)
		}
		e.hooks = hookMoment{isChange: !t.Type.Independent, interrupts: evaluate.FindInterrupted(w.program, &w.world.Cluster, e.Host, e.Verdict)}
		if !w.changed {
			w.begun = w.world.Clone().Cluster
		}
		rewrites := w.listRewrites(ctx, t, e, s, args, state)
		e.managed = w.findManaged(ctx, t, e, s, rewrites)
		e.lacksTarget = w.lacksTarget(e, state, hostKnown)
		e.hidesMembers = w.removesUnknownMember(e)
		if e.hidesMembers {
			e.Summary, e.Action = "removes a member that is not known yet", engine.Action{}
			w.plan.removesUnknown = w.plan.removesUnknown || w.world.Cluster.Find("") != nil
		}
		w.advance(func(model *world.World) {
			model.Cluster.Uncertain = model.Cluster.Uncertain || e.hidesMembers
			if len(rewrites) > 0 {
				model.Host(e.Host).MarkRewritten(rewrites)
			}
			t.Type.Advance(e.Host, e.Address, args, results, model)
			e.advanceWholeFile(model)
			for _, d := range planned.Diffs {
				model.Host(e.Host).Write(d.Path, []byte(d.After))
			}
		})
		w.changed = true
		if len(w.world.Cluster.Elsewhere) == 0 { // else they are kept from their clients
			e.hooks.serving = listServing(&w.world.Cluster)
		}
		after, still := w.budget()
		e.lacksBudget = !certain || !still
		if after != before && !e.lacksBudget {
			e.Before, e.After = &before, &after
		}
		halfway := w.world.HalfwayOn(&w.begun, func(host string) (unit, dataDir string) {
			c := w.program.Cluster.On(host)
			return c.Unit, c.DataDir
		})
		e.Halfway = &halfway
		if err := w.planDataOwner(ctx, t, e, s); err != nil {
			return cty.NilVal, err
		}
	}
	results = evaluate.WithStatus(results, outcome.OK)
	e.Results = evaluate.MarkWithheld(t, results)
	e.Secrets = append(e.Secrets, evaluate.ListInnerSecrets(t, results)...)
	if err := w.planPostconditions(t, e, s, results); err != nil {
		w.plan.rejected = append(w.plan.rejected, *e)
		return cty.NilVal, err
	}
	w.noteOwn(t, e)
	w.plan.Entries = append(w.plan.Entries, *e)
	return results, nil
}

// findBudgetDuring returns the budget while the entry's change is made; nil if it takes no serving voter out.
func (w *planWalk) findBudgetDuring(e *Entry) *world.Budget {
	c := &w.world.Cluster
	var stopped []string
	if e.Verdict.Stops {
		stopped = []string{e.Host}
	}
	paused := []string{e.Verdict.Pauses}
	if c.BudgetWithout(stopped, paused) == c.Budget() {
		return nil
	}
	return new(c.BudgetWithout(append(stopped, w.alongside...), paused))
}

// recallEarlierChange corrects the plan and the results of a task that finds its own change from an earlier attempt
// of its phase.
func (w *planWalk) recallEarlierChange(t *engine.Task, e *Entry, state engine.State, planned engine.Planned, results cty.Value) (engine.Planned, cty.Value) {
	if w.resumed == nil || !state.Known() {
		return planned, results
	}
	args, _ := e.Args.UnmarkDeep()
	repeat := history.Repeat{Task: t, Address: e.Address, Host: e.Host, Args: args, State: state}
	repeat.FollowsCleanup = slices.ContainsFunc(w.plan.Entries, func(before Entry) bool {
		return before.Place != engine.InPhase && before.Needed && !before.Perhaps
	})
	if done, earlier, remains := w.past.FindRemaining(repeat); remains {
		return done, earlier
	}
	if planned.Needed {
		return planned, results
	}
	return planned, w.past.WithEarlierChange(repeat, results)
}

// observe reads the present state: from the live host as long as no change is planned, and
// after that through planReader. A state that is not Known is known only during the run.
func (w *planWalk) observe(ctx context.Context, t *engine.Task, e *Entry, s *engine.Scope, args cty.Value, hostKnown bool) (engine.State, error) {
	imagined := w.isImagined(t, e)
	if !args.IsWhollyKnown() || !hostKnown || evaluate.IsHook(e.Address) {
		return engine.State{}, nil
	}
	if imagined && !w.leavesAlone(t.Type, args) {
		return engine.State{}, nil
	}
	read, found := w.observed[e.Address]
	if !found {
		var ds engine.Diagnostics
		read, ds = w.prepareObservation(t, e, s)
		if err := w.stopOnErrors(ds); err != nil {
			return engine.State{}, err
		}
	}
	state, err := read(ctx)
	e.isLeftToRun = errors.Is(err, engine.ErrImagined) && e.Host == ""
	if errors.Is(err, engine.ErrImagined) || (err != nil && imagined) { // a planned change may be the cure
		return engine.State{}, nil
	}
	if errors.Is(err, engine.ErrNotYet) && t.Retry != nil {
		e.Checks = append(e.Checks, "the run waits for it; now: "+prose.OneLine(err.Error()))
		return engine.State{}, nil
	}
	if err != nil {
		return engine.State{}, w.failObservation(t, e, err)
	}
	return state, nil
}

// isImagined reports whether the changes that are planned so far may alter what the entry's task would observe.
func (w *planWalk) isImagined(t *engine.Task, e *Entry) bool {
	asksModel := e.Effect == engine.Read && !t.Type.SeesPlan
	return w.changed && (e.Host == "" || asksModel)
}

// failObservation turns an error of observe into a finding that stops the plan. In a part that
// only perhaps runs, and in a loop that keeps going, it does not stop.
func (w *planWalk) failObservation(t *engine.Task, e *Entry, err error) error {
	if e.Perhaps {
		e.Later = true
		e.Checks = append(e.Checks, "cannot be checked now: "+prose.OneLine(err.Error()))
		return nil
	}
	failed, cause := w.plan.Failed, w.plan.cause
	stop := w.stopUnobserved(t, e, err)
	isIgnored := evaluate.MayIgnoreErrors(t, e.Args) && !errors.Is(err, conn.ErrRefused)
	if t.KeepGoing || isIgnored {
		e.Later = true
		w.warnInstead(failed, cause)
		return nil
	}
	return stop
}

// stopUnobserved stops the plan at an entry whose state cannot be read.
func (w *planWalk) stopUnobserved(t *engine.Task, e *Entry, err error) error {
	if findings, hasPanicked := err.(engine.Diagnostics); hasPanicked {
		return w.stopPlan(nil, findings...)
	}
	if choice, isChoice := errors.AsType[*engine.ChoiceError](err); isChoice { // the playbook has no mistake, so its source would not help
		finding := evaluate.TaskFinding(t, outcome.CodeTask, "A choice is needed", engine.Capitalize(choice.Error()), e.Address, nil)
		finding.Subject = nil
		return w.stopPlan(err, finding)
	}
	switch {
	case e.Host == evaluate.Localhost && errors.Is(err, conn.ErrUnreachable): // it is what the task connects to, such as a storage
		return w.stopPlan(err, evaluate.TaskFinding(t, outcome.CodeUnreachable, "Unreachable", evaluate.Sentence(err.Error()), e.Address, nil))
	case errors.Is(err, conn.ErrRefused) && e.Host != "" && e.Host != evaluate.Localhost:
		return w.stopPlan(err, evaluate.TaskFinding(t, outcome.CodeUnreachable, evaluate.CannotConnect, fmt.Sprintf("Cannot connect to host %s: %s.", e.Host, prose.OneLine(err.Error())), e.Address, t.On))
	case errors.Is(err, conn.ErrRefused):
		return w.stopPlan(err, evaluate.TaskFinding(t, outcome.CodeUnreachable, evaluate.RefusalSummary(err), evaluate.Sentence(err.Error()), e.Address, nil))
	case !errors.Is(err, conn.ErrUnreachable):
	case e.Host == "":
		return w.stopPlan(err, evaluate.TaskFinding(t, outcome.CodeUnreachable, "Cluster unreachable", evaluate.Sentence(err.Error()), e.Address, nil))
	default:
		return w.stopPlan(err, evaluate.TaskFinding(t, outcome.CodeUnreachable, evaluate.Unreachable,
			fmt.Sprintf("Cannot connect to host %s: %s.%s", e.Host, prose.OneLine(err.Error()), evaluate.PurposeOf(t)), e.Address, t.On))
	}
	text := err.Error()
	if t.OnEach != nil { // else the user cannot tell which host it is
		text = "on " + e.Host + ": " + text
	}
	finding := evaluate.TaskFinding(t, outcome.CodeTask, "Task failed", evaluate.Sentence(text), e.Address, nil)
	finding.Notes = evaluate.ListOutputTail(t, err, func(output string) string { return output }) // masked with the plan
	w.plan.rejected = append(w.plan.rejected, *e)                                                 // the output may quote its arguments
	return w.stopPlan(err, finding)
}

// dataSize returns the size of the cluster's largest database, or if no member answers, that of the
// largest file or database that the plan has read about; zero if it is not known.
func (w *planWalk) dataSize() int64 {
	most := int64(0)
	for _, m := range w.plan.Cluster.Members {
		most = max(most, m.Size)
	}
	return cmp.Or(most, w.largest)
}

// noteSize notes the size of what a read is about, if it has one.
func (w *planWalk) noteSize(results cty.Value) {
	if !results.Type().IsObjectType() || !results.Type().HasAttribute("size") {
		return
	}
	if v, _ := results.GetAttr("size").Unmark(); v.IsKnown() && !v.IsNull() && v.Type() == cty.Number {
		size, _ := v.AsBigFloat().Int64()
		w.largest = max(w.largest, size)
	}
}

// readResults returns the results of a read in a plan.
func (w *planWalk) readResults(t *engine.Task, e *Entry, args cty.Value, state engine.State) cty.Value {
	if state.Known() {
		return t.Type.Report(args, state)
	}
	if w.changed || e.isLeftToRun {
		if v, ok := w.askModel(t, e.Host, args); ok {
			e.ByModel = true
			return v
		}
	}
	e.Later = true
	return evaluate.PlannedResults(t)
}

const safetyLater = "its safety is checked during the run"

// planGuard asks the type's Guard, on the model. A refusal stops the plan, except in a part
// that only perhaps runs.
func (w *planWalk) planGuard(ctx context.Context, t *engine.Task, e *Entry, args cty.Value, state engine.State) error {
	if !args.IsWhollyKnown() || e.Later || w.plan.removesUnknown { // then the model has the wrong members
		if t.Type.Guarded() {
			e.Checks = append(e.Checks, safetyLater)
		}
		return nil
	}
	e.Verdict = t.Type.Guard(e.Host, args, state, w.world.WithStopped(w.alongside))
	for again := 0; again < observe.SurveysAgain && w.mayPass(t, e) && engine.Sleep(ctx, observe.PauseAgain); again++ {
		w.survey(ctx, engine.AwaitSilent)
		e.Verdict = t.Type.Guard(e.Host, args, state, w.world.WithStopped(w.alongside))
	}
	w.adviseOnLoopback(t, e.Verdict)
	refusal := e.Verdict.Err()
	if len(e.Verdict.Checks) == 0 && !state.Known() && t.Type.Guarded() {
		e.Checks = append(e.Checks, safetyLater) // the guard had nothing to judge
	}
	if refusal == nil || e.Perhaps {
		return nil
	}
	if t.KeepGoing {
		w.plan.Notes = append(w.plan.Notes, asWarning(evaluate.RefusalFinding(t, e.Verdict, e.Address)))
		return nil
	}
	e.isRefusedForGood = w.resumed != nil && w.isRefusedForGood(t, e, args, state)
	w.plan.Entries = append(w.plan.Entries, *e)
	return w.stopPlan(refusal, evaluate.RefusalFinding(t, e.Verdict, e.Address))
}

// precheck asks the live cluster for what the task will need, so that a run does not find it missing
// after its first changes. That holds for a task that only perhaps runs, too. A rescue is left out: the
// tasks that it undoes were checked.
func (w *planWalk) precheck(ctx context.Context, t *engine.Task, e *Entry, s *engine.Scope) error {
	if !t.Type.Prechecks() || e.Place != engine.InPhase || w.isAbort() || evaluate.IsHook(e.Address) {
		return nil
	}
	var host conn.Reader
	if spec, ds := evaluate.HostSpec(w.program, t, e.Host, s); !ds.HasErrors() {
		if planned, err := w.host(ctx, spec); err == nil { // else the task's own observation reports it
			host = readerForPrecheck(t, planned)
		}
	}
	look := w.newLook(host)
	look.Resumes, look.Postpone = w.resumed != nil, w.postponeFor(e)
	look.Warn = func(summary, detail string) {
		warning := asWarning(engine.Diagnostic{Summary: summary, Detail: detail})
		w.addWarnings(engine.Diagnostics{warning})
		w.plan.announcements = append(w.plan.announcements, warning)
	}
	defer w.reportIfSlow(*e, &look)()
	err := t.Type.Precheck(ctx, look, e.Args, w.world)
	var refusal *world.Refusal
	switch {
	case err == nil:
		return nil
	case errors.As(err, &refusal):
		return w.stopPlan(refusal, evaluate.RefusalFinding(t, world.Verdict{Checks: refusal.Failed}, e.Address))
	case errors.Is(err, engine.ErrDefinite):
		return w.stopPlan(nil, evaluate.TaskFinding(t, outcome.CodeCondition, "Precondition failed", evaluate.Sentence(err.Error()), e.Address, nil))
	}
	return w.stopUnobserved(t, e, err)
}

// mayPass reports whether a refusal may be temporary, as in a run: not every voter was seen
// healthy, and no change is planned before this one that the model would forget.
func (w *planWalk) mayPass(t *engine.Task, e *Entry) bool {
	b := w.world.Cluster.Budget()
	isRefused := e.Verdict.Err() != nil && !e.Perhaps
	hasUnhealthyVoter := w.world.Cluster.Known && b.Healthy < b.Voters
	return isRefused && t.Type.Surveyed && !w.changed && hasUnhealthyVoter
}

// planPostconditions checks the postconditions. They are certain only for values that were
// read from the live system.
func (w *planWalk) planPostconditions(t *engine.Task, e *Entry, s *engine.Scope, results cty.Value) error {
	awaits := t.Type.Waits(e.Args)
	if len(t.Post) == 0 && !awaits {
		return nil
	}
	later, ds := evaluate.Conditions(t, t.Post, "Postcondition failed", e.Address, s.With(func(s *engine.Scope) { s.Self = results }))
	waits := awaits || t.Retry != nil || e.ByModel || e.Later || e.Perhaps || e.Effect != engine.Read
	if ds.HasErrors() && !waits {
		return w.stopPlan(nil, ds...)
	}
	if awaits || later || ds.HasErrors() {
		e.Checks = append(e.Checks, "postcondition is checked during the run")
	}
	return nil
}

package runs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
)

// planTask plans a task of a type with a Spec.
func (w *planWalk) planTask(ctx context.Context, t *engine.Task, e *Entry, s *engine.Scope, hostKnown bool) (cty.Value, error) {
	args, _ := e.Args.UnmarkDeep()
	before, certain := w.budget()
	state, err := w.observe(ctx, t, e, s, args, hostKnown)
	if err != nil {
		return cty.NilVal, err
	}
	planned, results := t.Type.Plan(engine.Planning{
		World: w.world, Host: e.Host, Cluster: w.program.Cluster.On(e.Host), RunID: w.env.Identity.ID, Address: e.Address,
		Behind: t.Type.Opaque && w.changesBefore(e.Host),
	}, e.Args, state)
	e.Summary, e.Action, e.Details = planned.Summary, planned.Action, maskDetails(planned.Details)
	e.Bytes, e.Secrets, e.Lists = w.dataSize(), planned.Secrets, planned.Lists
	e.Diff, e.Diffs, e.Needed, e.Evidence = planned.Diff, planned.Diffs, planned.Needed, planned.Evidence
	w.addWarnings(planned.Warnings)
	if e.Effect == engine.Read {
		e.Needed = false
		if !t.Type.Adapts || !state.Known() || len(planned.Unknown) == 0 { // else the run may find something else
			results = w.readResults(t, e, args, state)
		}
		w.noteSize(results)
		if err := w.precheck(ctx, t, e, s, args); err != nil {
			return cty.NilVal, err
		}
	} else if e.Needed && !IsHook(e.Address) {
		if why := w.foreignMemberReason(e, t, args); why != "" && e.Place == engine.InPhase {
			return cty.NilVal, w.stopPlan(nil, taskFinding(t, codeMembers, "Member added by somebody else", why+", so nothing is changed there.", e.Address, nil))
		} else if why != "" {
			e.Skipped, e.Needed, e.Others, e.Results = true, false, why, nullResults(t, Skipped)
			w.plan.Entries = append(w.plan.Entries, *e)
			return e.Results, nil
		}
		if err := w.planGuard(ctx, t, e, args, state); err != nil {
			return cty.NilVal, err
		}
		if err := w.precheck(ctx, t, e, s, args); err != nil {
			return cty.NilVal, err
		}
		if err := w.planFolders(ctx, t, e, s, args, state); err != nil {
			return cty.NilVal, err
		}
		if e.Verdict.Stops && certain && hasHealthyVoter(&w.world.Cluster, e.Host) {
			during := w.world.WithStopped(append([]string{e.Host}, w.alongside...)).Cluster.Budget()
			e.During = &during
		}
		e.hooks = hookMoment{isChange: !t.Type.Independent, interrupts: findInterrupted(w.program, &w.world.Cluster, e.Host, e.Verdict)}
		if !w.changed {
			w.begun = w.world.Clone().Cluster
		}
		rewrites := w.listRewrites(ctx, t, e, s, args, state)
		w.advance(func(model *world.World) {
			if len(rewrites) > 0 {
				model.Host(e.Host).MarkRewritten(rewrites)
			}
			t.Type.Advance(e.Host, e.Address, args, results, model)
			for _, d := range planned.Diffs {
				model.Host(e.Host).Write(d.Path, []byte(d.After))
			}
		})
		if w.changed = true; len(w.world.Cluster.Elsewhere) == 0 { // else they are kept from their clients
			e.hooks.serving = listServing(&w.world.Cluster)
		}
		if after, still := w.budget(); after != before && certain && still {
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
	results = withStatus(results, OK)
	if err := w.planPostconditions(t, e, s, results); err != nil {
		return cty.NilVal, err
	}
	e.Results = results
	w.noteOwn(t, e)
	w.plan.Entries = append(w.plan.Entries, *e)
	return results, nil
}

// observe reads the present state: from the live host as long as no change is planned, and
// after that through planReader. A state that is not Known is known only during the run.
func (w *planWalk) observe(ctx context.Context, t *engine.Task, e *Entry, s *engine.Scope, args cty.Value, hostKnown bool) (engine.State, error) {
	imagined := w.changed && (e.Host == "" || e.Effect == engine.Read)
	if !args.IsWhollyKnown() || !hostKnown || IsHook(e.Address) || imagined && !w.leavesAlone(t.Type, args) {
		return engine.State{}, nil
	}
	look, found := w.looked[e.Address]
	if !found {
		var ds engine.Diagnostics
		look, ds = w.prepareLook(t, e, s)
		if err := w.stopOnErrors(ds); err != nil {
			return engine.State{}, err
		}
	}
	state, err := look(ctx)
	if errors.Is(err, engine.ErrImagined) || err != nil && imagined { // a planned change may be the cure
		return engine.State{}, nil
	}
	if errors.Is(err, engine.ErrNotYet) && t.Retry != nil {
		e.Checks = append(e.Checks, "the run waits for it; now: "+oneLine(err.Error()))
		return engine.State{}, nil
	}
	if err != nil {
		return engine.State{}, w.failLook(t, e, err)
	}
	return state, nil
}

// unreachable is the summary for a host that cannot be connected to.
const unreachable = "Host unreachable"

// cannotConnect is the summary for a host or cluster that answers and refuses: a wrong
// login, certificate or host key.
const cannotConnect = "Cannot connect"

// refusalSummary is the summary for err, which wraps conn.ErrRefused.
func refusalSummary(err error) string {
	if errors.Is(err, conn.ErrNotPermitted) {
		return "Permission denied"
	}
	return cannotConnect
}

// failLook turns an error of observe into a finding that stops the plan. In a part that
// only perhaps runs, and in a loop that keeps going, it does not stop.
func (w *planWalk) failLook(t *engine.Task, e *Entry, err error) error {
	if e.Perhaps {
		e.Later = true
		e.Checks = append(e.Checks, "cannot be checked now: "+oneLine(err.Error()))
		return nil
	}
	failed, cause := w.plan.Failed, w.plan.cause
	stop := w.stopLook(t, e, err)
	if t.KeepGoing {
		e.Later = true
		w.warnInstead(failed, cause)
		return nil
	}
	return stop
}

// stopLook stops the plan at an entry whose state cannot be read.
func (w *planWalk) stopLook(t *engine.Task, e *Entry, err error) error {
	switch {
	case e.Host == localhost && errors.Is(err, conn.ErrUnreachable): // it is what the task connects to, such as a storage
		return w.stopPlan(err, taskFinding(t, codeUnreachable, "Unreachable", sentence(err.Error()), e.Address, nil))
	case errors.Is(err, conn.ErrRefused) && e.Host != "" && e.Host != localhost:
		return w.stopPlan(err, taskFinding(t, codeUnreachable, cannotConnect, fmt.Sprintf("Cannot connect to host %s: %s.", e.Host, oneLine(err.Error())), e.Address, t.On))
	case errors.Is(err, conn.ErrRefused):
		return w.stopPlan(err, taskFinding(t, codeUnreachable, refusalSummary(err), sentence(err.Error()), e.Address, nil))
	case !errors.Is(err, conn.ErrUnreachable):
	case e.Host == "":
		return w.stopPlan(err, taskFinding(t, codeUnreachable, "Cluster unreachable", sentence(err.Error()), e.Address, nil))
	default:
		return w.stopPlan(err, taskFinding(t, codeUnreachable, unreachable,
			fmt.Sprintf("Cannot connect to host %s: %s.%s", e.Host, oneLine(err.Error()), purposeOf(t)), e.Address, t.On))
	}
	text := err.Error()
	if t.OnEach != nil { // else the user cannot tell which host it is
		text = "on " + e.Host + ": " + text
	}
	return w.stopPlan(err, taskFinding(t, codeTask, "Task failed", sentence(text), e.Address, nil))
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
	if w.changed {
		if v, ok := w.askModel(t, e.Host, args); ok {
			e.ByModel = true
			return v
		}
	}
	e.Later = true
	return plannedResults(t)
}

const safetyLater = "its safety is checked during the run"

// planGuard asks the type's Guard, on the model. A refusal stops the plan, except in a part
// that only perhaps runs.
func (w *planWalk) planGuard(ctx context.Context, t *engine.Task, e *Entry, args cty.Value, state engine.State) error {
	if !args.IsWhollyKnown() || e.Later {
		if t.Type.Guarded() {
			e.Checks = append(e.Checks, safetyLater)
		}
		return nil
	}
	e.Verdict = t.Type.Guard(e.Host, args, state, w.world.WithStopped(w.alongside))
	for look := 0; look < looksAgain && w.mayPass(t, e) && engine.Sleep(ctx, pauseAgain); look++ {
		w.survey(ctx)
		e.Verdict = t.Type.Guard(e.Host, args, state, w.world.WithStopped(w.alongside))
	}
	refusal := e.Verdict.Err()
	if len(e.Verdict.Checks) == 0 && !state.Known() && t.Type.Guarded() {
		e.Checks = append(e.Checks, safetyLater) // the guard had nothing to judge
	}
	if refusal == nil || e.Perhaps {
		return nil
	}
	if t.KeepGoing {
		w.plan.Notes = append(w.plan.Notes, asWarning(refusalFinding(t, e.Verdict, e.Address)))
		return nil
	}
	w.plan.Entries = append(w.plan.Entries, *e)
	return w.stopPlan(refusal, refusalFinding(t, e.Verdict, e.Address))
}

// precheck asks the live cluster for what the task will need, so that a run does not find it missing
// after its first changes. That holds for a task that only perhaps runs, too. A rescue is left out: the
// tasks that it undoes were checked.
func (w *planWalk) precheck(ctx context.Context, t *engine.Task, e *Entry, s *engine.Scope, args cty.Value) error {
	if !t.Type.Prechecks() || e.Place != engine.InPhase || w.isAbort() || IsHook(e.Address) {
		return nil
	}
	var host conn.Reader
	if spec, ds := hostSpec(w.program, t, e.Host, s); !ds.HasErrors() {
		if planned, err := w.host(ctx, spec); err == nil { // else the task's own look reports it
			host = planned
		}
	}
	err := t.Type.Precheck(ctx, newLook(w.program, w.env, host), args, w.world)
	var refusal *world.Refusal
	switch {
	case err == nil:
		return nil
	case errors.As(err, &refusal):
		return w.stopPlan(refusal, refusalFinding(t, world.Verdict{Checks: refusal.Failed}, e.Address))
	case errors.Is(err, engine.ErrDefinite):
		return w.stopPlan(nil, taskFinding(t, CodeCondition, "Precondition failed", sentence(err.Error()), e.Address, nil))
	}
	return w.stopLook(t, e, err)
}

// mayPass reports whether a refusal may be temporary, as in a run: not every voter was seen
// healthy, and no change is planned before this one that the model would forget.
func (w *planWalk) mayPass(t *engine.Task, e *Entry) bool {
	b := w.world.Cluster.Budget()
	return e.Verdict.Err() != nil && !e.Perhaps && t.Type.Surveyed && !w.changed && w.world.Cluster.Known && b.Healthy < b.Voters
}

// refusalFinding is the finding about a change that a safety rule refuses.
func refusalFinding(t *engine.Task, v world.Verdict, address string) engine.Diagnostic {
	text := ""
	var help []string
	for _, c := range v.Checks {
		if c.Holds {
			continue
		}
		if text != "" {
			text += "\n\n"
		}
		text += c.ID + ": " + c.Text
		if c.Help != "" && !slices.Contains(help, c.Help) {
			help = append(help, c.Help)
		}
	}
	for _, h := range help {
		text += "\n\n" + h
	}
	return taskFinding(t, codeRefused, "Refused", text, address, nil)
}

// planPostconditions checks the postconditions. They are certain only for values that were
// read from the live system.
func (w *planWalk) planPostconditions(t *engine.Task, e *Entry, s *engine.Scope, results cty.Value) error {
	awaits := t.Type.Waits(e.Args)
	if len(t.Post) == 0 && !awaits {
		return nil
	}
	later, ds := evalConditions(t, t.Post, "Postcondition failed", e.Address, s.With(func(s *engine.Scope) { s.Self = results }))
	waits := awaits || t.Retry != nil || e.ByModel || e.Later || e.Perhaps || e.Effect != engine.Read
	if ds.HasErrors() && !waits {
		return w.stopPlan(nil, ds...)
	}
	if awaits || later || ds.HasErrors() {
		e.Checks = append(e.Checks, "postcondition is checked during the run")
	}
	return nil
}

package planner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
)

// planLoop plans one task with all its rounds and puts its results into s.
func (w *planWalk) planLoop(ctx context.Context, t *engine.Task, s *engine.Scope, place engine.Place, perhaps bool) (err error) {
	address := w.prefix + "task." + t.Name
	defer evaluate.OnPanic(t, address, func(d engine.Diagnostic) { err = w.stopPlan(nil, d) })
	w.position().KeepChoices(s)
	rs, known, ds := evaluate.ResumedRounds(t, address, s, w.past.Loops[address])
	if err := w.stopOnErrors(ds); err != nil {
		return err
	}
	if !known {
		w.planUnknownRounds(t, s, place, perhaps)
		s.Tasks[t.Name] = evaluate.UnknownTaskResults(t)
		return nil
	}
	if len(rs) == 0 {
		d := evaluate.TaskFinding(t, outcome.CodeLoop, "Nothing to do", "The list is empty, so the task does not run.", address, loopOf(t))
		w.plan.Notes = append(w.plan.Notes, asWarning(d))
	}
	w.observeTogether(ctx, t, rs, s, place)
	defer clear(w.observed)
	results := map[string]cty.Value{}
	var keys []string
	outer, width := w.alongside, parallelRounds(t, s)
	defer func() { w.alongside = outer }()
	var firsts []int // the first entry of each round
	var closed error
	for i, r := range rs {
		firsts = append(firsts, len(w.plan.Entries))
		if width > 1 {
			w.alongside = slices.Concat(outer, listStopped(w.plan.Entries[firsts[max(i+1-width, 0)]:]))
		}
		v, err := w.planRound(ctx, t, r, place, perhaps)
		if errors.Is(err, errClosed) && width > 1 { // a later round may have begun
			closed = cmp.Or(closed, err)
			continue
		}
		if err != nil {
			return err
		}
		if !t.Looping() {
			s.Tasks[t.Name] = v
			return nil
		}
		keys, results[r.Key] = append(keys, r.Key), v
	}
	if closed != nil {
		return closed
	}
	s.Tasks[t.Name] = evaluate.LoopResults(t, keys, results)
	return nil
}

// listStopped returns the hosts whose members these entries stop if no task fails.
func listStopped(entries []Entry) []string {
	var hosts []string
	for i := range entries {
		if e := &entries[i]; e.Verdict.Stops && e.Place == engine.InPhase {
			hosts = append(hosts, e.Host)
		}
	}
	return hosts
}

func loopOf(t *engine.Task) engine.Expr {
	if t.OnEach != nil {
		return t.OnEach
	}
	return t.ForEach
}

// planUnknownRounds adds the one entry of a loop whose rounds are known only during the
// run. Its changes are not in the model, so no later read is certain.
func (w *planWalk) planUnknownRounds(t *engine.Task, s *engine.Scope, place engine.Place, perhaps bool) {
	e := w.newEntry(t, w.prefix+"task."+t.Name+"[*]", place)
	e.Perhaps, e.Later, e.Waits = perhaps, true, w.waitsFor(loopOf(t), s)
	e.Summary = "for each element of a list"
	if e.Effect != engine.Read && e.Effect != engine.Control {
		e.Needed, w.changed = true, true
		w.advance(func(model *world.World) {
			model.Cluster.Vague = model.Cluster.Vague || t.Type.Surveyed
			model.Cluster.Uncertain = model.Cluster.Uncertain || (t.Type.Surveyed && !t.Type.KeepsMembers)
		})
	}
	if t.Call != nil {
		e.Kind, w.changed = CallEntry, true
		keeps := callKeepsMembers(t, s)
		w.advance(func(model *world.World) {
			model.Cluster.Vague = true
			model.Cluster.Uncertain = model.Cluster.Uncertain || !keeps
		})
	}
	e.hidesMembers = changesMemberList(t.Type) || (t.Call != nil && callsType(t, s, changesMemberList))
	e.hooks.isChange = evaluate.TaskMayChange(t) && !t.Type.Independent
	e.Parallel = parallelRounds(t, s)
	if t.Call != nil {
		w.noteOwnCall(t, e, s)
	} else {
		w.noteOwn(t, e)
	}
	w.plan.Entries = append(w.plan.Entries, *e)
}

// scopeOfAnyRound returns the scope for an unknown element of the task's loop.
func scopeOfAnyRound(t *engine.Task, s *engine.Scope) *engine.Scope {
	return s.With(func(s *engine.Scope) {
		if t.OnEach != nil {
			s.Target = cty.DynamicVal
		} else {
			s.Each = cty.ObjectVal(map[string]cty.Value{"key": cty.UnknownVal(cty.String), "value": cty.DynamicVal})
		}
	})
}

// bindAnyRound returns the playbook that a task calls for an unknown element of its loop; nil after an error.
func bindAnyRound(t *engine.Task, s *engine.Scope) *engine.Program {
	args, ds := t.Args.Bind(scopeOfAnyRound(t, s))
	if ds.HasErrors() {
		return nil
	}
	if called, ds := t.Call.Bind(evaluate.CallValues(args), s); !ds.HasErrors() {
		return called
	}
	return nil
}

// callKeepsMembers reports whether a playbook that is called for each element of an unknown list
// leaves the members of the cluster as they are, whatever the elements are.
func callKeepsMembers(t *engine.Task, s *engine.Scope) bool {
	called := bindAnyRound(t, s)
	if called == nil || t.OnEach != nil {
		return false
	}
	for _, ph := range called.Phases {
		for _, inner := range slices.Concat(ph.Tasks, ph.Rescue, ph.Always) {
			changes := inner.Type.Effect == engine.Change || inner.Type.Effect == engine.Destroy
			mayChangeMembers := changes && !inner.Type.KeepsMembers && !inner.Type.Independent
			if inner.Call != nil || mayChangeMembers {
				return false
			}
		}
	}
	return true
}

func (w *planWalk) newEntry(t *engine.Task, address string, place engine.Place) *Entry {
	w.number++
	return &Entry{
		Kind: TaskEntry, Depth: w.depth, Number: w.number, Address: address, Name: address[len(w.prefix):],
		Type: t.Type.Name, Definition: t.Type, Effect: t.Type.Effect, Role: t.Type.Role, Adapts: t.Type.Adapts, Place: place,
	}
}

// planRound plans one round, appends its entry, and returns the results, status
// included.
func (w *planWalk) planRound(ctx context.Context, t *engine.Task, r evaluate.Round, place engine.Place, perhaps bool) (cty.Value, error) {
	if w.resumed != nil {
		return w.planPastRound(ctx, t, r, place, perhaps)
	}
	return w.planFreshRound(ctx, t, r, place, perhaps)
}

func (w *planWalk) planFreshRound(ctx context.Context, t *engine.Task, r evaluate.Round, place engine.Place, perhaps bool) (_ cty.Value, err error) {
	defer evaluate.OnPanic(t, r.Address, func(d engine.Diagnostic) { err = w.stopPlan(nil, d) })
	e := w.newEntry(t, r.Address, place)
	host, s, hostKnown, hds := evaluate.TargetHost(t, r.Scope)
	e.Host, e.Perhaps = host, perhaps
	e.Timeout, e.Parallel = plannedTimeout(t, s), parallelRounds(t, s)
	_, isLeftOpen := w.past.LeftOpen(r.Address) // a task that was begun is always finished
	if err := w.position().Conditions(t, r.Address, place, s).Err(); err != nil && !isLeftOpen {
		return cty.NilVal, w.refuseDecided(err, t, r.Address, t.When)
	}
	if t.When != nil && !isLeftOpen {
		v, ds := evaluate.When(t, place, s)
		if err := w.stopOnErrors(ds); err != nil {
			return cty.NilVal, err
		}
		switch b, known := evaluate.Bool(v); {
		case !known:
			e.Perhaps = true
		case !b:
			e.Skipped, e.Perhaps = true, false
			e.templates = judgeSkippedTemplates(t)
			e.Results = evaluate.NullResults(t, outcome.Skipped)
			w.plan.Entries = append(w.plan.Entries, *e)
			return e.Results, nil
		}
	}
	if err := w.stopOnErrors(hds); err != nil {
		return cty.NilVal, err
	}
	args, ds := evaluate.BindArguments(t, s)
	if err := w.stopOnErrors(ds); err != nil {
		return cty.NilVal, err
	}
	if err := w.stopOnErrors(evaluate.ArgumentFinding(t, t.Type.Check(args), r.Address)); err != nil {
		return cty.NilVal, err
	}
	e.Args, e.Effect = args, t.Type.EffectOf(args)
	w.noteWaits(t, e, s)
	later, ds := evaluate.Conditions(t, t.Pre, "Precondition failed", r.Address, s)
	if err := w.stopOnErrors(ds); err != nil {
		return cty.NilVal, err
	}
	if later {
		e.Checks = append(e.Checks, "precondition is checked during the run")
	}
	mayFail := evaluate.MayIgnoreErrors(t, args)
	if mayFail {
		e.Checks = append(e.Checks, "a failure is only a warning")
	}
	if (e.Perhaps || mayFail) && !perhaps {
		defer w.beginDoubt()()
	}
	v, err := w.planByRole(ctx, t, e, s, hostKnown)
	if err != nil {
		return cty.NilVal, err
	}
	if mayFail || (e.Perhaps && place == engine.InPhase) {
		v = maybeResults(v)
	}
	return v, nil
}

// noteWaits notes which tasks the entry's arguments wait for.
func (w *planWalk) noteWaits(t *engine.Task, e *Entry, s *engine.Scope) {
	if e.Args.IsWhollyKnown() {
		return
	}
	for _, a := range t.Type.Args {
		e.Waits = lists.AppendNew(e.Waits, w.waitsFor(t.Args.Expr(a.Name), s)...)
	}
}

// maybeResults returns the results of a task that may be skipped: known values hold only if
// it runs.
func maybeResults(v cty.Value) cty.Value {
	attrs := map[string]cty.Value{}
	for name, ty := range v.Type().AttributeTypes() {
		attrs[name] = cty.UnknownVal(ty)
	}
	return cty.ObjectVal(attrs)
}

func (w *planWalk) planByRole(ctx context.Context, t *engine.Task, e *Entry, s *engine.Scope, hostKnown bool) (cty.Value, error) {
	switch t.Type.Role {
	case engine.Assert:
		return w.planAssert(t, e, s)
	case engine.Confirm:
		return w.planConfirm(t, e, s)
	case engine.Calls:
		return w.planCall(ctx, t, e, s)
	}
	if hostKnown {
		e.LeftOut = w.env.Containment.WhyLeftOut(w.program, t.Type, e.Host, e.Args)
	}
	if e.LeftOut != "" {
		t = evaluate.LeaveOut(t)
	}
	return w.planTask(ctx, t, e, s, hostKnown)
}

func (w *planWalk) planConfirm(t *engine.Task, e *Entry, s *engine.Scope) (cty.Value, error) {
	e.Summary = "asks the operator"
	if msg, _ := e.Args.GetAttr("message").Unmark(); msg.IsKnown() && !msg.IsNull() {
		e.Summary = prose.OneLine(msg.AsString())
	}
	if typed, _ := e.Args.GetAttr("typed").Unmark(); !typed.IsKnown() {
		e.Details = append(e.Details, engine.Detail{Name: "to be typed", Value: "known during the run"})
	} else if !typed.IsNull() {
		e.Details = append(e.Details, engine.Detail{Name: "to be typed", Value: typed.AsString()})
	}
	if name, isSet := evaluate.FindAskedBefore(e.Args); isSet {
		if _, isEarlier := s.Tasks[name]; !isEarlier {
			err := &engine.ArgError{Arg: evaluate.AskBefore, Text: fmt.Sprintf("No earlier task has the name %q. Write only the name, without \"task.\".", name)}
			return cty.NilVal, w.stopPlan(nil, evaluate.ArgumentFinding(t, err, e.Address)...)
		}
		e.Details = append(e.Details, engine.Detail{Name: "precedes", Value: "task." + name})
	}
	isAsked := !e.Perhaps && !w.past.Answers[e.Address].Yes
	w.asksAnew = w.asksAnew || (isAsked && evaluate.MayCover(e.Args))
	w.noteOwn(t, e)
	w.plan.Entries = append(w.plan.Entries, *e)
	return evaluate.WithStatus(evaluate.WithConfirmation(evaluate.PlannedResults(t), e.Args), outcome.OK), nil
}

func (w *planWalk) planAssert(t *engine.Task, e *Entry, s *engine.Scope) (cty.Value, error) {
	holds, known := evaluate.Bool(e.Args.GetAttr("condition"))
	switch {
	case !known:
		e.Summary, e.Later = "checked during the run", true
	case !holds:
		return cty.NilVal, w.stopPlan(nil, evaluate.AssertFinding(t, e.Args, e.Address, s))
	default:
		e.Summary = "holds"
	}
	w.plan.Entries = append(w.plan.Entries, *e)
	return evaluate.WithStatus(cty.EmptyObjectVal, outcome.OK), nil
}

func (w *planWalk) planCall(ctx context.Context, t *engine.Task, e *Entry, s *engine.Scope) (cty.Value, error) {
	program, ds := evaluate.BindCall(t, e.Args, s)
	if err := w.stopOnErrors(ds); err != nil {
		return cty.NilVal, err
	}
	if evaluate.IsWayBack(t) && e.Perhaps {
		return w.summarizeWayBack(t, e), nil
	}
	e.Kind, e.Summary = CallEntry, t.Call.Source
	w.plan.Entries = append(w.plan.Entries, *e)
	inner := planWalk{
		planner: w.planner, program: program, prefix: e.Address + "/", depth: w.depth + 1, perhaps: e.Perhaps, inWayBack: w.inWayBack,
		caller: w.position().Call(t, e.Place),
	}
	is := evaluate.NewScope(w.env.Identity)
	if err := inner.planPhases(ctx, is); err != nil {
		return cty.NilVal, err
	}
	outs, err := inner.planOutputs(is)
	if err != nil {
		return cty.NilVal, err
	}
	return evaluate.WithStatus(OutputsValue(outs), outcome.OK), nil
}

// OutputsValue is the outputs of a called playbook as results of the call.
func OutputsValue(outs []PlannedOutput) cty.Value {
	attrs := map[string]cty.Value{}
	for _, o := range outs {
		attrs[o.Name] = o.Value
		if o.Sensitive {
			attrs[o.Name] = o.Value.Mark(engine.Sensitive)
		}
	}
	return cty.ObjectVal(attrs)
}

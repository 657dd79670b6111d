package runs

import (
	"errors"
	"fmt"
	"strings"

	"github.com/zclconf/go-cty/cty"
	ctyjson "github.com/zclconf/go-cty/cty/json"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/event"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/internal/planner"
	"github.com/etcdplay/etcdplay/engine/internal/redact"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/secret"
	"github.com/etcdplay/etcdplay/engine/world"
)

// newEvent returns an event about the task, after f has completed it.
func (x *taskRun) newEvent(kind EventKind, f func(*Event)) Event {
	e := Event{
		Kind: kind, Phase: x.ph.Name, Place: x.place, Address: x.address, Type: x.t.Type.Name,
		Effect: x.effect, Host: x.host, Attempt: x.attempt,
	}
	f(&e)
	return e
}

// emitStart reports that the task begins, once.
func (x *taskRun) emitStart(planned engine.Planned) {
	if x.shown {
		return
	}
	x.shown = true
	kind := TaskEntry
	if x.t.Call != nil {
		kind = CallEntry
	}
	if e := x.planned[x.address]; e != nil && e.Own { // the plan has named it
		planned.Action = e.Action
	}
	name := x.address[len(x.prefix):]
	if x.inHook() {
		name = x.address
	}
	x.emit(x.newEvent(TaskStart, func(e *Event) {
		e.Entry = &Entry{
			Kind: kind, Address: x.address, Name: name, Type: x.t.Type.Name,
			Effect: x.effect, Role: x.t.Type.Role, Host: x.host, Place: x.place, Needed: planned.Needed,
			Summary: planned.Summary, Action: planned.Action, Also: planned.Also, IsPreparation: planned.IsPreparation,
			Details: planner.MaskDetails(planned.Details), Diff: planned.Diff, Diffs: planned.Diffs, Args: x.args,
		}
		redact.MaskEntry(x.scrub, x.t.Type, e.Entry)
		e.Message = e.Entry.Summary
	}))
}

// emitFailed reports how the task failed. For a call, the task in the called playbook has
// already reported the reason.
func (x *taskRun) emitFailed(te *taskError) {
	x.emit(x.newEvent(TaskEnd, func(e *Event) {
		e.Status, e.Elapsed, e.Message = outcome.StatusOf(te.err), x.env.now().Sub(x.began), te.cause()
		if te.address == x.address && !errors.Is(te.err, errNotStarted) {
			e.Diagnostics = te.ds
		}
	}))
}

// explainFailure returns the findings of a task's error, with its place in the playbook.
func (x *taskRun) explainFailure(te *taskError) engine.Diagnostics {
	ds := te.ds
	var refusal *world.Refusal
	switch {
	case ds.HasErrors():
	case errors.As(te.err, &refusal):
		ds = engine.Diagnostics{evaluate.RefusalFinding(x.t, world.Verdict{Checks: refusal.Failed}, x.address)}
	default:
		code, summary := outcome.CodeTask, "Task failed"
		switch outcome.StatusOf(te.err) {
		case Refused:
			code, summary = outcome.CodeDrift, "Changed since the plan"
			if errors.Is(te.err, errLostResult) {
				summary = "A result is lost"
			} else if errors.Is(te.err, errObstacleAhead) {
				summary = "A later task would fail"
			}
		case UnknownEnd:
			code, summary = outcome.CodeEffect, "Effect unknown"
		case Interrupted:
			summary = "Interrupted"
		}
		silent := false
		if ExitCode(te.err) == ExitUnreachable {
			code, summary = outcome.CodeUnreachable, evaluate.RefusalSummary(te.err)
			if silent = !errors.Is(te.err, conn.ErrRefused); silent {
				summary = evaluate.Unreachable
			}
		}
		cause, words, _ := strings.Cut(strings.TrimSpace(te.err.Error()), "\n")
		text := evaluate.Sentence(cause)
		if silent {
			text += evaluate.PurposeOf(x.t)
		}
		d := evaluate.TaskFinding(x.t, code, summary, text, x.address, nil)
		for line := range strings.Lines(strings.TrimSpace(words)) {
			d.Notes = append(d.Notes, strings.TrimSpace(line))
		}
		d.Notes = append(d.Notes, x.listOutputTail(te.err)...)
		ds = engine.Diagnostics{d}
	}
	if x.host != "" {
		d := ds[0]
		d.Notes = append([]string{"on host " + x.host}, d.Notes...)
		ds = append(engine.Diagnostics{d}, ds[1:]...)
	}
	return ds
}

// recordDone records the task's end. The task is reported as done only after that.
func (x *taskRun) recordDone(results cty.Value, status Status, after *world.Budget, advance func(*world.World)) error {
	v, err := x.encodeResults(results)
	if err != nil {
		return err
	}
	line := history.DoneLine{
		T: "done", Task: x.address, Type: x.t.Type.Name, Effect: x.effect, Host: x.host, Phase: x.ph.Name,
		Place: x.place, Status: status, How: x.how, Changed: x.changed, Attempt: x.attempt, Results: v,
		Elapsed: x.env.now().Sub(x.began), Budget: after, At: x.env.now(), Message: x.message,
	}
	isShared := x.env.Fleet.Mirror != nil // readers of that store could try passwords
	if !isShared {
		line.SumLost(results)
	}
	if x.isChange() {
		tearPoint("P6 "+x.address, func() { _ = x.journal.Tear(line) })
	}
	if err := x.recordWithMembers(line, advance); err != nil {
		x.emit(x.newEvent(Finding, func(e *Event) {
			e.Message = "the task is done, but the run journal could not be written"
			e.Diagnostics = engine.Diagnostics{evaluate.TaskFinding(x.t, outcome.CodeJournal, "Run journal not written",
				"The task is done, but the run journal could not be written: "+prose.OneLine(err.Error())+". Fix the cause, then resume the run. "+
					"Resuming checks the task's effect on the live system.",
				x.address, nil)}
		}))
		return err
	}
	if x.isChange() {
		killPoint("P7 " + x.address)
	}
	return nil
}

func (x *taskRun) recordWithMembers(line history.DoneLine, advance func(*world.World)) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	line.Members = x.membersAfter(advance)
	x.effects.told[x.address] = true
	return x.recordLocked(line)
}

// encodeResults returns what the run journal keeps of the task's results.
func (x *taskRun) encodeResults(results cty.Value) (journal.Value, error) {
	v, err := journal.Encode(redact.MarkResults(x.scrub, x.t.Type, x.markUnstored(results)))
	if err != nil {
		return v, fmt.Errorf("its results cannot be recorded: %w", err)
	}
	return v, nil
}

// markUnstored marks the results that the run journal has to leave out, although they are not sensitive values: the
// sources of secrets, and lost results.
func (x *taskRun) markUnstored(results cty.Value) cty.Value {
	attrs := evaluate.Attributes(evaluate.MarkWithheld(x.t, results))
	for _, name := range evaluate.ListUnknown(results) {
		attrs[name] = cty.NullVal(attrs[name].Type()).Mark(engine.Sensitive)
	}
	return cty.ObjectVal(attrs)
}

// checkPostconditions evaluates the postconditions. isOpen says that one has no value.
func (x *taskRun) checkPostconditions(results cty.Value) (isOpen bool, ds engine.Diagnostics) {
	s := x.scope.With(func(s *engine.Scope) { s.Self = evaluate.WithStatus(results, OK) })
	return evaluate.Conditions(x.t, x.t.Post, "Postcondition failed", x.address, s)
}

// finishTask does what follows the task's results: postconditions, the journal, the event.
// advance applies the effect to the model; nil if there is none.
func (x *taskRun) finishTask(results cty.Value, advance func(*world.World)) (cty.Value, error) {
	if x.leftOut != "" {
		x.how, x.changed = LeftOut, false
	}
	x.keepResults(results)
	results = evaluate.WithStatus(results, OK)
	hasLost := !results.IsWhollyKnown()
	if hasLost && !x.t.Type.IsCommand() && x.t.Call == nil {
		return cty.NilVal, fmt.Errorf("a task of type %s returned an unknown result", x.t.Type.Name)
	}
	var before, after *world.Budget
	if advance != nil {
		before, after = x.advanceModel(advance)
	}
	x.noteCommand()
	if x.isUntilLost(results) {
		x.warn(engine.Diagnostic{
			Severity: engine.Warning, Summary: "A retry condition was not checked",
			Detail: "The until condition of " + x.address + " needs a lost result. Check the task's effect manually.",
		})
	}
	isOpen, ds := x.checkPostconditions(results)
	switch {
	case ds.HasErrors() || !isOpen:
	case hasLost:
		x.warn(engine.Diagnostic{
			Severity: engine.Warning, Summary: "A postcondition was not checked",
			Detail: "The postcondition of " + x.address + " needs a lost result. Check the task's effect manually.",
		})
	default:
		why := x.explainUnknown("the condition", evaluate.ListExpressions(x.t)...)
		ds = engine.Diagnostics{evaluate.TaskFinding(x.t, CodeCondition, "Postcondition failed", evaluate.Sentence(why.Error()), x.address, nil)}
	}
	if ds.HasErrors() {
		if err := x.recordFailure(history.EffectThere, ds, advance); err != nil {
			return cty.NilVal, err
		}
		return cty.NilVal, ds
	}
	if x.t.Type.Purpose == engine.Informs {
		x.inform()
	}
	if err := x.recordDone(results, OK, after, advance); err != nil {
		return cty.NilVal, err
	}
	x.emitDone(before, after)
	return results, nil
}

// noteCommand notes that the task has run a command, if it has. A command may have changed anything.
func (x *taskRun) noteCommand() {
	if x.changed && x.isChange() && evaluate.RunsCommand(x.t.Type) && !x.inHook() {
		x.mu.Lock()
		x.opaque = true
		x.mu.Unlock()
	}
}

// inform shows the task's message. That precedes its record, so a crash may repeat the message, but cannot lose it.
func (x *taskRun) inform() {
	text := x.scrub.String(redact.Derived(x.scrub, x.plain.GetAttr("msg").AsString()))
	x.message = strings.TrimSpace(evaluate.Printable(secret.MaskFile(text)))
	x.emit(event.Inform(x.newEvent(Finding, func(*Event) {}), x.message))
}

func (x *taskRun) emitDone(before, after *world.Budget) {
	x.emit(x.newEvent(TaskEnd, func(e *Event) {
		e.Status, e.How, e.Changed, e.Elapsed = OK, x.how, x.changed, x.env.now().Sub(x.began)
		e.Before, e.After = before, after
	}))
}

// recordFailure records that an attempt failed, and what is known about its effect. advance applies that effect to a
// model; nil if there is none.
func (x *taskRun) recordFailure(effect history.FailEffect, cause error, advance func(*world.World)) error {
	line := history.FailLine{
		T: "fail", Task: x.address, Host: x.host, Effect: effect, Message: x.describeWithOutput(cause), At: x.env.now(),
		Killed: evaluate.RunsCommand(x.t.Type) && errors.Is(cause, conn.ErrKilled) && errors.Is(cause, engine.ErrBlind),
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	line.Members = x.membersAfter(advance)
	return x.recordLocked(line)
}

// isChange reports whether the task may change anything outside the run.
func (x *taskRun) isChange() bool { return x.effect == engine.Change || x.effect == engine.Destroy }

// plainSigns undoes the escapes that Go's JSON encoder makes for HTML.
var plainSigns = strings.NewReplacer(`\u003c`, "<", `\u003e`, ">", `\u0026`, "&")

// format returns a value for a message: as JSON, shortened, with sensitive values hidden.
func (r *runner) format(v cty.Value) string {
	if v.ContainsMarked() {
		return secret.Masked
	}
	if !v.IsWhollyKnown() {
		return "(not known)"
	}
	b, err := ctyjson.Marshal(v, v.Type())
	if err != nil {
		return v.Type().FriendlyName()
	}
	return prose.Shorten(r.scrub.String(redact.Derived(r.scrub, plainSigns.Replace(string(b)))), 120)
}

package runs

import (
	"context"
	"errors"
	"fmt"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/planner"
	"github.com/etcdplay/etcdplay/engine/prose"
)

func (x *taskRun) runByRole(ctx context.Context) (cty.Value, error) {
	switch x.t.Type.Role {
	case engine.Assert:
		return x.runAssert()
	case engine.Confirm:
		return x.runConfirm(ctx)
	case engine.Calls:
		return x.runCall(ctx)
	}
	return x.runAttempts(ctx)
}

func (x *taskRun) runAssert() (cty.Value, error) {
	x.emitStart(engine.Planned{})
	holds, known := evaluate.Bool(x.plain.GetAttr("condition"))
	if !known || !holds {
		return cty.NilVal, engine.Diagnostics{evaluate.AssertFinding(x.t, x.args, x.address, x.scope)}
	}
	return x.finishTask(cty.EmptyObjectVal, nil)
}

// runConfirm asks the operator. A yes that an earlier process has recorded holds.
func (x *taskRun) runConfirm(ctx context.Context) (cty.Value, error) {
	message, typed := x.plain.GetAttr("message").AsString(), ""
	if v := x.plain.GetAttr("typed"); !v.IsNull() {
		typed = v.AsString()
	}
	x.emitStart(engine.Planned{Summary: prose.OneLine(message)})
	q := Question{Address: x.address, Text: x.scrub.String(message), Typed: typed}
	x.mu.Lock()
	a, known := x.state.Answers[x.address]
	x.mu.Unlock()
	saidYes := known && a.Question == q.Text && a.Yes
	textMatches := typed == "" || a.Answer == typed
	if !saidYes || !textMatches {
		var err error
		if a, err = x.askOperator(ctx, x.address, q); err != nil {
			return cty.NilVal, x.adviseOnTyped(err, typed)
		}
		if a.Yes && typed != "" {
			if err := x.recordOverride(fmt.Sprintf("%s: %q was typed", x.address, typed)); err != nil {
				return cty.NilVal, err
			}
		}
	}
	switch {
	case !a.Yes && typed != "":
		return cty.NilVal, fmt.Errorf("%w: %s did not type %q", ErrInterrupted, a.By, typed)
	case !a.Yes:
		return cty.NilVal, fmt.Errorf("%w: %s answered no", ErrInterrupted, a.By)
	}
	attrs := map[string]cty.Value{}
	for _, r := range x.t.Type.Results {
		attrs[r.Name] = cty.NullVal(r.Type)
	}
	attrs["answered_by"] = cty.StringVal(a.By)
	return x.finishTask(evaluate.WithConfirmation(cty.ObjectVal(attrs), x.plain), nil)
}

// adviseOnTyped adds the whole command to the error of a typed confirmation that nobody could answer. Its text may have
// become known only after the cluster was stopped.
func (x *taskRun) adviseOnTyped(err error, typed string) error {
	if typed == "" || errors.Is(err, ErrInterrupted) || errors.Is(err, ErrState) {
		return err
	}
	return fmt.Errorf("%w. To answer, run %s", err, advice.Inline("resume", x.env.Identity.ID, "--yes", "--confirm", typed))
}

// askOperator asks the operator a question and records the answer under key.
func (r *runner) askOperator(ctx context.Context, key string, q Question) (history.AnswerLine, error) {
	if r.env.Ask == nil {
		return history.AnswerLine{}, fmt.Errorf("this question needs an answer, and there is no terminal: %s", q.Text)
	}
	if err := r.record(history.AskLine{T: "ask", Task: q.Address, Question: r.scrub.String(q.Text), Typed: r.scrub.String(q.Typed), At: r.env.now()}); err != nil {
		return history.AnswerLine{}, err
	}
	answer, yes, err := r.env.Ask(ctx, q)
	if err != nil {
		return history.AnswerLine{}, err
	}
	a := history.AnswerLine{
		T: "answer", Task: key, Question: q.Text, Answer: r.scrub.String(answer),
		Yes: yes, By: r.by, At: r.env.now(),
	}
	return a, r.record(a)
}

// runCall runs the called playbook. It shares the run, the journal and the model with this
// one, but no names.
func (x *taskRun) runCall(ctx context.Context) (cty.Value, error) {
	x.emitStart(engine.Planned{Summary: x.t.Call.Source})
	w, err := x.enterCall()
	if err != nil {
		return cty.NilVal, err
	}
	if x.changesAccepted {
		if err := x.checkDoneTasks(w.program, w.prefix); err != nil {
			return cty.NilVal, engine.Tag(err, errOtherPlaybook)
		}
	}
	s := evaluate.NewScope(x.env.Identity)
	if err := w.runPhases(ctx, s); err != nil {
		return cty.NilVal, err
	}
	results, err := w.evalCallResults(s)
	if err != nil {
		return cty.NilVal, err
	}
	return x.finishTask(results, nil)
}

// enterCall returns the walk through the playbook that the task calls.
func (x *taskRun) enterCall() (*runWalk, error) {
	program, ds := evaluate.BindCall(x.t, x.args, x.scope)
	if ds.HasErrors() {
		return nil, ds
	}
	for _, in := range program.Inputs {
		x.scrub.AddValue(in.Value)
	}
	return &runWalk{runner: x.runner, program: program, prefix: x.address + "/", back: x.back, isCalledByRollback: x.rollsBack()}, nil
}

// evalCallResults returns the outputs of a called playbook as the results of its call.
func (w *runWalk) evalCallResults(s *engine.Scope) (cty.Value, error) {
	outs, err := w.evalOutputs(s)
	return planner.OutputsValue(outs), err
}

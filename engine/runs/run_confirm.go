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
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
)

func (x *taskRun) runConfirm(ctx context.Context) (cty.Value, error) {
	x.emitStart(engine.Planned{Summary: prose.OneLine(x.plain.GetAttr("message").AsString())})
	by, err := x.obtainConfirmation(ctx)
	if err != nil {
		return cty.NilVal, err
	}
	attrs := map[string]cty.Value{}
	for _, r := range x.t.Type.Results {
		attrs[r.Name] = cty.NullVal(r.Type)
	}
	attrs["answered_by"] = cty.StringVal(by)
	return x.finishTask(evaluate.WithConfirmation(cty.ObjectVal(attrs), x.plain), nil)
}

// askEarly asks the questions that want to be asked before a task that has not begun. Only the answers are recorded:
// each confirm task still runs in its place, and asks again if its question has changed by then.
func (p *runPhase) askEarly(ctx context.Context, first *engine.Task, s *engine.Scope) error {
	address := p.prefix + "task." + first.Name
	hasBegun := readState(p.runner, func(s *history.State) bool { return s.HasBegun(address) })
	if hasBegun || p.closes() {
		return nil
	}
	for _, t := range evaluate.ListQuestionsBefore(p.program, first, s) {
		x := p.newTaskRun(t, p.prefix+"task."+t.Name, engine.InPhase, s)
		if x.bindArguments() != nil { // its own run reports that
			continue
		}
		if _, err := x.obtainConfirmation(ctx); err != nil {
			return x.reportFailure(err)
		}
	}
	return nil
}

// obtainConfirmation returns who has confirmed. A recorded yes to the same question holds, also that of an earlier process.
func (x *taskRun) obtainConfirmation(ctx context.Context) (by string, err error) {
	typed := ""
	if v := x.plain.GetAttr("typed"); !v.IsNull() {
		typed = v.AsString()
	}
	q := Question{Address: x.address, Text: x.scrub.String(x.plain.GetAttr("message").AsString()), Typed: typed}
	x.mu.Lock()
	a, known := x.state.Answers[x.address]
	x.mu.Unlock()
	saidYes := known && a.Question == q.Text && a.Yes
	textMatches := typed == "" || a.Answer == typed
	if saidYes && textMatches {
		return a.By, nil
	}
	covers, err := evaluate.FindCover(x.plain)
	if err != nil {
		return "", err
	}
	a, err = x.askAndCover(ctx, x.address, q, covers)
	switch {
	case err != nil:
		return "", x.adviseOnTyped(err, typed)
	case !a.Yes && typed != "":
		return "", fmt.Errorf("%w: %s did not type %q", ErrInterrupted, a.By, typed)
	case !a.Yes:
		return "", fmt.Errorf("%w: %s answered no", ErrInterrupted, a.By)
	case typed != "":
		return a.By, x.recordOverride(fmt.Sprintf("%s: %q was typed", x.address, typed))
	}
	return a.By, nil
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
	return r.askAndCover(ctx, key, q, nil)
}

// askAndCover is askOperator for a question that may give up writes.
func (r *runner) askAndCover(ctx context.Context, key string, q Question, covers *world.Cover) (history.AnswerLine, error) {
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
		Yes: yes, By: r.by, At: r.env.now(), Covers: covers,
	}
	return a, r.record(a)
}

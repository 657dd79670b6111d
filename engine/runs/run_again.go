package runs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/next"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// The operator decides whether a command runs a second time: if it was interrupted and its effect cannot be seen, and
// if it has taken effect but the run needs its lost output.

// errPaused is in the error of a run that has stopped at a question, or while it recovered a result. No change has failed, so neither
// rescue nor a rollback follows.
var errPaused = errors.New("the run cannot continue yet")

// failOpen decides on a task if it cannot be seen whether it took effect. An abort leaves it as it is; else the
// operator is asked. Its results are those of settleOpen.
func (x *taskRun) failOpen(ctx context.Context, l history.IntentLine) (v cty.Value, settled bool, err error) {
	if x.closes() && x.place == engine.InPhase {
		return cty.NilVal, false, errLeft
	}
	if slices.Contains(x.env.AssumeDone, x.address) {
		return cty.NilVal, false, fmt.Errorf("%w: --assume-done is only for commands, such as exec and http", ErrUnknownEffect)
	}
	q := Question{Repeats: true, Text: x.address + " was started, but its result was not recorded and cannot be checked."}
	need := ""
	if x.t.Type.IsCommand() {
		if isRepeatable, _ := l.IsRepeatable(); isRepeatable {
			return cty.NilVal, false, nil
		}
		q.Done = doneAnswer
		need = x.describeNeed(x.t.Type.ResultsWithoutAnswer(x.plain))
		if x.forbidsRepetition(l) {
			q.Typed = history.RunAgainText(x.address)
		}
	}
	if need != "" {
		need = " " + need
	}
	q.Text += need + " Run it again?"
	isDone, err := x.ask(ctx, q)
	if errors.Is(err, ErrState) {
		return cty.NilVal, false, err
	}
	if err != nil {
		err = fmt.Errorf("%w: its result was not recorded and cannot be checked: %w.%s%s", ErrUnknownEffect, err, need, x.adviseOnAnswers(q))
		if x.place == engine.InPhase { // a missing answer is no reason for a rollback
			err = engine.Tag(err, errPaused)
		}
		return cty.NilVal, false, err
	}
	if !isDone {
		return cty.NilVal, false, nil
	}
	v, err = x.takeAsDone()
	return v, true, err
}

// confirmSecondRun asks before a resume repeats a command with repeatable = false that has taken effect.
func (x *taskRun) confirmSecondRun(ctx context.Context) (isDone bool, err error) {
	if !x.t.Type.IsCommand() || !x.state.IsResumed() {
		return false, nil
	}
	x.mu.Lock()
	earlier, hasRun := x.state.FindEarlierIntent(x.address)
	x.mu.Unlock()
	hasConsent := x.runsAgain || x.mayRepeat
	if !hasRun || !x.forbidsRepetition(earlier) || hasConsent || x.place != engine.InPhase {
		return false, nil
	}
	isDone, err = x.decide(ctx, "A command would run twice", Question{
		Text:  x.address + " has already run, and sets repeatable = false. It is due again, because its check has failed or a cleanup may have undone it. Run it again?",
		Typed: history.RunAgainText(x.address), Done: doneAnswer,
	})
	x.mayRepeat = err == nil && !isDone
	return isDone, err
}

// confirmDespiteEnd asks once before a change, if the hosts know that the run has ended.
func (x *taskRun) confirmDespiteEnd(ctx context.Context) error {
	if x.start.Action != next.AskFirst || !x.isChange() || x.inHook() {
		return nil
	}
	x.despiteEnd.Do(func() {
		_, x.despiteEnd.err = x.decide(ctx, x.start.Title, Question{
			Text: x.start.Reason + " Continue with " + x.address + "?", Typed: "continue the ended run",
		})
	})
	return x.despiteEnd.err
}

// answeredOnce is the answer to a question that a process asks only once.
type answeredOnce struct {
	sync.Once
	err error
}

// forbidsRepetition reports whether the task is a command with repeatable = false.
func (x *taskRun) forbidsRepetition(l history.IntentLine) bool {
	isRepeatable, isStated := l.IsRepeatable()
	return x.t.Type.IsCommand() && isStated && !isRepeatable
}

func (x *taskRun) isAssumedDone() bool {
	return readState(x.runner, func(s *history.State) bool { return s.IsAssumedDone(x.t, x.address, x.env.AssumeDone) })
}

// useAssumedDone is isAssumedDone, but true only once for each round. The operator speaks of the execution that has
// stopped. A cleanup task is due again after its phase was repeated, and then has to run.
func (x *taskRun) useAssumedDone() bool {
	if !x.isAssumedDone() {
		return false
	}
	_, wasUsed := x.assumed.LoadOrStore(x.address, true)
	return !wasUsed
}

// takeAsDone returns the results of a command that the operator has declared done.
func (x *taskRun) takeAsDone() (cty.Value, error) {
	x.emitStart(engine.Planned{Summary: "is assumed to be done"})
	results := evaluate.WithChanged(x.t.Type.ResultsWithoutAnswer(x.plain), true)
	if _, isOpen := x.openIntent(); !isOpen { // it may have finished in an earlier attempt of its phase
		results = x.withEarlierChange(x.asRepeat(engine.State{}), results)
	}
	x.isSettled = true
	x.how, x.changed, x.isDeclaredDone = Reconciled, true, true
	return results, x.recordOverride(x.address + " was declared done")
}

// checkAssumedDone refuses a name that the run has not begun. With --yes, a typing mistake would repeat the command.
func (r *runner) checkAssumedDone() error {
	for _, address := range r.env.AssumeDone {
		if r.state.HasIntent(address) {
			continue
		}
		open := cmp.Or(prose.List(slices.Sorted(maps.Keys(r.state.Open))), "none")
		return outcome.Errorf(ErrInput, "--assume-done names %s, which this run has not started. Interrupted tasks: %s", address, open)
	}
	return nil
}

// hasMissedAnswer reports whether the task is a command of this run that was found done, so that its results are not
// what the command has answered.
func (x *taskRun) hasMissedAnswer() bool {
	if !x.t.Type.IsCommand() || !x.isChange() || x.leftOut != "" || x.isDeclaredDone {
		return false
	}
	wasSent := readState(x.runner, func(s *history.State) bool { return s.WasSent(x.address) })
	return x.how == Reconciled || (x.how == Already && wasSent)
}

// mayRunAgain reports whether this walk offers to run a command for its output. An abort and an interrupted rescue
// only take changes back.
func (x *taskRun) mayRunAgain() bool {
	isRescuing := x.phaseState() == history.PhaseRescuing
	return !x.runsNothingAgain && !isRescuing && (!x.aborting || x.inHook())
}

// describeNeed says what needs the unknown ones of these results; "" if nothing does.
func (x *taskRun) describeNeed(results cty.Value) string {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.rest().DescribeNeed(x.t, x.address, evaluate.ListUnknown(results))
}

// offerToRunAgain sets x.runsAgain if the operator wants a command that has taken effect to run for its lost results.
// need says why they are needed; if it is "", there is no question.
func (x *taskRun) offerToRunAgain(ctx context.Context, results cty.Value, need string) error {
	if need == "" || !x.mayRunAgain() {
		return nil
	}
	writers := x.listWriters(evaluate.ListUnknown(results))
	if len(writers) > 0 {
		need += fmt.Sprintf(" The old result was written by %s, which will not run again if it has finished.", prose.List(writers))
	}
	isDone, err := x.decide(ctx, "A result is lost", Question{
		Text:  fmt.Sprintf("%s A task that uses a lost result fails. %s has already taken effect. Run it again?", need, x.address),
		Typed: history.RunAgainText(x.address), Done: doneAnswer,
	})
	x.runsAgain = err == nil && !isDone
	if x.runsAgain {
		x.isSettled = true
		x.noteOutdated(writers)
	}
	return err
}

// withoutAnswer returns the results of a command that hasMissedAnswer, and offers to run it again if they do not suffice.
func (x *taskRun) withoutAnswer(ctx context.Context) (cty.Value, error) {
	results := evaluate.WithChanged(x.t.Type.ResultsWithoutAnswer(x.plain), true)
	if x.runsAgain { // one answer allows one repetition
		x.runsAgain = false
		return results, nil
	}
	if x.how == Already {
		results = x.withEarlierChange(x.asRepeat(engine.State{}), results)
	}
	need := x.describeNeed(results)
	if isOpen, _ := x.checkPostconditions(results); isOpen && need == "" {
		need = "The output of the interrupted command is lost, so its postcondition cannot be checked."
	}
	if need == "" && x.isUntilLost(results) {
		need = "The output of the interrupted command is lost, so its retry condition cannot be checked."
	}
	return results, x.offerToRunAgain(ctx, results, need)
}

// runForLost runs a finished command again for its lost results, if they are needed and the operator agrees.
func (x *taskRun) runForLost(ctx context.Context, l history.DoneLine, recorded cty.Value) (cty.Value, error) {
	x.keepResults(recorded)
	err := x.offerToRunAgain(ctx, recorded, x.describeNeed(recorded))
	if err != nil || !x.runsAgain {
		return recorded, err
	}
	results, err := x.runUnfinished(ctx)
	if err != nil {
		return cty.NilVal, engine.Tag(err, errPaused)
	}
	differing, _ := l.CompareLost(results)
	if writers := x.listWriters(differing); len(writers) > 0 {
		x.warn(engine.Diagnostic{
			Severity: engine.Warning, Summary: "A sensitive result has changed",
			Detail: fmt.Sprintf("%s has returned a new %s. Check the value that was written by %s.", x.address, prose.List(differing), prose.List(writers)),
		})
	}
	return results, nil
}

// doneAnswer is Question.Done.
const doneAnswer = "done"

// ask puts a question about the task to the operator. It returns an error unless the answer is yes or q.Done.
func (x *taskRun) ask(ctx context.Context, q Question) (isDone bool, err error) {
	x.confirming.Lock()
	defer x.confirming.Unlock()
	q.Address = x.address
	a := history.AnswerLine{Answer: q.Done}
	if q.Done == "" || !x.isAssumedDone() {
		a, err = x.askOperator(ctx, x.address+" again", q)
	}
	switch {
	case err != nil:
		return false, err
	case q.Done != "" && a.Answer == q.Done:
		x.addAnswer("--assume-done", x.address)
		return true, nil
	case !a.Yes:
		return false, errors.New("the operator has answered no")
	case q.Typed != "":
		x.addAnswer("--confirm", q.Typed)
	}
	return false, nil
}

// addAnswer adds a flag to runner.answers. The caller holds runner.confirming.
func (r *runner) addAnswer(flag, value string) {
	if !slices.Contains(r.answers, value) {
		r.answers = append(r.answers, flag, value)
	}
}

// decide is ask for a question about a result. Its error has the title summary, and pauses the run.
func (x *taskRun) decide(ctx context.Context, summary string, q Question) (isDone bool, err error) {
	isDone, err = x.ask(ctx, q)
	if err == nil || errors.Is(err, ErrState) {
		return isDone, err
	}
	finding := evaluate.TaskFinding(x.t, outcome.CodeDrift, summary, q.Text+x.adviseOnAnswers(q), x.address, nil)
	return false, engine.Tag(engine.Diagnostics{finding}, errors.Join(errPaused, ErrDrift, err))
}

// adviseOnAnswers returns sentences with the commands that answer q. The commands repeat this process's earlier answers,
// because the next process will have lost the same secrets. They lack --yes, which would also answer other questions.
func (x *taskRun) adviseOnAnswers(q Question) (text string) {
	x.confirming.Lock()
	defer x.confirming.Unlock()
	resume := func(flag, value string) string {
		return advice.Inline(slices.Concat([]string{"resume", x.env.Identity.ID}, x.answers, []string{flag, value})...)
	}
	if q.Typed != "" {
		text += " To answer yes, run " + resume("--confirm", q.Typed) + "."
	}
	if q.Done != "" {
		text += " To continue without running the task again, run " + resume("--assume-done", x.address) + "."
	}
	return text
}

package runs

import (
	"context"
	"fmt"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/observe"
)

// confirmLoss has the operator accept a loss, unless that was done in this run already. Parallel rounds ask only once,
// also if the operator declines.
func (r *runner) confirmLoss(ctx context.Context, loss engine.Loss) error {
	r.confirming.Lock()
	defer r.confirming.Unlock()
	r.mu.Lock()
	mustConfirm := r.state.MustConfirm(loss)
	r.mu.Unlock()
	if !mustConfirm {
		return nil
	}
	if r.declined.typed == loss.Typed {
		return r.declined.err
	}
	defer r.lossQuestions.Add(1)
	err := r.askAboutLoss(ctx, loss)
	if err != nil {
		r.declined = declinedLoss{typed: loss.Typed, err: err}
	}
	return err
}

// declinedLoss is a confirmation that this process has asked for in vain.
type declinedLoss struct {
	typed string
	err   error
}

func (r *runner) askAboutLoss(ctx context.Context, loss engine.Loss) error {
	q := Question{Address: "the loss of " + loss.What, Text: r.scrub.String("The cluster loses " + loss.What + ". " + loss.Detail), Typed: loss.Typed}
	answer, err := r.askAndCover(ctx, history.LossKey(loss), q, loss.Covers)
	if err != nil {
		return err
	}
	if !answer.Yes {
		return fmt.Errorf("%w: %s did not type %q", ErrInterrupted, answer.By, loss.Typed)
	}
	return r.recordOverride(fmt.Sprintf("%s: %q was typed", q.Address, loss.Typed))
}

// checkLoss asks about a loss that the plan could not foresee, such as that of keys which were written since.
func (x *taskRun) checkLoss(ctx context.Context, look engine.Look) error {
	if !x.t.Type.MayLose() {
		return nil
	}
	x.mu.Lock()
	model := x.world.Clone()
	look.Consent = x.state.FindConsent(true) // a parallel round may just have got one
	x.mu.Unlock()
	defer observe.BeginOnHosts(&look, observe.LossOf(x.t.Type), observe.ForRun)()
	loss := x.t.Type.Loses(ctx, look, x.plain, model)
	defer x.clock.Pause()() // the operator may take any time to decide
	if err := x.confirmLoss(ctx, loss); err != nil {
		return x.guarded.fail(err)
	}
	return nil
}

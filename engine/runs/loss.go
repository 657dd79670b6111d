package runs

import (
	"context"
	"fmt"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/history"
)

// LaterWritesPrefix begins the confirmation for writes that a cluster has accepted while a run was interrupted.
const LaterWritesPrefix = history.LaterWritesPrefix

// confirmLoss has the operator accept a loss, unless that was done in this run already.
func (r *runner) confirmLoss(ctx context.Context, loss engine.Loss) (hasAsked bool, err error) {
	r.confirming.Lock()
	defer r.confirming.Unlock()
	r.mu.Lock()
	mustConfirm := r.past.MustConfirm(loss)
	r.mu.Unlock()
	if !mustConfirm {
		return false, nil
	}
	key := history.LossKey(loss)
	q := Question{Address: "the loss of " + loss.What, Text: r.scrub.String("The cluster loses " + loss.What + ". " + loss.Detail), Typed: loss.Typed}
	answer, err := r.askOperator(ctx, key, q)
	if err != nil {
		return true, err
	}
	if !answer.Yes {
		return true, fmt.Errorf("%w: %s did not type %q", ErrInterrupted, answer.By, loss.Typed)
	}
	r.mu.Lock()
	r.past.Answers[key] = answer
	r.mu.Unlock()
	return true, r.recordOverride(fmt.Sprintf("%s: %q was typed", q.Address, loss.Typed))
}

// checkLoss asks about a loss that the plan could not foresee, such as that of keys which were written since.
func (x *taskRun) checkLoss(ctx context.Context, look engine.Look) (hasAsked bool, err error) {
	if !x.t.Type.MayLose() {
		return false, nil
	}
	x.mu.Lock()
	model := x.world.Clone()
	x.mu.Unlock()
	return x.confirmLoss(ctx, x.t.Type.Loses(ctx, look, x.plain, model))
}

package hooks

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
)

// Ending is how the walk of a process has ended.
type Ending struct {
	Status string // for the after tasks of the run's own hooks

	HasSucceeded    bool
	IsEffectUnknown bool // of the last change
	IsHalted        bool // nothing more may be changed
}

// End ends all pairs that can end, after the last task of the process. It returns the first error of an after task.
// Report names what is left.
func (r *Runner) End(ctx context.Context, e Ending) (err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if e.IsHalted {
		return r.checkInterrupted(ctx)
	}
	if !e.IsEffectUnknown || r.process.Aborts { // else a member that serves may be about to stop
		isLastChance := r.process.Aborts || readState(r, func(s *history.State) bool { return s.End != nil })
		r.awaitStarted(ctx)
		err = r.endServed(ctx, func(l history.HookLine) bool { return isLastChance || r.mayEnd(l) })
	}
	if e.HasSucceeded {
		err = cmp.Or(err, r.dropRemoved(ctx), r.checkHooksExist())
		if err != nil {
			e.Status = string(outcome.Failed)
		}
	}
	for _, l := range r.listPairs().ListOpen() {
		if l.Host == "" && r.findHook(l) != nil && ctx.Err() == nil {
			err = cmp.Or(err, r.endPair(ctx, l, e.Status))
		}
	}
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("%w: %w", outcome.ErrInterrupted, err)
	}
	return cmp.Or(err, r.checkInterrupted(ctx))
}

// GiveUp closes all pairs without their after tasks.
func (r *Runner) GiveUp() (err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, l := range r.listPairs().ListOpen() {
		err = cmp.Or(err, r.dropPair(l, "hooks are skipped"))
	}
	return err
}

// checkInterrupted returns ErrInterrupted if the run was stopped at once, and after tasks are left.
func (r *Runner) checkInterrupted(ctx context.Context) error {
	if ctx.Err() != nil && len(r.listPairs().ListLeft()) > 0 {
		return outcome.ErrInterrupted
	}
	return nil
}

// checkHooksExist fails if an open pair has after tasks, and the inventory no longer has its hook.
func (r *Runner) checkHooksExist() error {
	for _, l := range r.listPairs().ListOpen() {
		if l.Owes && !r.process.SkipsHooks && r.findHook(l) == nil {
			return fmt.Errorf("%s is unfinished, and the inventory no longer has it. %s", l.Use(), r.adviseOnLostHook())
		}
	}
	return nil
}

// Report warns of the after tasks that this process leaves, and returns their hooks. isClosed says that the run is over.
func (r *Runner) Report(isEffectUnknown, isClosed bool) []history.LeftHook {
	r.mu.Lock()
	defer r.mu.Unlock()
	var lines []string
	pairs := r.listPairs()
	for _, l := range pairs {
		if l.IsOpen() && l.Owes {
			lines = append(lines, fmt.Sprintf("The after tasks of %s are not done: %s.", l.Use(), r.whyLeft(l, isEffectUnknown)))
		}
	}
	if len(lines) > 0 {
		r.warn("Hooks are unfinished", strings.Join(lines, "\n")+"\n\n"+history.AdviseOnHooks(r.process.Identity.ID, isClosed))
	}
	return pairs.ListLeft()
}

func (r *Runner) whyLeft(l history.HookLine, isEffectUnknown bool) string {
	switch unserved := r.progressOf(l).unserved; {
	case r.process.SkipsHooks:
		return "hooks are skipped"
	case r.findHook(l) == nil:
		return "the inventory no longer has this hook"
	case unserved != "":
		return unserved
	case r.hasFailedToEnd(l):
		return "one of them has failed"
	case isEffectUnknown:
		return "it is not known whether the last change took effect"
	}
	return "the run has stopped before them"
}

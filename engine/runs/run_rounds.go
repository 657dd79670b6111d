package runs

import (
	"context"
	"errors"
	"sync"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/next"
)

// runRounds runs the rounds, width at a time. After a failure no further one is begun, and
// running ones are notified and waited for; with keep_going, only after one that concerns all.
// The error is that of the first round, in order, that did not fail as a consequence of another.
func (p *runPhase) runRounds(ctx context.Context, t *engine.Task, rs []evaluate.Round, place engine.Place, width int) (map[string]cty.Value, error) {
	values, errs := make([]cty.Value, len(rs)), make([]error, len(rs))
	var wg sync.WaitGroup
	others, failed := context.WithCancel(context.Background())
	defer failed()
	slots := make(chan struct{}, width)
	guarded := groupGuards(t, len(rs), width)
	hasEnded := false // no further round begins
	for i, r := range rs {
		slots <- struct{}{}
		hasEnded = hasEnded || others.Err() != nil
		if !hasEnded && place == engine.InPhase {
			errs[i] = p.refuseToBegin(t, r.Address)
			hasEnded = errs[i] != nil
		}
		// Parallel rounds begin in any order, so an abort may have to settle a round behind one that has not begun.
		mustSettle := width > 1 && place == engine.InPhase && p.closes() && p.decideRound(t, r.Address, place).Action != next.Close
		if hasEnded && !mustSettle {
			guarded[i].arrive(engine.ErrOthers)
			<-slots
			continue
		}
		wg.Go(func() {
			defer func() { <-slots }()
			x := p.newTaskRun(t, r.Address, place, r.Scope)
			x.others, x.guarded = others.Done(), guarded[i]
			values[i], errs[i] = x.runOrRestore(ctx)
			x.guarded.arrive(errs[i])
			if errs[i] != nil && !(t.KeepGoing && concernsRoundAlone(errs[i])) {
				failed()
			}
		})
	}
	wg.Wait()
	results := map[string]cty.Value{}
	var first error
	for i, r := range rs {
		if values[i] == cty.NilVal {
			values[i] = p.resultsOfOmitted(t, r.Address)
		}
		results[r.Key] = values[i]
		if first == nil || (errs[i] != nil && isConsequence(first) && !isConsequence(errs[i])) {
			first = errs[i]
		}
	}
	return results, first
}

// resultsOfOmitted returns the results of a round that this process has not begun. An earlier process may have run it.
func (p *runPhase) resultsOfOmitted(t *engine.Task, address string) cty.Value {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.state.WasReached(address) {
		return evaluate.NullResults(t, Skipped)
	}
	v, err := p.state.RecordedResults(t, address)
	if err != nil { // the round may have had any effect
		return evaluate.NullResults(t, Failed)
	}
	return v
}

// refuseToBegin returns the error of a round of a phase that does not begin, because the run is aborted or stopped.
func (p *runPhase) refuseToBegin(t *engine.Task, address string) error {
	switch action := p.decideRound(t, address, engine.InPhase).Action; {
	case action == next.Restore, action == next.ReadAgain, action == next.Provide:
		return nil
	case action == next.Close:
		return errAborted
	case p.stopping():
		return ErrInterrupted
	}
	return nil
}

func (w *runWalk) decideRound(t *engine.Task, address string, place engine.Place) next.Decision {
	return decide(w, func(w next.Walk) next.Decision { return w.Round(t, address, place) })
}

// concernsRoundAlone reports whether the other rounds may still be run after err.
func concernsRoundAlone(err error) bool {
	switch ExitCode(err) {
	case ExitState, ExitLocked, ExitInterrupted:
		return false
	}
	return driftFindings(err) == nil && !errors.Is(err, errAborted) && !errors.Is(err, errGone)
}

// isConsequence reports whether a round failed only because another one did, or because the run is aborted.
func isConsequence(err error) bool {
	isOnlyAborted := errors.Is(err, errAborted) && !errors.Is(err, ErrUnknownEffect)
	return errors.Is(err, errGone) || errors.Is(err, engine.ErrOthers) || isOnlyAborted
}

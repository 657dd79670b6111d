package runs

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// judgeOpenCommands returns the error with which an abort leaves the phase's tasks. A command that was killed is like
// one that has failed, so the cleanup follows it. No cleanup runs while any round of a command may still be running.
func (p *runPhase) judgeOpenCommands(err error) error {
	if !p.closes() {
		return err
	}
	isAnyRunning, isCommandRunning := false, false
	for _, t := range p.ph.Tasks {
		if p.state.MayBeRunning(p.prefix + "task." + t.Name) {
			isAnyRunning = true
			isCommandRunning = isCommandRunning || t.Type.Opaque
		}
	}
	switch {
	case errors.Is(err, errLeft) && !isAnyRunning:
		return errAborted
	case errors.Is(err, errAborted) && isCommandRunning:
		return errLeft
	case isCommandRunning: // for example, its host does not answer
		return engine.Tag(err, ErrUnknownEffect)
	}
	return err
}

// closeDespite reports whether an abort closes the run although err has kept it from its cleanup. The cause may be
// temporary, and a closed run cannot be cleaned up any more. So only an abort that follows a failed one does that.
func (w *runWalk) closeDespite(ctx context.Context, err error) bool {
	isStopped := ctx.Err() != nil || errors.Is(err, ErrInterrupted)
	hasRollbackFailed := w.state.WayBack.FailedAbort == w.state.ProcessCount // see keepOpen
	if isStopped || hasRollbackFailed || errors.Is(err, ErrState) || w.lostLease(ctx, err) {
		return false
	}
	if !w.hasLastAbortFailed() {
		w.warn(engine.Diagnostic{
			Severity: engine.Warning, Summary: "The run stays open",
			Detail: "The abort has failed, so the run was not closed. Fix the cause if you can. A second " + advice.Inline("abort", w.env.Identity.ID) +
				" tries again, and closes the run even if it has to skip the cleanup.",
		})
		return false
	}
	w.noteSkipped(evaluate.Sentence("the abort has failed again: "+prose.OneLine(err.Error())), w.listUnreachedCleanup()...)
	return true
}

// hasLastAbortFailed reports whether the process before this one was an abort that ended with an error of its own.
func (r *runner) hasLastAbortFailed() bool {
	operation, stop := r.state.PreviousProcess()
	if stop == nil {
		return false
	}
	wasStopped := stop.Exit == ExitInterrupted || stop.Exit == ExitLocked
	return operation == "abort" && !wasStopped
}

// listUnreachedCleanup returns the cleanup that the run still owes. The tasks of a called playbook are not known
// without the arguments of its call, so the call is named instead.
func (w *runWalk) listUnreachedCleanup() (names []string) {
	for i, ph := range w.program.Phases {
		key := w.phaseKey(i)
		if w.state.Phases[key].State == history.PhaseBegun || w.state.HasUnfinishedRescue(ph, w.prefix, key) {
			names = append(names, w.listCleanup(ph, evaluate.NewScope(w.env.Identity))...)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(w.state.Phases)) {
		state, call := w.state.Phases[key].State, evaluate.CallPath(key)
		isUnfinished := state != history.PhaseOK && state != history.PhaseSkipped
		if isUnfinished && call != "" && !IsHook(key) {
			names = append(names, "any cleanup within "+strings.TrimSuffix(call, "/"))
		}
	}
	t, first := evaluate.FindWayBack(w.program)
	if t != nil && w.state.HasEntered(w.phaseKey(first)) && w.state.WayBack.State != history.WayBackDone {
		names = append(names, w.prefix+"task."+t.Name)
	}
	return names
}

// listCleanup returns the unfinished tasks of rescue and always that could change something. It leaves out those whose
// condition is false however the phase has ended, because the operator is told to do their work.
func (w *runWalk) listCleanup(ph *engine.Phase, s *engine.Scope) (addresses []string) {
	s = w.scopeAfterAnyEnd(ph, s)
	for _, t := range slices.Concat(ph.Rescue, ph.Always) {
		address := w.prefix + "task." + t.Name
		rounds, isKnown := evaluate.ListPossibleRounds(t, address, s)
		isRuledOut := evaluate.IsNeverTrue(t.When, s) || (isKnown && len(rounds) == 0)
		isDue := !w.state.IsDone(address) && !isRuledOut
		if isDue && evaluate.TaskMayChange(t) && !evaluate.IsWayBack(t) {
			addresses = append(addresses, address)
		}
	}
	return addresses
}

// scopeAfterAnyEnd returns a copy of s in which the results of the open phase, and those that s lacks, are unknown.
// Only the keys of the loops that have begun are certain.
func (w *runWalk) scopeAfterAnyEnd(open *engine.Phase, s *engine.Scope) *engine.Scope {
	s = evaluate.AfterUnknownError(s)
	for _, ph := range w.program.Phases {
		for _, t := range slices.Concat(ph.Tasks, ph.Rescue, ph.Always) {
			if _, hasResults := s.Tasks[t.Name]; !hasResults || ph == open {
				s.Tasks[t.Name] = w.state.OpenResults(w.prefix, t)
			}
		}
	}
	return s
}

// noteSkippedCleanup notes that the phase ends without its cleanup.
func (p *runPhase) noteSkippedCleanup(s *engine.Scope) {
	if !p.aborting {
		return
	}
	why := "Their phase could not be finished."
	if open := slices.Sorted(maps.Keys(p.state.Open)); len(open) > 0 {
		why = "It is not known whether " + strings.Join(open, ", ") + " has ended or taken effect."
	}
	p.noteSkipped(why, p.listCleanup(p.ph, s)...)
}

// noteUnevaluated notes a cleanup task as skipped if err says that one of its expressions has no usable value.
func (p *runPhase) noteUnevaluated(t *engine.Task, err error) {
	te, ok := errors.AsType[*taskError](err)
	if !ok || te.wasStarted || !p.closes() {
		return
	}
	hasFalseCondition := slices.ContainsFunc(te.ds, func(d engine.Diagnostic) bool { return d.Code == CodeCondition })
	if !hasFalseCondition {
		p.noteSkipped(evaluate.Sentence("an expression of "+te.address+" cannot be evaluated: "+te.cause()), p.prefix+"task."+t.Name)
	}
}

// noteForgottenCleanup notes the failed always tasks of called playbooks that the abort has not come to. Once the
// caller's phase has run its own cleanup, the call counts as not run.
func (r *runner) noteForgottenCleanup() {
	forgotten := lists.Filter(r.state.ListFailedAlways(), func(address string) bool {
		_, hasRun := r.results[address]
		isNamed := evaluate.BelongsTo(address, slices.Concat(r.owing, r.skipped))
		return CallPath(address) != "" && !hasRun && !isNamed
	})
	r.noteSkipped("They have failed in a called playbook that the run has since left.", forgotten...)
}

// noteSkipped notes cleanup tasks that were not run. why is a sentence.
func (r *runner) noteSkipped(why string, tasks ...string) {
	if len(tasks) == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.skipped = lists.AppendNew(r.skipped, tasks...)
	r.whySkipped = lists.AppendNew(r.whySkipped, r.scrub.String(why))
}

// explainSkippedCleanup returns nil if the abort has skipped no cleanup.
func (r *runner) explainSkippedCleanup() error {
	if len(r.skipped) == 0 {
		return nil
	}
	return outcome.Errorf(ErrCleanupSkipped, "The run is closed, but these cleanup tasks were skipped: %s. %s "+
		"Check that, and then do their work manually where it applies.", strings.Join(r.skipped, ", "), strings.Join(r.whySkipped, " "))
}

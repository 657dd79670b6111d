package runs

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/next"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// This file records and reports the cleanup that was not done. history/cleanup.go has its records.

// noteCleanup records the fate of a cleanup task. If that fails, the run ends at its next record.
func (r *runner) noteCleanup(l history.CleanupLine) {
	l.T, l.Why, l.At = "cleanup", r.scrub.String(l.Why), r.env.now()
	_ = r.record(l)
}

// noteFailedCleanup notes that a task of rescue or always should have changed something, and has failed.
func (r *runner) noteFailedCleanup(task string) {
	rounds := readState(r, func(s *history.State) []string { return s.ListUnfinishedRounds(task) })
	r.noteCleanup(history.CleanupLine{Task: task, Rounds: rounds, Fate: history.CleanupFailed})
}

// withoutMoot leaves out the cleanup that a finished way back has made needless.
func (r *runner) withoutMoot(addresses []string) []string {
	return lists.Filter(addresses, func(address string) bool { return !next.IsMoot(r.state, r.program, address) })
}

// warnOfDueCleanup names the failed cleanup of earlier attempts, at the end of a run or a resume that has stopped with err.
func (r *runner) warnOfDueCleanup(err error) {
	due := r.withoutMoot(r.state.ListOvertakenDue())
	if err != nil { // the failure names these
		due = lists.Filter(due, func(address string) bool { return !evaluate.BelongsTo(address, r.state.ListFailedCleanup()) })
	}
	if len(due) == 0 {
		return
	}
	r.warn(engine.Diagnostic{
		Severity: engine.Warning, Code: CodeRemains, Summary: "An earlier cleanup was not finished",
		Detail: "These cleanup tasks have failed, and their phase has since begun again: " + strings.Join(due, ", ") +
			". They are not repeated, because they could undo the later attempt. Check whether their work is still needed, and do it manually.",
	})
}

// giveUpCleanup notes what an abort leaves undone that closes the run despite err. why is the reason of that decision.
func (w *runWalk) giveUpCleanup(why string, err error) {
	if w.state.HasWayBackFailed() {
		w.noteFailedCleanup(w.state.WayBack.Task)
		return
	}
	w.noteSkipped(evaluate.Sentence(why+": "+prose.OneLine(err.Error())), w.listUnreachedCleanup()...)
}

// listUnreachedCleanup returns the cleanup that the run still owes. The tasks of a called playbook are not known
// without the arguments of its call, so the call is named instead.
func (w *runWalk) listUnreachedCleanup() (names []string) {
	for _, ph := range w.program.Phases {
		key := w.position().Key(ph)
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
	if w.position().IsCoveredByWayBack() && w.state.WayBack.State != history.WayBackDone {
		t, _ := evaluate.FindWayBack(w.program)
		names = append(names, w.prefix+"task."+t.Name)
	}
	return names
}

// listCleanup returns the unfinished tasks of rescue and always that could change something. It leaves out those whose
// condition is false however the phase has ended, because the operator is told to do their work.
func (w *runWalk) listCleanup(ph *engine.Phase, s *engine.Scope) (addresses []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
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

// noteForgottenCleanup notes the cleanup that is still due, and that the abort has not come to.
func (r *runner) noteForgottenCleanup() {
	for _, task := range r.withoutMoot(r.state.ListUnreachedDue()) {
		why := "They have failed in an earlier attempt of their phase."
		if CallPath(task) != "" {
			why = "They have failed in a called playbook that the run has since left."
		}
		r.noteSkipped(why, task)
	}
}

// noteSkipped notes cleanup tasks that an abort does not run. why is a sentence.
func (r *runner) noteSkipped(why string, tasks ...string) {
	for _, task := range tasks {
		r.noteCleanup(history.CleanupLine{Task: task, Fate: history.CleanupSkipped, Why: why})
	}
}

// explainSkippedCleanup returns nil if the abort has skipped no cleanup.
func (r *runner) explainSkippedCleanup() error {
	tasks, reasons := r.state.ListSkippedCleanup()
	if len(tasks) == 0 {
		return nil
	}
	return outcome.Errorf(ErrCleanupSkipped, "The run is closed, but these cleanup tasks were skipped: %s. %s "+
		"Check that, and then do their work manually where it applies.", strings.Join(tasks, ", "), strings.Join(reasons, " "))
}

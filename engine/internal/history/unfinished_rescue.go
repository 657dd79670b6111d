package history

import (
	"fmt"
	"maps"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// If a task of rescue or always fails, the others still run. Then something that it should
// have undone remains, such as a member that was added and cannot be removed without a
// quorum, and the phase cannot begin again beside it. So a resumed run first repeats the
// failed tasks, with the results that the phase's tasks had. If they fail again, the phase
// still begins again, because its own tasks may be the only cure. An attempt that then fails
// before any change is withdrawn: it goes from "begun" to "failed" without a rescue of its
// own, and the unfinished rescue of the attempt before it stays due.

// failedPhase is what is recorded about the tasks of a phase when it fails.
type failedPhase struct {
	line    PhaseLine // that has ended the attempt
	done    map[string]DoneLine
	order   []string
	loops   map[string][]string
	answers map[string]AnswerLine
	phases  map[string]PhaseLine // of the playbooks that it calls
	// isAssumedRescued says that a plan has come past the rest of the rescue.
	isAssumedRescued bool
	// These are set when the phase begins again.
	traces  map[string]trace
	begunAt map[string]int
}

// changeState updates what is recorded about a phase's tasks after a new state of the phase.
func (f *State) changeState(l, before PhaseLine) {
	switch {
	case l.State == PhaseRescuing && before.State == PhaseFailed:
		f.restorePhase(l.Key)
	case l.State == PhaseBegun:
		var previous failedPhase
		if before.State == PhaseFailed { // else a caller has begun again, perhaps with other values
			previous = f.Failed[l.Key]
		}
		f.ageCleanups(before.Tasks, 1)
		previous.traces = deleteTasks(f.traces, before.Tasks)
		previous.begunAt = deleteTasks(f.begunAt, before.Tasks)
		f.keepAchieved(l, previous)
		f.previous[l.Key] = previous
		delete(f.Failed, l.Key)
	case l.State == PhaseFailed && before.State == PhaseBegun: // the attempt is withdrawn
		f.forgetPhase(l)
		f.Failed[l.Key] = f.previous[l.Key]
		maps.Copy(f.traces, f.previous[l.Key].traces)
		deleteTasks(f.begunAt, l.Tasks)
		maps.Copy(f.begunAt, f.previous[l.Key].begunAt)
		f.ageCleanups(l.Tasks, -1)
	case l.State == PhaseFailed:
		f.forgetPhase(l)
		f.rememberChanges(l.Remembers)
	default:
		delete(f.Failed, l.Key)
	}
}

// forgetPhase makes the tasks of a failed phase count as not run, because the phase begins
// again. A task that has added a member stays done if rescue did not remove that member.
func (f *State) forgetPhase(l PhaseLine) {
	still := f.MembersAddedBy(l.Tasks)
	past := failedPhase{line: l, done: deleteTasks(f.Done, l.Tasks), loops: deleteTasks(f.Loops, l.Tasks)}
	past.order = lists.Filter(f.Order, func(address string) bool { return evaluate.BelongsTo(address, l.Tasks) })
	f.Order = lists.Filter(f.Order, func(address string) bool {
		_, stays := still[address]
		return stays || !evaluate.BelongsTo(address, l.Tasks)
	})
	f.rememberTouchedLoops(past.loops)
	past.answers, past.phases = deleteTasks(f.Answers, l.Tasks), deleteTasks(f.Phases, l.Tasks)
	for address := range still {
		if d, ok := past.done[address]; ok {
			f.Done[address] = d
		}
	}
	f.Failed[l.Key] = past
}

// restorePhase undoes forgetPhase, because the phase's rescue continues.
func (f *State) restorePhase(key string) {
	past := f.Failed[key]
	for _, address := range past.order {
		if _, ok := f.Done[address]; !ok {
			f.Order = append(f.Order, address)
		}
		f.Done[address] = past.done[address]
	}
	maps.Copy(f.Loops, past.loops)
	maps.Copy(f.Answers, past.answers)
	maps.Copy(f.Phases, past.phases)
	delete(f.Failed, key)
}

// HasUnfinishedRescue reports whether the rescue of the phase has to be finished first: its
// process died during it, or a task of it failed that should have changed something.
func (f *State) HasUnfinishedRescue(ph *engine.Phase, prefix, key string) bool {
	if state := f.Phases[key].State; state != PhaseFailed {
		return state == PhaseRescuing
	}
	past, ok := f.Failed[key]
	return ok && past.owesCleanup(ph, prefix)
}

// FollowsUnfinishedRescue reports whether the phase has begun again although its rescue was unfinished.
func (f *State) FollowsUnfinishedRescue(ph *engine.Phase, prefix, key string) bool {
	previous := f.previous[key]
	return f.Phases[key].State == PhaseBegun && previous.line.State == PhaseFailed && previous.owesCleanup(ph, prefix)
}

// WithdrawalOf returns the line that withdraws the attempt of a phase that FollowsUnfinishedRescue, without its time.
func (f *State) WithdrawalOf(key string) PhaseLine { return f.previous[key].line }

func (p failedPhase) owesCleanup(ph *engine.Phase, prefix string) bool {
	return !p.isAssumedRescued && slices.ContainsFunc(slices.Concat(ph.Rescue, ph.Always), func(t *engine.Task) bool {
		return evaluate.TaskMayChange(t) && !evaluate.IsWayBack(t) && !p.hasEnded(t, prefix+"task."+t.Name)
	})
}

// hasEnded reports whether every round of the task has ended.
func (p failedPhase) hasEnded(t *engine.Task, address string) bool {
	if !t.Looping() {
		_, ok := p.done[address]
		return ok
	}
	keys, ok := p.loops[address]
	return ok && !slices.ContainsFunc(keys, func(key string) bool {
		_, ok := p.done[fmt.Sprintf("%s[%q]", address, key)]
		return !ok
	})
}

package runs

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
)

// If a task of rescue or always fails, the others still run. Then something that it should
// have undone remains, such as a member that was added and cannot be removed without a
// quorum, and the phase cannot begin again beside it. So a resumed run first repeats the
// failed tasks, with the results that the phase's tasks had.

// failedPhase is what is recorded about the tasks of a phase when it fails.
type failedPhase struct {
	done  map[string]doneLine
	order []string
	loops map[string][]string
}

// changeState updates what is recorded about a phase's tasks after a new state of the phase.
func (f *journalState) changeState(l phaseLine, before phaseState) {
	switch {
	case l.State == phaseRescuing && before == phaseFailed:
		f.restorePhase(l.Key)
	case l.State == phaseFailed:
		f.forgetPhase(l)
	default:
		delete(f.failed, l.Key)
	}
}

// forgetPhase makes the tasks of a failed phase count as not run, because the phase begins
// again. A task that has added a member stays done if rescue did not remove that member.
func (f *journalState) forgetPhase(l phaseLine) {
	past := failedPhase{done: map[string]doneLine{}, loops: map[string][]string{}}
	still := f.membersAddedBy(l.Tasks)
	for address, d := range f.done {
		if belongsTo(address, l.Tasks) {
			past.done[address] = d
		}
	}
	for address, keys := range f.loops {
		if belongsTo(address, l.Tasks) {
			past.loops[address] = keys
		}
	}
	var order []string
	for _, address := range f.order {
		_, stays := still[address]
		if belongsTo(address, l.Tasks) {
			past.order = append(past.order, address)
		}
		if stays || !belongsTo(address, l.Tasks) {
			order = append(order, address)
		}
	}
	deleteTasks(f.done, l.Tasks)
	deleteTasks(f.loops, l.Tasks)
	deleteTasks(f.answers, l.Tasks)
	deleteTasks(f.phases, l.Tasks)
	for address := range still {
		if d, ok := past.done[address]; ok {
			f.done[address] = d
		}
	}
	f.order = order
	f.failed[l.Key] = past
}

// restorePhase undoes forgetPhase, because the phase's rescue continues.
func (f *journalState) restorePhase(key string) {
	past := f.failed[key]
	for _, address := range past.order {
		if _, ok := f.done[address]; !ok {
			f.order = append(f.order, address)
		}
		f.done[address] = past.done[address]
	}
	maps.Copy(f.loops, past.loops)
	delete(f.failed, key)
}

// hasUnfinishedRescue reports whether the rescue of the phase has to be finished first: its
// process died during it, or a task of it failed that should have changed something.
func (f *journalState) hasUnfinishedRescue(ph *engine.Phase, prefix, key string) bool {
	if state := f.phases[key].State; state != phaseFailed {
		return state == phaseRescuing
	}
	past, ok := f.failed[key]
	return ok && slices.ContainsFunc(slices.Concat(ph.Rescue, ph.Always), func(t *engine.Task) bool {
		return taskMayChange(t) && !past.hasEnded(t, prefix+"task."+t.Name)
	})
}

// taskMayChange reports whether the task may change something outside the run.
func taskMayChange(t *engine.Task) bool {
	return t.Type.Effect == engine.Change || t.Type.Effect == engine.Destroy || t.Call != nil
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

// reopenRescue records that the rescue of a failed phase continues.
func (p *runPhase) reopenRescue() error {
	l := p.past.phases[p.key]
	return p.recordState(phaseRescuing, &taskError{address: l.Task, err: errors.New(l.Message)})
}

// rescueBlocker returns the error of a phase that cannot begin again, because a member that
// it has added could still not be removed; nil if it can. stuck is the error of a rescue task
// that should have changed a member.
func (p *runPhase) rescueBlocker(stuck error) error {
	if stuck == nil || p.closes() {
		return nil
	}
	var tasks []string
	for _, t := range p.ph.Tasks {
		tasks = append(tasks, p.prefix+"task."+t.Name)
	}
	if len(p.past.membersAddedBy(tasks)) == 0 {
		return nil
	}
	return stuck
}

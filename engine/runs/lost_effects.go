package runs

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
)

// While a run is interrupted, the effect of a finished task can be lost: a reboot empties
// /run and starts units that were stopped. So before a process does anything new on a
// host, in a phase that an earlier process has begun, it checks whether the effects of
// that phase are still there. A task whose effect is lost counts as not run, and is run
// again, guarded and verified like any other.
//
// Only the last tasks on the host are checked, back to the first one whose effect is an
// event and not a state (a move, the start of a new cluster): the states before that were
// needed for the event, and may have to be different now.

// errGone makes the walk through a phase go back to tasks whose effect is lost.
var errGone = errors.New("the change of an earlier task is no longer in place")

// phaseEffects is what is known about the effects of one phase's tasks. The rounds of a
// parallel task share it.
type phaseEffects struct {
	checked map[string]bool                   // hosts
	gone    []string                          // addresses
	told    map[string]bool                   // tasks whose end was reported
	loops   map[*engine.Task][]evaluate.Round // of tasks before and at the present one, since all hosts need them
}

// checkEffects checks, once in this walk, the effects of the phase on the task's host.
// errGone means that some tasks have to be run again first.
func (x *taskRun) checkEffects(ctx context.Context, look engine.Look) error {
	isInOrder := x.place == engine.InPhase && !x.inHook() && !x.runsAgain
	if !x.state.IsResumed() || !isInOrder || x.host == "" {
		return nil
	}
	x.mu.Lock()
	checked := x.effects.checked[x.host]
	x.mu.Unlock()
	if checked {
		return nil
	}
	gone, err := x.lostEffects(ctx, look, false)
	if err != nil {
		return fmt.Errorf("checking the effects of earlier tasks: %w", err)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.effects.checked[x.host] = true
	x.effects.gone = append(x.effects.gone, gone...)
	if len(gone) > 0 {
		return errGone
	}
	return nil
}

// lostEffects returns the addresses of the tasks before x on its host whose effect is lost, and
// reports each. undone says that the run itself has taken them back.
func (x *taskRun) lostEffects(ctx context.Context, look engine.Look, undone bool) ([]string, error) {
	tasks := x.ph.Tasks[:slices.Index(x.ph.Tasks, x.t)+1]
	covered := map[string]bool{} // a later task sets the same
	var gone []string
	for _, t := range slices.Backward(tasks) {
		rs, known := x.earlierRounds(t)
		if !known {
			return gone, nil
		}
		for _, r := range slices.Backward(rs) {
			l, ended := x.lastDone(r.Address)
			switch {
			case r.Address == x.address, !ended, !l.HasResults(), t.Call == nil && l.Host != x.host:
				continue
			case t.Call != nil:
				return gone, nil // it may have done anything
			case l.Effect != engine.Change && l.Effect != engine.Destroy:
				continue
			case !t.Type.Lasting():
				return gone, nil
			}
			y, key, ok := x.earlierRound(t, r)
			if !ok {
				return gone, nil
			}
			if covered[key] {
				continue
			}
			covered[key] = true
			why, err := y.askGone(ctx, look)
			if err != nil {
				return nil, err
			}
			if why != "" {
				gone = append(gone, r.Address)
				y.emit(y.newEvent(Finding, func(e *Event) {
					e.Message = fmt.Sprintf("%s on %s is run again: %s", r.Address, y.host, why)
					if undone {
						e.Message, e.Status = fmt.Sprintf("%s on %s is undone: %s", r.Address, y.host, why), Rescued
					}
				}))
			}
		}
	}
	return gone, nil
}

// earlierRounds returns the rounds of a task that the phase has come to; false if they are not
// known here.
func (x *taskRun) earlierRounds(t *engine.Task) ([]evaluate.Round, bool) {
	x.mu.Lock()
	rs, known := x.effects.loops[t]
	x.mu.Unlock()
	if known {
		return rs, true
	}
	rs, known, ds := evaluate.LoopRounds(t, x.prefix+"task."+t.Name, x.scope)
	if ds.HasErrors() || !known {
		return nil, false
	}
	if t.Looping() {
		x.mu.Lock()
		defer x.mu.Unlock()
		x.effects.loops[t] = rs
	}
	return rs, true
}

// earlierRound returns a round that has ended, with its present arguments, and a key for
// what it sets; false if its arguments are not known here.
func (x *taskRun) earlierRound(t *engine.Task, r evaluate.Round) (y *taskRun, key string, ok bool) {
	y = x.newTaskRun(t, r.Address, engine.InPhase, r.Scope)
	host, s, known, ds := evaluate.TargetHost(t, r.Scope)
	y.host, y.scope = host, s
	if ds.HasErrors() || !known || y.bindArguments() != nil {
		return nil, "", false
	}
	key = t.Type.Name
	for _, name := range t.Type.Sets {
		key += fmt.Sprintf("\x00%#v", y.plain.GetAttr(name))
	}
	return y, key, true
}

// lastDone returns how a task has ended.
func (x *taskRun) lastDone(address string) (history.DoneLine, bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	l, ok := x.state.Done[address]
	return l, ok
}

// firstReport reports whether the end of a recorded task has not been reported yet: a
// walk that goes back meets the task again.
func (x *taskRun) firstReport() bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.effects.told[x.address] {
		return false
	}
	x.effects.told[x.address] = true
	return true
}

func newPhaseEffects() phaseEffects {
	return phaseEffects{checked: map[string]bool{}, told: map[string]bool{}, loops: map[*engine.Task][]evaluate.Round{}}
}

// rewind records the lost effects, and returns the index of the first task of the phase
// that has to be run again. No round runs meanwhile.
func (p *runPhase) rewind() (int, error) {
	line := history.GoneLine{T: "gone", Tasks: p.effects.gone, At: p.env.now()}
	if err := p.record(line); err != nil {
		return 0, err
	}
	p.effects.gone = nil
	clear(p.effects.loops)
	return slices.IndexFunc(p.ph.Tasks, func(t *engine.Task) bool {
		return slices.ContainsFunc(line.Tasks, func(a string) bool { return evaluate.BelongsTo(a, []string{p.prefix + "task." + t.Name}) })
	}), nil
}

package history

import (
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// PhaseKey names the phase with index i of the program whose addresses have this prefix.
func PhaseKey(prefix string, i int) string { return fmt.Sprintf("%sphase[%d]", prefix, i) }

// IsStillNeeded reports whether a task that is not finished, or an output, refers
// to t.
func (f *State) IsStillNeeded(p *engine.Program, prefix string, t *engine.Task) bool {
	for i, ph := range p.Phases {
		state := f.Phases[PhaseKey(prefix, i)].State
		if state == PhaseSkipped || state == PhaseOK {
			continue
		}
		for _, other := range slices.Concat(ph.Tasks, ph.Rescue, ph.Always) {
			if !f.IsDone(prefix+"task."+other.Name) && evaluate.TaskRefersTo(other, t.Name) {
				return true
			}
		}
		if state == "" && evaluate.ExprRefersTo(ph.When, t.Name) {
			return true
		}
	}
	return slices.ContainsFunc(p.Outputs, func(o *engine.Output) bool { return evaluate.ExprRefersTo(o.Value, t.Name) })
}

// Rest is what a resumed run has yet to do of one program.
type Rest struct {
	Past    *State
	Program *engine.Program
	Prefix  string
	Scope   *engine.Scope
}

// Users are those that have yet to use some results: tasks by their addresses, phases and outputs.
type Users struct {
	Due          []string
	AfterFailure []string
}

// Exist reports whether anything may still use the results.
func (u Users) Exist() bool { return len(u.Due)+len(u.AfterFailure) > 0 }

// FindUsers returns what still uses one of these results of t.
func (r Rest) FindUsers(t *engine.Task, results []string) (users Users) {
	if len(results) == 0 {
		return users
	}
	for i, ph := range r.Program.Phases {
		state := r.Past.Phases[PhaseKey(r.Prefix, i)].State
		isUndecided := state != PhaseBegun && state != PhaseOK
		if state == PhaseSkipped || (isUndecided && evaluate.IsNeverTrue(ph.When, r.Scope)) {
			continue
		}
		if isUndecided && evaluate.ExprUses(ph.When, t.Name, results) {
			users.Due = append(users.Due, r.Prefix+"phase."+ph.Name)
		}
		for _, other := range slices.Concat(ph.Tasks, ph.Rescue, ph.Always) {
			if evaluate.TaskUses(other, t.Name, results) && !evaluate.IsNeverTrue(other.When, r.Scope) {
				r.addUser(&users, other, i)
			}
		}
	}
	for _, o := range r.Program.Outputs {
		if evaluate.ExprUses(o.Value, t.Name, results) {
			users.Due = append(users.Due, r.Prefix+"output."+o.Name)
		}
	}
	return users
}

// addUser adds a task of the phase with index i, if the run may evaluate its expressions again.
func (r Rest) addUser(users *Users, t *engine.Task, i int) {
	ph, key := r.Program.Phases[i], PhaseKey(r.Prefix, i)
	state := r.Past.Phases[key].State
	address := r.Prefix + "task." + t.Name
	rounds, isFinished := r.listDone(t)
	isIdleRescue := slices.Contains(ph.Rescue, t) && !r.Past.HasUnfinishedRescue(ph, r.Prefix, key)
	isReadAgain := t.Type.Volatile && r.Past.IsStillNeeded(r.Program, r.Prefix, t)
	switch {
	case evaluate.IsWayBack(t), isIdleRescue && state != PhaseOK:
		users.AfterFailure = append(users.AfterFailure, address)
	case isIdleRescue:
	case !isFinished, state == PhaseRescuing, isReadAgain:
		users.Due = append(users.Due, address)
	default: // it may have to yield its own lost results again
		var lost []string
		for _, l := range rounds {
			if RecoveryOf(t, l) != NoRecovery {
				lost = lists.AppendNew(lost, l.ListLost()...)
			}
		}
		further := r.FindUsers(t, lost)
		users.Due = lists.AppendNew(users.Due, further.Due...)
		users.AfterFailure = lists.AppendNew(users.AfterFailure, further.AfterFailure...)
	}
}

// listDone returns the lines of the task's finished rounds, and whether these are all of its rounds.
func (r Rest) listDone(t *engine.Task) (lines []DoneLine, isFinished bool) {
	address := r.Prefix + "task." + t.Name
	if l, ok := r.Past.Done[address]; ok {
		return []DoneLine{l}, true
	}
	keys, hasBegun := r.Past.Loops[address]
	for _, key := range keys {
		if l, ok := r.Past.Done[fmt.Sprintf("%s[%q]", address, key)]; ok {
			lines = append(lines, l)
		}
	}
	return lines, hasBegun && len(lines) == len(keys)
}

// ListWriters returns the tasks that have written one of these results of t into a file or into the cluster's data, or
// have begun to. A call counts if it has made any change.
func (r Rest) ListWriters(t *engine.Task, results []string) (addresses []string) {
	for _, ph := range r.Program.Phases {
		for _, other := range slices.Concat(ph.Tasks, ph.Always) {
			address := r.Prefix + "task." + other.Name
			stores := len(other.Type.Writes)+len(other.Type.Declares) > 0 || other.Type.Purpose == engine.EditsSettings
			mayStore := stores || other.Call != nil
			if mayStore && evaluate.ArgumentsUse(other, t.Name, results) && r.Past.hasBegunChange(address) {
				addresses = append(addresses, address)
			}
		}
	}
	return addresses
}

func (f *State) hasBegunChange(task string) bool {
	for address, l := range f.Done {
		isChange := l.Effect == engine.Change || l.Effect == engine.Destroy
		if isChange && l.Status == outcome.OK && evaluate.BelongsTo(address, []string{task}) {
			return true
		}
	}
	return f.IsOpen(task)
}

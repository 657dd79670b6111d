package next

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// A phase with cleanup tasks begins again after a failure, but it does not undo what it has achieved. An achievement is
// a change of the members, of a member's unit or of data that no cleanup task has taken back. Up to its last achievement,
// the phase continues like one without cleanup tasks: its readings, answers and choices stand. Of those rounds, only
// the ones that the cleanup may have undone run again. Everything after the last achievement begins again.
//
// What a host needed only while its member was out, such as the stop and a command that deletes the data, is spent as soon
// as a member runs there again, or has been added. It never runs again, because it would now hit that member.

// Present is what the run journal does not say about a phase that begins again.
type Present struct {
	Types   []*engine.Type // beside those of the program, since the run journal has only their names
	Cluster *world.Cluster
	// Planned has the changes with which a plan finishes the cleanup first.
	Planned []history.PastRound
}

// Begin returns the line with which a phase begins, without its time. After a failure, it names what stays done.
func (w Walk) Begin(ph *engine.Phase, now Present) history.PhaseLine {
	l := history.PhaseLine{T: "phase", Key: w.Key(ph), Name: ph.Name, State: history.PhaseBegun}
	if w.stateOf(ph) == history.PhaseFailed {
		l.Keeps, l.Repeats = w.readAttempt(ph, now).divide()
	}
	return l
}

// divide returns the tasks and rounds up to the last achievement, and those of them that run again.
func (a *attempt) divide() (keeps, repeats []string) {
	last := lastIndexFunc(a.steps, func(s *step) bool { return a.isAchieved(s) && a.mayKeepCall(s.round) })
	if last < 0 {
		return nil, nil
	}
	end := a.steps[last]
	keeps = lists.Map(a.ph.Tasks[:slices.Index(a.ph.Tasks, end.task)], a.addressOf)
	var repeated []*step
	for i, s := range a.steps {
		if i > last && s.round != end.round {
			break
		}
		if s.task == end.task {
			keeps = lists.AppendNew(keeps, s.round)
		}
		if address := a.findRepeated(s, repeated); address != "" {
			repeats, repeated = lists.AppendNew(repeats, address), append(repeated, s)
		}
	}
	return keeps, repeats
}

// findRepeated returns the address that runs again because of a step; "" if none does. A called playbook stays done or
// runs again as a whole, since its tasks rely on their order. Only the one that has failed continues.
func (a *attempt) findRepeated(s *step, repeated []*step) string {
	switch {
	case s.task.StaysDone:
	case s.task.Call == nil:
		if a.runsAgain(s) || a.follows(s, repeated) {
			return s.round
		}
	case !a.mayKeepCall(s.round):
		return s.round
	case a.hasStep(s.round, func(s *step) bool { return a.isAchieved(s) || a.isSpent(s) }):
		if s.kind == command && !a.isInFinishedCall(s) && a.runsAgain(s) {
			return s.Address
		}
	case a.runsAgain(s):
		return s.round
	}
	return ""
}

// runsAgain decides on a step up to the last achievement.
func (a *attempt) runsAgain(s *step) bool {
	switch {
	case s.kind == reading || a.isSpent(s):
		return false
	case s.kind == memberChange:
		return a.isUndone(s)
	case s.kind == dataChange:
		return a.isUndone(s) || a.wasCleaned(s, (*step).isRescueCommand)
	case s.kind == unitChange:
		return !a.isServingStart(s) // a stop observes the unit again
	case s.kind == command:
		return true
	}
	return !a.isMovedLater(s) && (a.Edits.Any() || a.wasCleaned(s, anyStep))
}

// follows reports whether a step has to run again with the repeated ones before it: it uses their results, or it is a
// check that waits for a unit.
func (a *attempt) follows(s *step, repeated []*step) bool {
	if (s.kind != reading && s.kind != otherChange) || s.Effect == engine.Control || a.isSpent(s) {
		return false
	}
	isUsed := slices.ContainsFunc(evaluate.ListTasks(a.Program), func(t *engine.Task) bool { return evaluate.TaskRefersTo(t, s.task.Name) })
	return slices.ContainsFunc(repeated, func(r *step) bool {
		return evaluate.TaskRefersTo(s.task, r.task.Name) || (r.kind == unitChange && s.kind == reading && !isUsed)
	})
}

func (a *attempt) isAchieved(s *step) bool {
	if s.kind == command {
		return s.HasChanged && s.namesData && a.hasStartedOwnMember(s.Host)
	}
	return s.HasChanged && s.kind != reading && s.kind != otherChange && !a.isUndone(s)
}

// isUndone reports whether a typed cleanup task has taken the change back.
func (a *attempt) isUndone(s *step) bool { return slices.ContainsFunc(a.cleanups, s.isUndoneBy) }

// mayKeepCall reports whether the phase's own cleanup has left the achievements of a called playbook alone.
func (a *attempt) mayKeepCall(round string) bool {
	return !a.hasStep(round, func(s *step) bool {
		return s.task.Call != nil && slices.ContainsFunc(a.cleanups, func(c *step) bool { return c.task == nil && s.isUndoneBy(c) })
	})
}

// wasCleaned reports whether a fitting cleanup task has worked on the step's host since.
func (a *attempt) wasCleaned(s *step, fits func(*step) bool) bool {
	return slices.ContainsFunc(a.cleanups, func(c *step) bool { return c.Turn > s.Turn && c.Host == s.Host && fits(c) })
}

// isServingStart reports whether the step has started a member that still serves, with the settings that the run wants.
// A cleanup task on the host may have restarted it with others.
func (a *attempt) isServingStart(s *step) bool {
	member := a.Cluster.OnHost(s.Host)
	if !s.starts || a.isUndone(s) || member == nil || member.Health != world.Healthy {
		return false
	}
	isPrepared := slices.ContainsFunc(a.before(s), func(p *step) bool { return p.Host == s.Host && p.kind == otherChange && !p.IsSkipped })
	mayBeOutdated := a.Edits.Any() || a.wasCleaned(s, func(c *step) bool { return isPrepared || c.Place == engine.InRescue })
	return !mayBeOutdated || a.findAddition(s.Host) != nil
}

// isSpent reports whether the step has prepared its host for a member that is there now.
func (a *attempt) isSpent(s *step) bool {
	if s.Host == "" {
		return false
	}
	takesOut := func(p *step) bool {
		return (p.kind == unitChange && p.Host == s.Host && !p.starts) || p.purpose == engine.RemovesMember
	}
	startsHost := func(l *step) bool { return l.starts && l.Host == s.Host }
	wasOut := takesOut(s) || slices.ContainsFunc(a.before(s), takesOut)
	later := a.after(s)
	if wasOut && slices.ContainsFunc(later, func(l *step) bool { return startsHost(l) && a.isServingStart(l) }) {
		return true
	}
	addition := a.findAddition(s.Host)
	switch {
	case addition == nil:
		return false
	case s.kind == unitChange:
		return !s.starts && slices.ContainsFunc(later, startsHost)
	case s.namesData && a.hasStartedOwnMember(s.Host):
		return true
	case slices.Contains(later, addition):
		return wasOut || !slices.ContainsFunc(a.before(addition), takesOut)
	}
	isSetting := s.kind == otherChange && s.Effect != engine.Destroy // it may be what keeps the new member from serving
	return !isSetting && !slices.ContainsFunc(lists.Without(a.before(s), a.before(addition)...), startsHost) && slices.ContainsFunc(later, startsHost)
}

// findAddition returns the step that has added the member of a host; nil if there is none, or it was undone.
func (a *attempt) findAddition(host string) *step {
	addedBy := a.State.FindAdderOn(a.Program, host)
	i := slices.IndexFunc(a.steps, func(s *step) bool { return s.Address == addedBy && !a.isUndone(s) })
	if i < 0 {
		return nil
	}
	return a.steps[i]
}

// hasStartedOwnMember reports whether the member that the attempt has added on a host has data there, or may have.
func (a *attempt) hasStartedOwnMember(host string) bool {
	member := a.Cluster.OnHost(host)
	return a.findAddition(host) != nil && (!a.Cluster.Known || (member != nil && member.Name != ""))
}

// isMovedLater reports whether a move that stays done has taken away what the step has written.
func (a *attempt) isMovedLater(s *step) bool {
	return slices.ContainsFunc(a.after(s), func(l *step) bool {
		sharesPath := slices.ContainsFunc(l.paths, func(path string) bool { return slices.Contains(s.paths, path) })
		return l.kind == dataChange && l.Host == s.Host && sharesPath && !a.runsAgain(l)
	})
}

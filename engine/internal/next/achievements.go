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
// A command that has prepared the start of a member, such as one that deletes or copies data, is spent once that member
// has started. It never runs again, because it would now hit a running member: see spent.go.

// Present is what the run journal does not say about a phase that begins again.
type Present struct {
	Types   []*engine.Type // beside those of the program, since the run journal has only their names
	Cluster *world.Cluster
	// Planned has the changes with which a plan finishes the cleanup first.
	Planned []history.PastRound
}

// Beginning is the decision on a phase that begins.
type Beginning struct {
	Decision
	Line history.PhaseLine // without its time; after a failure, it names what stays done
}

// Begin decides whether a phase may begin, and what stays done of a failed attempt.
//
//   - Continue: the line is recorded.
//   - Refuse: see judgeRescue.
func (w Walk) Begin(ph *engine.Phase, now Present) Beginning {
	l := history.PhaseLine{T: "phase", Key: w.Key(ph), Name: ph.Name, State: history.PhaseBegun}
	if w.stateOf(ph) != history.PhaseFailed {
		return Beginning{Decision{Action: Continue, Reason: "the phase has not failed"}, l}
	}
	a := w.readAttempt(ph, now)
	l.Keeps, l.Repeats = a.divide()
	return Beginning{a.judgeRescue(), l}
}

// divide returns the tasks and rounds up to the last achievement, and those of them that run again.
func (a *attempt) divide() (keeps, repeats []string) {
	last := lastIndexFunc(a.steps, func(s *step) bool { return a.isAchieved(s) && a.mayKeepCall(s.round) })
	if last < 0 {
		return nil, nil
	}
	end := a.steps[last]
	reached := a.steps[:lastIndexFunc(a.steps, func(s *step) bool { return s.round == end.round })+1]
	keeps = lists.Map(a.ph.Tasks[:slices.Index(a.ph.Tasks, end.task)], a.addressOf)
	for _, s := range reached {
		if s.task == end.task {
			keeps = lists.AppendNew(keeps, s.round)
		}
	}
	// One repetition may call for another, also of an earlier step: a start that runs again needs its stop.
	for hasGrown := true; hasGrown; {
		hasGrown = false
		for _, s := range reached {
			if address := a.findRepeated(s); address != "" && !slices.Contains(a.repeats, address) {
				a.repeats, hasGrown = append(a.repeats, address), true
			}
		}
	}
	return keeps, a.repeats
}

// findRepeated returns the address that runs again because of a step; "" if none does. A called playbook stays done or
// runs again as a whole, since its tasks rely on their order. Only the one that has failed continues, with its commands.
func (a *attempt) findRepeated(s *step) string {
	if s.task.StaysDone {
		return ""
	}
	runsAgain := a.runsAgain(s)
	hasAchieved := func(kinds ...stepKind) bool {
		return a.hasStep(s.round, func(s *step) bool { return (a.isAchieved(s) && slices.Contains(kinds, s.kind)) || a.isSpent(s) })
	}
	switch {
	case s.task.Call != nil && !a.mayKeepCall(s.round):
		return s.round
	case !runsAgain:
		return ""
	case s.task.Call == nil || !hasAchieved(memberChange, dataChange, unitChange):
		return s.round
	case s.kind == command && !a.isInFinishedCall(s):
		return s.Address
	case s.kind == command || s.kind == reading || s.Host == "" || hasAchieved(memberChange, dataChange):
		return ""
	}
	return s.round
}

// runsAgain decides on a step up to the last achievement.
func (a *attempt) runsAgain(s *step) bool {
	switch {
	case a.isSpent(s):
		return false
	case s.kind == reading:
		return s.Effect == engine.Read && (a.usesRepeated(s) || a.awaitsRepeatedUnit(s))
	case s.kind == memberChange:
		return a.isUndone(s)
	case s.kind == dataChange:
		return a.isUndone(s) || a.wasCleaned(s, (*step).isCommand) || a.mayGetNewSource(s)
	case s.kind == unitChange && s.starts:
		return !a.isServing(s) || a.mayBeOutdated(s)
	case s.kind == unitChange:
		start := a.findNextStart(s, s.Host)
		return start == nil || (a.mayBeOutdated(start) && !a.hasOwnMember(s.Host))
	case s.kind == command:
		return true
	}
	// The settings of a new member that serves would change without a restart, so the run refuses their edit instead.
	start := a.findNextStart(s, s.Host)
	isInUse := start != nil && a.isServing(start) && a.hasOwnMember(s.Host)
	return a.wasCleaned(s, anyStep) || (!isInUse && (a.Edits.Any() || a.usesRepeated(s)))
}

func (a *attempt) isRepeated(s *step) bool { return evaluate.BelongsTo(s.Address, a.repeats) }

// usesRepeated reports whether the step's task uses the results of one that runs again.
func (a *attempt) usesRepeated(s *step) bool {
	return slices.ContainsFunc(a.before(s), func(p *step) bool { return a.isRepeated(p) && evaluate.TaskRefersTo(s.task, p.task.Name) })
}

// awaitsRepeatedUnit reports whether a reading follows a start or a stop that runs again, and chooses nothing.
func (a *attempt) awaitsRepeatedUnit(s *step) bool {
	isUsed := slices.ContainsFunc(evaluate.ListTasks(a.Program), func(t *engine.Task) bool { return evaluate.TaskRefersTo(t, s.task.Name) })
	return !isUsed && slices.ContainsFunc(a.before(s), func(p *step) bool { return p.kind == unitChange && a.isRepeated(p) })
}

func (a *attempt) isAchieved(s *step) bool {
	switch {
	case !s.HasChanged || s.kind == reading || s.kind == otherChange:
		return false
	case s.kind == command:
		return s.namesData && a.hasStartedOwnMember(s.Host)
	case s.starts && a.hasRunOnNewData(s):
		return true // that cannot be taken back by a stop
	}
	return !a.isUndone(s)
}

// hasRunOnNewData reports whether a start has followed a change of the host's data or member that is still in place.
func (a *attempt) hasRunOnNewData(start *step) bool {
	return a.hasOwnMember(start.Host) || slices.ContainsFunc(a.before(start), func(p *step) bool {
		hasChangedData := p.kind == dataChange && p.Host == start.Host && p.HasChanged
		return hasChangedData && !a.isUndone(p) && !a.wasCleaned(p, (*step).isRescueCommand)
	})
}

// isUndone reports whether a typed cleanup task has taken the change back.
func (a *attempt) isUndone(s *step) bool { return slices.ContainsFunc(a.cleanups, s.isUndoneBy) }

// mayKeepCall reports whether the phase's own cleanup has taken back nothing of a called playbook.
func (a *attempt) mayKeepCall(round string) bool {
	return !a.hasStep(round, func(s *step) bool {
		return s.task.Call != nil && slices.ContainsFunc(a.cleanups, func(c *step) bool { return c.task == nil && s.isUndoneBy(c) })
	})
}

// wasCleaned reports whether a fitting cleanup task has worked on the step's host since. Any task may work on the cluster.
func (a *attempt) wasCleaned(s *step, fits func(*step) bool) bool {
	return slices.ContainsFunc(a.cleanups, func(c *step) bool {
		isOwnCleanup := c.task != nil && a.isInFinishedCall(c) // the called playbook has ended as it should
		sharesTarget := c.Host == s.Host || s.Host == ""
		return c.Turn > s.Turn && sharesTarget && !isOwnCleanup && fits(c)
	})
}

// isServing reports whether the member that the step has started still serves.
func (a *attempt) isServing(start *step) bool {
	member := a.Cluster.OnHost(start.Host)
	return !a.isUndone(start) && member != nil && member.Health == world.Healthy
}

// mayBeOutdated reports whether the process of a start may have other settings than the run leaves on its host.
func (a *attempt) mayBeOutdated(start *step) bool {
	isPreparedAgain := slices.ContainsFunc(a.before(start), func(p *step) bool {
		return p.Host == start.Host && (p.kind == command || p.kind == otherChange) && a.isRepeated(p)
	})
	return isPreparedAgain || a.usesRepeated(start) || a.wasCleaned(start, func(c *step) bool { return c.Place == engine.InRescue })
}

// mayGetNewSource reports whether a step before a move runs again and names one of its paths.
func (a *attempt) mayGetNewSource(move *step) bool {
	return slices.ContainsFunc(a.before(move), func(p *step) bool {
		return p.Host == move.Host && a.isRepeated(p) && slices.ContainsFunc(move.paths, p.names)
	})
}

package recovery

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Step is an action on some machines.
type Step struct {
	Action Action
	On     []*Machine // several only for Start, Restart and Readdress
	// Loss is how many revisions are lost at most, of those that the machines show; -1 if that cannot be counted.
	Loss    int64
	Doubt   Doubt
	Refusal world.Check // the safety rule that refuses it as the cluster is now; its ID is "" if none does
}

// Doubt is what only a person can know about a step.
type Doubt int

const (
	Shown        Doubt = iota // nothing: the program may take the step
	OtherHistory              // whether writes count that only one machine has
	IsLost                    // whether a machine that does not answer is gone for good
	HostFirst                 // a host has to be mended first
	Unproven                  // whether the data is the cause
	Elsewhere                 // see Machine.Doubted
	Older                     // whether the backup or database that has more cannot be used
	Rival                     // which of two databases with the same revision is right
	Mistyped                  // whether the inventory is right
	ServesOthers              // whether members that do not answer here serve other clients
)

// IsAutomatic reports whether the program may take the step now.
func (s Step) IsAutomatic() bool { return s.Doubt == Shown && s.Refusal.ID == "" }

// MakesCluster reports whether the action replaces the whole cluster. A person confirms its loss by typing.
func (a Action) MakesCluster() bool { return a >= Rebuild }

// ListSteps returns all that may help, those that lose least first. Each automatic one lowers the harm.
func (s State) ListSteps() (steps []Step) {
	v, harm := s.view(), s.measure()
	for a := range Restore + 1 {
		for _, m := range s.Machines {
			if !v.helps(a, m) {
				continue
			}
			step := Step{Action: a, On: []*Machine{m}, Loss: v.countLoss(a, m), Doubt: v.findDoubt(a, m)}
			checks := v.judge(a, m).Checks
			if i := slices.IndexFunc(checks, func(c world.Check) bool { return !c.Holds }); i >= 0 {
				step.Refusal = checks[i]
			}
			if i := slices.IndexFunc(steps, step.goesWith); i >= 0 {
				steps[i].On = append(steps[i].On, m)
			} else if a == Restore && v.isBackupNewer() {
				steps = slices.Insert(steps, len(steps)-1, step)
			} else {
				steps = append(steps, step)
			}
		}
	}
	return slices.DeleteFunc(steps, func(step Step) bool {
		return step.IsAutomatic() && slices.Compare(s.apply(step).measure(), harm) >= 0
	})
}

// goesWith reports whether two steps are one run.
func (s Step) goesWith(other Step) bool {
	return (s.Action == Start || s.Action == Restart || s.Action == Readdress) && s.Action == other.Action && s.Doubt == other.Doubt && s.Refusal == other.Refusal
}

// findDoubt holds the burden of proof. A step that cannot be undone is automatic only if all machines that it gives
// up were read, their data is shown to be of no use, and nothing shows that they cannot run a new member. That a start
// has failed is no such proof: its cause may be one that nobody has thought of.
func (v view) findDoubt(a Action, m *Machine) Doubt {
	givenUp := []*Machine{m}
	if a.MakesCluster() {
		givenUp = lists.Filter(v.Machines, func(o *Machine) bool { return o.Role != Backup && o.Host != Absent })
	}
	has := func(is func(*Machine) bool) bool { return slices.ContainsFunc(givenUp, is) }
	switch {
	case a == Restart && !v.Cluster.Known:
		return ServesOthers
	case a == Readdress && m.Address == Unconfirmed:
		return Mistyped
	case a == Readdress && (m.Host != Usable || !v.serves && (v.has(isOn(Unread)) || v.has(isOn(Blocked)))):
		return HostFirst
	case a < Retire:
		return Shown
	case has(func(o *Machine) bool { return o.Diverged || v.IsAhead(o) && o.Copy.Revision > m.Copy.Revision }):
		return OtherHistory
	case a == Retire:
		return Shown
	case has((*Machine).MayBeLost), a == Remove && !v.isProven(a, m):
		return IsLost
	case has(func(o *Machine) bool { return o.Host != Usable && o.Host != Absent }):
		return HostFirst
	case !v.isProven(a, m):
		return Unproven
	case has(func(o *Machine) bool { return o.Doubted }):
		return Elsewhere
	case !a.MakesCluster() && v.mayBeWrong: // the true data would not know the new members
		return OtherHistory
	case a == Recover && v.isBackupNewer(),
		a == Restore && v.survivor != nil && v.survivor.Copy.Revision > m.Copy.Revision && v.judge(Recover, v.survivor).OK():
		return Older
	case a == Recover && v.rival != nil:
		return Rival
	}
	return Shown
}

// isProven reports whether it is shown that what the action gives up is of no use.
func (v view) isProven(a Action, m *Machine) bool {
	switch {
	case a.MakesCluster(): // beside a quorum, it comes from a comparison of the data
		return v.serves || v.voters.AreTooFew()
	case a == Join: // data that was read, and is neither ahead nor diverged, has nothing that the cluster lacks
		return m.Data != NotRead
	}
	return m.Data == Useless || m.Unborn && m.Process <= Stopped || a != Replace && m.Member.Learner
}

// judge returns the verdict of the safety rules, which the plan of the step asks too.
func (v view) judge(a Action, m *Machine) world.Verdict {
	if m.Host == Absent && m.Member.Host == "" && m.Role == Listed { // without an inventory, no plan can be foreseen
		return world.Verdict{}
	}
	c, id, host := v.listCluster(), m.Member.ID, m.Member.Host
	add := func(name string, without ...*Machine) []world.Check {
		if v.has(func(o *Machine) bool { return o.Data == Unsafe && o.Member.ID == c.Leader }) {
			return []world.Check{{ID: "Q21", Text: "a new member would copy the leader, whose data cannot be kept"}}
		}
		return v.listCluster(without...).MayAdd(world.Addition{Name: name, Learner: true}).Checks
	}
	switch a {
	case Start:
		return c.MayStart(host, c.Unit, m.Stored)
	case Promote:
		return c.MayPromote(id)
	case Remove:
		return c.MayRemove(id, false)
	case Replace:
		return world.Verdict{Checks: slices.Concat(c.MayRemove(id, true).Checks, c.MayStop(host, c.Unit, false).Checks, add(m.Member.Name, m))}
	case Vacate: // only if that leads to an addition, once no learner is left
		gone := lists.Filter(v.Machines, func(o *Machine) bool { return o.Member.Learner || slices.Contains(v.useless, o) })
		return world.Verdict{Checks: slices.Concat(c.MayRemove(id, false).Checks, add("", gone...))}
	case Join:
		return world.Verdict{Checks: add("")}
	case Recover:
		if !v.serves {
			return world.MaySurvive(host, v.listDatabases(), false)
		}
	}
	return world.Verdict{}
}

// countLoss compares. A cluster that serves has all writes of a member that is neither ahead nor diverged.
func (v view) countLoss(a Action, m *Machine) int64 {
	switch {
	case a < Retire, !a.MakesCluster() && !m.Diverged && (m.Data != NotRead || m.hasMember()):
		return 0
	case v.serves || m.Copy.Revision == 0:
		return -1
	}
	highest := world.FindReach(v.listDatabases()).Highest
	for _, o := range v.Machines {
		if o.Role == Backup && highest > 0 {
			highest = max(highest, o.Copy.Revision)
		}
	}
	return world.LostRevisions(highest, m.Copy.Revision)
}

// isBackupNewer reports whether a cluster without a quorum loses less with its backup than with its best database.
func (v view) isBackupNewer() bool {
	return v.survivor != nil && v.has(func(m *Machine) bool {
		loss := v.countLoss(Restore, m)
		return m.Role == Backup && loss >= 0 && loss < v.countLoss(Recover, v.survivor)
	})
}

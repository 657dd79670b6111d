package recovery

import "slices"

// Action is a kind of step. Those that lose least come first.
type Action int

const (
	Resume     Action = iota // continue the run that holds the machine
	Start                    // etcd on the machines
	Restart                  // the same
	Readdress                // give the members the peer URLs of their machines
	MoveLeader               // to the machine
	Promote                  // the learner

	// The rest cannot be undone.

	Retire  // end etcd on a machine without a member, and set its data aside
	Remove  // a member that should be none
	Replace // the member by a new one, and set its data aside
	Vacate  // remove the member now, so that the machine can join later
	Join    // give the machine a member, and set its data aside
	Rebuild // make a new cluster of the data that is served
	Recover // make a new cluster of the machine's database
	Restore // make a new cluster of the backup
)

// helps is the whole choice of remedies: whether an action on a machine is of use. No line has to care about safety.
// Whether a step may be taken is decided for all alike, by findDoubt, by the safety rules, and by the measure.
func (v view) helps(a Action, m *Machine) bool {
	if !v.serves {
		switch a {
		case Resume:
			return m.Host == Held && v.needsRun && !v.has(isOn(Blocked))
		case Start:
			return v.mayElect && !v.needsAddresses && slices.Contains(v.voters.Starts, m)
		case Restart:
			return v.onlyWaits && slices.Contains(v.voters.Running, m) && m.Host == Usable && m.Process != Waiting
		case Readdress:
			return v.mayElect && v.needsAddresses && slices.Contains(v.voters.Able(), m) && m.Address != Same
		case Recover, Restore:
			return !v.needsRun && v.has(isReachable) && (a == Recover && (m == v.survivor || m == v.rival) || a == Restore && m.Role == Backup)
		}
		return false
	}
	mayRun := m.hasMember() && m.Host == Usable && (m.isSound() || m.Accused) && m.Address == Same && !m.Diverged && (!v.IsAhead(m) || v.canCatchUp(m))
	mayGo := m.Data != Unsafe && !v.IsAhead(m)
	switch a {
	case Resume:
		return m.Host == Held && (m.isDown() || m.Role == Missing || m.Role == Superseded)
	case Start:
		return mayRun && m.Process == Stopped
	case Restart:
		return mayRun && (m.Process == Silent || m.Process == Waiting) && !m.Apart
	case Readdress: // one that serves with too few writes can be replaced only at its address
		return m.Address != Same && !m.Diverged && (m.isSound() || m.Process == Serving && m.Member.Lacks > 0)
	case MoveLeader:
		return m == v.betterLeader
	case Promote:
		return isServingLearner(m) && m.isSound() && m.Member.CaughtUp().Holds
	case Retire:
		return m.Role == Superseded && m.Host != Held && mayGo
	case Remove:
		return m.Role == Unlisted && (m.isDown() || m.Member.Learner && m.Process == Serving)
	case Replace:
		return m.Role == Listed && mayGo && (m.MayBeLost() || m.Address == Same && (m.Data == Useless || m.isDown() && !m.Apart) || m.Diverged)
	case Vacate: // of two learners, none can be promoted
		return v.helps(Promote, m) && v.count(isServingLearner) > 1 ||
			slices.Contains(v.useless, m) && mayGo && (len(v.useless) > 1 || m.Address != Same || !v.judge(Replace, m).OK())
	case Join:
		return m.Role == Missing && mayGo
	case Rebuild: // of two voters, none can be replaced
		return m.Data == Unsafe || m.Data == Useless && m.Process == Serving && m.isVoter() && v.count(isListed) <= 2
	case Recover:
		return m.Role != Backup && (m == v.furthest || m.Diverged && m.Copy.Readable)
	case Restore:
		return m.Role == Backup && m == v.furthest
	}
	return false
}

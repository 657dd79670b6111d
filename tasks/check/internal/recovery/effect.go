package recovery

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// harms are what can be wrong with a machine, the worst first. None applies in a healthy cluster.
var harms = []func(State, *Machine) bool{
	State.lacksQuorum,
	State.isHeldByRun,
	State.locksOwnWrites,
	State.hasWritesOfItsOwn,
	State.hasOldAddress,
	State.hasUnusableData,
	State.awaitsBetterLeader,
	State.doesNotServe,
	State.doesNotRun,
	State.doesNotAnswer,
	State.hasNoVote,
	State.mustJoinOrRetire,
}

func (s State) lacksQuorum(*Machine) bool { return !s.hasQuorum() }

func (State) isHeldByRun(m *Machine) bool { return m.Host == Held }

func (s State) hasWritesOfItsOwn(m *Machine) bool { return m.Diverged || s.IsAhead(m) }

func (State) locksOwnWrites(m *Machine) bool { return m.LocksOwnWrites }

func (State) hasOldAddress(m *Machine) bool { return m.HasMoved() }

func (State) hasUnusableData(m *Machine) bool { return m.hasMember() && !m.isSound() }

func (s State) awaitsBetterLeader(m *Machine) bool {
	return m.Member.Lacks > 0 && s.findBetterLeader() != nil
}

func (State) doesNotServe(m *Machine) bool { return m.hasMember() && m.Process != Serving }

func (State) doesNotRun(m *Machine) bool { return m.hasMember() && !m.runs() }

func (State) doesNotAnswer(m *Machine) bool { return m.hasMember() && !m.answers() }

func (State) hasNoVote(m *Machine) bool { return m.Member.Learner }

func (State) mustJoinOrRetire(m *Machine) bool { return m.Role == Missing || m.Role == Superseded }

// isImprovedBy reports whether, of the harms whose number of machines the step changes, the worst goes down. Since that
// holds for each automatic step, no repair goes in a circle.
func (s State) isImprovedBy(step Step) bool {
	next := s.apply(step)
	for _, harm := range harms {
		before := s.count(func(m *Machine) bool { return harm(s, m) })
		after := next.count(func(m *Machine) bool { return harm(next, m) })
		if after != before {
			return after < before
		}
	}
	return false
}

// apply returns the state after a step that succeeds.
func (s State) apply(step Step) State {
	next := s
	next.Machines = lists.Map(s.Machines, func(m *Machine) *Machine { return new(*m) })
	revision, applied := s.findProgress()
	for _, on := range step.On {
		m := next.Machines[slices.Index(s.Machines, on)]
		switch step.Action {
		case Resume:
			m.Host = Usable
		case Start, Restart:
			m.start()
		case Stop:
			m.stop()
		case Readdress:
			m.Address = Same
			m.start()
		case MoveLeader:
			next.Cluster.Leader = m.Member.ID
		case Promote:
			m.Member.Learner = false
		case Retire, Remove:
			m.retire()
		case RemoveToRejoin:
			m.leaveToRejoin()
		case Replace, Join:
			m.renew(revision, applied)
		case Rebuild:
			next.renewAll(revision)
		case Force, Recover, Restore:
			next.renewAll(m.Copy.Revision)
		}
	}
	next.elect()
	return next
}

// start lets etcd run. Whether it then serves is up to elect.
func (m *Machine) start() {
	m.Evidence = world.HostEvidence{}
	if m.Process != Serving {
		m.Process = Waiting
	}
}

func (m *Machine) stop() {
	m.Evidence = world.HostEvidence{}
	m.Process = Stopped
	m.LocksOwnWrites = false
	m.Copy.Readable = true
}

func (m *Machine) retire() {
	*m = Machine{Role: Retired, Member: world.Member{Host: m.Member.Host}, Host: m.Host, Process: Stopped}
}

func (m *Machine) leaveToRejoin() {
	*m = Machine{Role: Missing, Member: world.Member{Host: m.Member.Host}, Host: m.Host, Process: Stopped, Data: Useless, NeedsInspection: m.NeedsInspection}
}

// renewAll makes a new cluster on all hosts of the inventory.
func (s *State) renewAll(revision int64) {
	for _, m := range s.Machines {
		if m.Host == Absent {
			*m = Machine{Role: Retired, Host: Absent}
		} else if m.Role != Backup {
			m.renew(revision, 0)
		}
	}
}

// renew gives the machine a new voter that serves.
func (m *Machine) renew(revision int64, applied uint64) {
	host := m.Member.Host
	*m = Machine{Host: Usable, Process: Serving, Data: Own, Member: world.Member{
		ID: "new " + host, Name: host, Host: host, Health: world.Healthy, Revision: revision, Applied: applied,
	}}
}

// elect lets the members that wait serve, if a quorum finds each other. They get the writes of all that serve then,
// but those that a member has lost.
func (s *State) elect() {
	scattered := s.SortVoters().Scattered()
	ready := lists.Filter(s.Machines, func(m *Machine) bool { return m.canServe(scattered) })
	served := s.hasQuorum()
	canElect := lists.Count(ready, (*Machine).isVoter) >= world.Quorum(s.count((*Machine).isVoter))
	if !served && !canElect {
		return
	}
	before, applied := s.findProgress()
	revision := before
	for _, m := range ready {
		if m.Copy.Readable {
			revision = max(revision, m.Copy.Revision)
		}
	}
	for _, m := range ready {
		switch {
		case m.Process == Waiting:
			m.serve(revision, applied)
		case served && revision > before:
			m.Data = Useless
			m.Member.Lacks = revision - m.Member.Revision
		}
	}
	s.Cluster.Known = true
	if c := s.listCluster(); c.Member(c.Leader) == nil && len(c.Complete()) > 0 {
		s.Cluster.Leader = c.Complete()[0].ID
	}
}

// canServe reports whether the member serves once there is a quorum. For scattered, see Voters.Scattered.
func (m *Machine) canServe(scattered []*Machine) bool {
	if !m.hasMember() {
		return false
	}
	if m.Process == Serving {
		return true
	}
	hasUsableData := m.isSound() && !m.Diverged
	reachesPeers := !m.Disconnected && !slices.Contains(scattered, m)
	return m.Process == Waiting && hasUsableData && reachesPeers
}

// serve lets a waiting member catch up with the cluster.
func (m *Machine) serve(revision int64, applied uint64) {
	m.Process = Serving
	m.Data = Own
	m.Copy, m.Left = world.Remains{}, sources.Copy{}
	m.NeverServed = false
	m.Fails = false
	m.Member.Name = m.Member.Label()
	m.Member.Health = world.Healthy
	m.Member.Revision = revision
	m.Member.Applied = applied
}

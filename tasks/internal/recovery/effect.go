package recovery

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// measure returns the harm in a state, the worst kind first. It is all zero for a healthy cluster. Since each
// automatic step lowers it, no repair goes in a circle.
func (s State) measure() []int {
	count, serves := s.count, s.hasQuorum()
	return []int{
		min(1, count(func(*Machine) bool { return !serves })),
		count(isOn(Held)),
		count(func(m *Machine) bool { return m.Diverged || s.IsAhead(m) }),
		count((*Machine).HasMoved),
		count(func(m *Machine) bool { return m.hasMember() && !m.isSound() }),
		count(func(m *Machine) bool { return m.Member.Lacks > 0 && s.listCluster().BetterLeader() != nil }),
		count(func(m *Machine) bool { return m.hasMember() && m.Process != Serving }),
		count(func(m *Machine) bool { return m.hasMember() && m.Process <= Stopped }),
		count(func(m *Machine) bool { return m.hasMember() && m.Process < Waiting }),
		count(func(m *Machine) bool { return m.Member.Learner }),
		count(func(m *Machine) bool { return m.Role == Missing || m.Role == Superseded }),
	}
}

// apply returns the state after a step that succeeds.
func (s State) apply(step Step) State {
	next := State{Cluster: s.Cluster, Machines: lists.Map(s.Machines, func(m *Machine) *Machine { return new(*m) })}
	revision, applied := s.findProgress()
	for _, on := range step.On {
		m := next.Machines[slices.Index(s.Machines, on)]
		switch step.Action {
		case Resume:
			m.Host = Usable
		case Start, Restart, Readdress:
			if m.Process != Serving {
				m.Process = Waiting
			}
			if step.Action == Readdress {
				m.Address = Same
			}
		case MoveLeader:
			next.Cluster.Leader = m.Member.ID
		case Promote:
			m.Member.Learner = false
		case Retire, Remove:
			*m = Machine{Role: Retired, Member: world.Member{Host: m.Member.Host}, Host: m.Host, Process: Stopped}
		case Vacate:
			*m = Machine{Role: Missing, Member: world.Member{Host: m.Member.Host}, Host: m.Host, Process: Stopped, Data: Useless, Doubted: m.Doubted}
		case Replace, Join:
			m.renew(revision, applied)
		case Recover, Restore:
			revision = m.Copy.Revision
			fallthrough
		case Rebuild:
			for _, o := range next.Machines {
				if o.Host == Absent {
					*o = Machine{Role: Retired, Host: Absent}
				} else if o.Role != Backup {
					o.renew(revision, 0)
				}
			}
		}
	}
	next.elect()
	return next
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
	ready := lists.Filter(s.Machines, func(m *Machine) bool {
		return m.hasMember() && (m.Process == Serving || m.Process == Waiting && m.isSound() && !m.Apart && !slices.Contains(scattered, m) && !m.Diverged)
	})
	served := s.hasQuorum()
	if !served && len(lists.Filter(ready, (*Machine).isVoter)) < world.Quorum(s.count((*Machine).isVoter)) {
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
			m.Process, m.Data, m.Copy, m.Unborn, m.Fails = Serving, Own, world.Remains{}, false, false
			m.Member.Health, m.Member.Revision, m.Member.Applied, m.Member.Name = world.Healthy, revision, applied, m.Member.Label()
		case served && revision > before:
			m.Data, m.Member.Lacks = Useless, revision-m.Member.Revision
		}
	}
	s.Cluster.Known = true
	if c := s.listCluster(); c.Member(c.Leader) == nil && len(c.Complete()) > 0 {
		s.Cluster.Leader = c.Complete()[0].ID
	}
}

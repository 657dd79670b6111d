package recovery

import (
	"slices"
	"testing"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/quorum"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// observe returns what etcd_remains sees. Unlike repair, it has no member list if no member answers. In listConditions,
// an etcd that runs on useless data without serving has a truncated WAL.
func observe(s State) (*world.Cluster, []world.HostEvidence) {
	c := &world.Cluster{Known: true}
	var hosts []world.HostEvidence
	for _, m := range s.Machines {
		member := m.Member
		if m.Process == Serving {
			member.Standing = world.Serves
		} else if m.Process == Waiting && member.Leader == "" {
			member.Standing = world.Leaderless
		}
		if m.hasMember() {
			c.Members = append(c.Members, member)
		}
		if m.Evidence.Host != "" {
			hosts = append(hosts, m.Evidence)
		} else if m.Host != Absent && m.Role != Unlisted {
			hosts = append(hosts, impliedEvidence(m))
		}
	}
	if quorum.Judge(c, hosts).State == world.QuorumLost { // by the member list in the data of each etcd that runs
		for i := range hosts {
			hosts[i].Stalled = hosts[i].Running
		}
	}
	c.Known = s.has((*Machine).answers)
	return c, hosts
}

// checkPlaybook holds that the playbook of an automatic step does not refuse it because of the quorum.
func (e *explorer) checkPlaybook(s State, step Step, path []string) {
	c, hosts := observe(s)
	j := quorum.Judge(c, hosts)
	serves := j.State == world.QuorumServes
	e.forbid("repair and the playbook disagree whether the cluster serves", serves != s.hasQuorum(), path)
	e.forbid("a step has no reason", step.Reason == "", path)
	switch step.Action {
	case Resume, Start: // they need no quorum
	case Restart, Stop:
		for _, m := range step.On {
			e.forbid("start-member may not stop the member", serves && !s.listCluster().MayStop(m.Member.Host, "", false).OK(), path)
		}
	case Readdress: // the assertion others_first
		staying := len(hosts) - len(step.On)
		e.forbid("change-address waits for an election", !serves && staying >= world.Quorum(len(hosts)), path)
	case Rebuild, Recover, Restore:
		e.forbid("etcd_remains cannot determine the quorum", j.Obstacle != quorum.None, path)
	default:
		e.forbid("members are changed without a quorum", !serves || c.Budget().LacksQuorum(), path)
	}
}

// followRefusal does what a refusal because of the quorum asks of a person. It reports whether there was one.
func followRefusal(s *State, steps []Step) bool {
	for _, step := range steps {
		switch {
		case step.Action.MakesCluster() && step.Refusal.ID == "Q12":
			for _, m := range lists.Filter(s.Machines, isReachable) {
				m.Process = Stopped
				m.Evidence = world.HostEvidence{}
			}
			return true
		case step.Action == Readdress && step.Refusal.ID == "Q1":
			s.Machines = lists.Filter(s.Machines, func(m *Machine) bool { return m.isVoter() || m.Role == Backup })
			return true
		}
	}
	return false
}

func pickConditions(names ...string) []condition {
	all := listConditions()
	return lists.Map(names, func(name string) condition {
		return all[slices.IndexFunc(all, func(c condition) bool { return c.name == name })]
	})
}

// TestEveryEvidence is TestEveryState for hosts that prove more, or less, than their state implies.
func TestEveryEvidence(t *testing.T) {
	damaged := func(process Process, evidence world.HostEvidence) func(*Machine) {
		return func(m *Machine) {
			m.Process, m.Data, m.Evidence = process, Useless, evidence
			m.Evidence.Host, m.Evidence.Looked = m.Member.Host, true
		}
	}
	exploreAll(t, append(pickConditions("serves", "stopped", "silent", "waits behind", "damaged", "off", "no member"),
		condition{"hangs", damaged(Silent, world.HostEvidence{Running: true})},
		condition{"starts", damaged(Silent, world.HostEvidence{Running: true, Starting: true})},
		condition{"of another cluster", damaged(Silent, world.HostEvidence{Running: true, Other: true})},
		condition{"frozen", damaged(Stopped, world.HostEvidence{Running: true, Frozen: true})},
		condition{"something listens", damaged(Stopped, world.HostEvidence{Answers: "h:2380"})},
		condition{"peer port times out", damaged(Stopped, world.HostEvidence{Mute: true})},
	))
}

func TestRefusedLoginProvesNoLoss(t *testing.T) {
	for refused, want := range map[bool]string{false: "", true: "Q12"} {
		s, _ := newState(pickConditions("silent", "damaged", "damaged"), 0, "3.7.3")
		s.Cluster = world.Cluster{Refused: refused}
		steps := listSteps(s)
		if len(steps) != 1 || steps[0].Action != Recover || steps[0].Refusal.ID != want {
			t.Errorf("refused %t: got %+v, want a recovery with the refusal %q", refused, steps, want)
		}
	}
}

func impliedEvidence(m *Machine) world.HostEvidence {
	runs := m.Process > Stopped
	return world.HostEvidence{Host: m.Member.Host, Looked: m.Host != Unread, Running: runs, Stalled: runs && m.Data == Useless}
}

// listSteps is ListSteps for machines that may have no Evidence of their own, and have only a Copy of their data.
func listSteps(s State) Steps {
	implied := lists.Filter(s.Machines, func(m *Machine) bool { return m.Evidence.Host == "" })
	for _, m := range implied {
		m.Evidence = impliedEvidence(m)
		m.Evidence.Dead = m.MayBeLost()
	}
	for _, m := range lists.Filter(s.Machines, isHost) {
		if c := m.Copy; c.Revision > 0 {
			m.Left = sources.Copy{Host: c.Host, Revision: c.Revision, Applied: c.Applied, IsUsable: c.Readable, End: world.WALEnd{Index: c.Applied}}
		}
	}
	steps := s.ListSteps()
	for _, m := range implied {
		m.Evidence = world.HostEvidence{}
	}
	return steps
}

package recovery

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/quorum"
)

// view is a State with what follows from all its machines together.
type view struct {
	State
	quorum quorum.Judgement
	serves bool // the cluster has a quorum

	// If it has none:
	voters    Voters
	ranking   Ranking  // of all sources
	databases Ranking  // of the members' databases alone
	survivor  *Machine // it has the best database
	backup    *Machine // it is the best of the other sources

	// If it has one:
	betterLeader *Machine // see world.Cluster.BetterLeader
	furthest     *Machine // it has the most writes that the cluster lacks, and no start brings them back
}

func isOn(host Host) func(*Machine) bool { return func(m *Machine) bool { return m.Host == host } }

func isListed(m *Machine) bool { return m.Role == Listed }

func isServingLearner(m *Machine) bool {
	return m.Role == Listed && m.Member.Learner && m.Process == Serving
}

func runsOtherCluster(m *Machine) bool { return m.Role == Missing && m.Diverged && m.runs() }

func isReachable(m *Machine) bool { return m.Role != Backup && m.Host != Unread && m.Host != Absent }

func isServingVoter(m *Machine) bool { return m.isVoter() && m.Process == Serving }

func isDisconnected(m *Machine) bool { return m.Disconnected }

// isDownOnUselessData reports whether the member has to be replaced, and its host is ready for that.
func isDownOnUselessData(m *Machine) bool {
	return m.Role == Listed && m.isDown() && m.Host == Usable && m.Data == Useless
}

func (s State) view() view {
	v := view{State: s, quorum: s.JudgeQuorum()}
	v.serves = v.quorum.State == world.QuorumServes
	if v.serves {
		v.betterLeader = s.findBetterLeader()
		v.furthest = s.findFurthest()
		return v
	}
	v.voters = s.SortVoters()
	candidates := s.listCandidates()
	v.ranking = s.rank(candidates)
	v.databases = s.rank(lists.Filter(candidates, isHost))
	v.survivor = v.databases.Best
	v.backup = s.rank(lists.Filter(candidates, isBackup)).Best
	return v
}

func (s State) findBetterLeader() *Machine {
	better := s.listCluster().BetterLeader()
	if better == nil {
		return nil
	}
	return s.Machines[slices.IndexFunc(s.Machines, func(m *Machine) bool { return m.Member.ID == better.ID })]
}

// listDatabases returns the Copy of each machine, and none of a backup.
func (s State) listDatabases() []world.Remains {
	return lists.Map(s.Machines, func(m *Machine) world.Remains {
		if m.Role == Backup {
			return world.Remains{}
		}
		return m.Copy
	})
}

// findFurthest returns the copy with the most writes that the live cluster lacks. It returns nil if there is none, or
// if starting a member brings those writes back.
func (s State) findFurthest() (furthest *Machine) {
	ahead := lists.Filter(s.Machines, s.IsAhead)
	for _, m := range ahead {
		if furthest == nil || isBetterSource(m, furthest) {
			furthest = m
		}
	}
	for _, m := range ahead {
		hasAllWrites := m.Copy.Revision == furthest.Copy.Revision
		if hasAllWrites && s.canCatchUp(m) && !m.Fails {
			return nil
		}
	}
	return furthest
}

// isBetterSource prefers the higher revision, and then a database to a backup.
func isBetterSource(m, than *Machine) bool {
	if m.Copy.Revision != than.Copy.Revision {
		return m.Copy.Revision > than.Copy.Revision
	}
	return m.Role != Backup
}

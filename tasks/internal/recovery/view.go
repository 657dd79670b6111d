package recovery

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// view is a State with what follows from all its machines together.
type view struct {
	State
	serves bool // the cluster has a quorum

	// If it has none:
	voters         Voters
	needsRun       bool     // only the run that holds machines can bring it back
	mayElect       bool     // enough voters run, or can be started
	needsAddresses bool     // these would not find each other
	onlyWaits      bool     // enough of them run, and nothing is known to keep them apart
	survivor       *Machine // it has the database with which the least is lost
	rival          *Machine // see world.Remains.Rival

	// If it has one:
	useless      []*Machine // the members that are down, and have to be replaced
	betterLeader *Machine   // see world.Cluster.BetterLeader
	furthest     *Machine   // it has the most writes that the cluster lacks, and no start brings them back
	mayBeWrong   bool       // the cluster has lost writes, a second one runs, or all that serve may have their true data elsewhere
}

func isOn(host Host) func(*Machine) bool { return func(m *Machine) bool { return m.Host == host } }

func isListed(m *Machine) bool { return m.Role == Listed }

func isServingLearner(m *Machine) bool {
	return m.Role == Listed && m.Member.Learner && m.Process == Serving
}

func runsOtherCluster(m *Machine) bool { return m.Role == Missing && m.Diverged && m.Process > Stopped }

func isReachable(m *Machine) bool { return m.Role != Backup && m.Host != Unread && m.Host != Absent }

func (s State) view() view {
	v := view{State: s, serves: s.hasQuorum()}
	if v.serves {
		v.useless = lists.Filter(s.Machines, func(m *Machine) bool { return m.Role == Listed && m.isDown() && m.Host == Usable && m.Data == Useless })
		if better := s.listCluster().BetterLeader(); better != nil {
			v.betterLeader = s.Machines[slices.IndexFunc(s.Machines, func(m *Machine) bool { return m.Member.ID == better.ID })]
		}
		v.furthest = s.findFurthest()
		v.mayBeWrong = v.furthest != nil || s.has(runsOtherCluster) || !s.has(func(m *Machine) bool { return m.Process == Serving && !m.Doubted })
		return v
	}
	v.voters = s.SortVoters()
	able, moved := v.voters.Able(), len(v.voters.Scattered())
	v.needsRun = s.has(isOn(Held)) && (!v.voters.Suffice() || slices.ContainsFunc(able, (*Machine).HasMoved))
	v.mayElect = v.voters.Suffice() && !v.needsRun
	v.needsAddresses = moved > 0 && (len(v.voters.Starts) == 0 || moved == len(able))
	v.onlyWaits = v.mayElect && moved == 0 && len(v.voters.Starts) == 0 && !slices.ContainsFunc(able, func(m *Machine) bool { return m.Apart })
	if best := world.BestRemains(s.listDatabases()); best >= 0 {
		v.survivor, v.rival = s.Machines[best], s.findRival(s.Machines[best].Copy)
	}
	return v
}

// findRival leaves it to the playbook if the keys of a database were not read, since these may decide.
func (s State) findRival(of world.Remains) *Machine {
	all := s.listDatabases()
	host, _ := of.Rival(all)
	if host == "" || slices.ContainsFunc(all, func(r world.Remains) bool { return r.Readable && r.KeysHash == r.Host }) {
		return nil
	}
	return s.Machines[slices.IndexFunc(all, func(r world.Remains) bool { return r.Host == host })]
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

// findFurthest prefers a database to a backup with the same revision.
func (s State) findFurthest() (furthest *Machine) {
	ahead := lists.Filter(s.Machines, s.IsAhead)
	for _, m := range ahead {
		if furthest == nil || m.Copy.Revision > furthest.Copy.Revision || m.Copy.Revision == furthest.Copy.Revision && m.Role != Backup {
			furthest = m
		}
	}
	if slices.ContainsFunc(ahead, func(m *Machine) bool { return m.Copy.Revision == furthest.Copy.Revision && s.canCatchUp(m) && !m.Fails }) {
		return nil
	}
	return furthest
}

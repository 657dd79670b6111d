// Package recovery is the model of a broken cluster: a state for each machine, the actions that change it, and a
// measure of the harm that each step has to lower. It knows the safety rules of package world. It must not know how
// a host is read, which playbook does an action, or how a finding is worded.
//
// Begin reading with Machine, then ListSteps. choices.go has the whole choice of remedies, and doubts.go says which of
// them repair may run without a person. offers.go selects the steps for one fault, and priority.go orders the faults.
package recovery

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// State is what is known of a cluster.
type State struct {
	Cluster  world.Cluster // its Members are taken from Machines
	Machines []*Machine

	ClusterID    string       // whose data the machines have, also if no member answers
	History      sources.List // for its breaks
	UnreadStores []string     // as in sources.Replacement

	SparesAreGone bool // the inventory has spare hosts, and none of them can get a member
}

// Machine is a host, a member, or both. The zero value of Host, Process and Data is "not known". Another source, such
// as a backup or a salvage, counts as a machine that has nothing but a Copy.
type Machine struct {
	Role    Role
	Member  world.Member // without a member, only its Host is set
	Host    Host
	Process Process
	Data    Data
	Address Address
	Stored  world.Data    // whose data it has
	Copy    world.Remains // Readable if a new cluster can be made of it; KeysHash is its Host if the keys were not read

	WAL    *sources.WAL    // nil unless a WAL of this cluster was read
	Source *sources.Source // what a machine with the role Backup stands for
	Left   sources.Copy    // for the count of a loss; zero unless it has data of this cluster

	// Evidence is the host as a recovery playbook sees it, given the lost hosts and other clusters that the step names.
	// Its zero value proves nothing.
	Evidence world.HostEvidence

	V2 V2

	NeverServed       bool // its member was added, and has never served
	Fails             bool // the last start of etcd has failed
	DamageUnconfirmed bool // its data is Useless only by what etcd said then, so another start has to confirm that
	Disconnected      bool // etcd runs, and gets no connection to other members
	Advances          bool // etcd does not serve yet, and was seen to get ahead, as with a snapshot from the leader
	RestartedInVain   bool // a restart has not helped, and nothing has changed since
	HasLostWrites     bool // it is a backup of the history that the members have lost, so their revisions say nothing
	Diverged          bool // its data may have writes that are in no other history
	LocksOwnWrites    bool // it has Diverged, and an etcd that can get no quorum keeps its database from being read
	NeedsInspection   bool // the true data may be elsewhere on the host, or a trial shows that no new member would run there
}

// Role says whether a machine has a member, and whether it should have one.
type Role int

const (
	Listed     Role = iota // it has one, and should
	Unlisted               // it has one, and should not
	Missing                // it has none, and should have one
	Superseded             // another machine has taken its place, and it still has data
	Retired                // it has none, and nothing is left to do
	Backup
)

// Host says whether etcd can run on a machine.
type Host int

const (
	Unread  Host = iota // it does not answer, or refuses the login
	Absent              // the inventory does not say how to read it
	Usable              // nothing is known to be in the way
	Blocked             // a person has to correct something, or another tool runs etcd
	Held                // a run that has not ended keeps etcd from starting
)

// Process is the state of etcd on a machine.
type Process int

const (
	Unseen  Process = iota
	Stopped         // also if it is frozen, or ends after each start
	Silent          // it runs, and does not answer
	Hidden          // it may serve others: it refuses this program, or cannot be asked from here
	Waiting         // it answers, and does not serve
	Serving
)

// Data says whether the member can go on with the data that its machine has.
type Data int

const (
	NotRead Data = iota // it counts as usable until it is read
	Own
	Behind  // its own, but the WAL lacks entries that were committed
	Useless // it is shown to be missing, damaged, somebody else's, or different from the cluster's
	Unsafe  // etcd runs on it, and the cluster can neither keep nor replace that member
)

// Address says whether the member list has the peer URLs that the inventory has for the machine.
type Address int

const (
	Same        Address = iota
	Moved               // it has others
	Unconfirmed         // it has others, with which the member serves, so the inventory may have a typing error
)

func (m *Machine) hasMember() bool { return m.Role == Listed || m.Role == Unlisted }

func (m *Machine) isVoter() bool { return m.hasMember() && !m.Member.Learner }

// isDown reports whether the machine has a member that is known not to serve.
func (m *Machine) isDown() bool { return m.hasMember() && m.Process != Serving && m.Process != Hidden }

// runs reports whether etcd is seen to run, or may be serving others.
func (m *Machine) runs() bool { return m.Process != Unseen && m.Process != Stopped }

func (m *Machine) answers() bool { return m.Process == Waiting || m.Process == Serving }

// isSound reports whether nothing is known to be wrong with the data.
func (m *Machine) isSound() bool { return m.Data != Useless && m.Data != Unsafe }

// isStartable reports whether the member does not run, and nothing is known that keeps it from serving.
func (m *Machine) isStartable() bool {
	return m.hasMember() && m.Host == Usable && m.Process == Stopped && m.isSound()
}

// HasMoved reports whether the member list has other peer URLs for the machine than the inventory.
func (m *Machine) HasMoved() bool { return m.Address != Same }

// MayBeLost reports whether neither the host nor an etcd on it answers.
func (m *Machine) MayBeLost() bool { return m.Host == Unread && m.Process == Unseen }

// IsOmittedVoter reports whether a voter that has served does not answer, and has no host among the inventory's members.
func (m *Machine) IsOmittedVoter() bool {
	hasVoted := !m.Member.Learner && !m.NeverServed
	return hasVoted && m.Role == Unlisted && m.Host == Absent && m.Process == Unseen
}

func (s State) has(is func(*Machine) bool) bool { return slices.ContainsFunc(s.Machines, is) }

func (s State) count(is func(*Machine) bool) int { return lists.Count(s.Machines, is) }

// hasQuorum reports whether the cluster accepts writes. A single voter that serves proves it.
func (s State) hasQuorum() bool {
	return s.has(isServingVoter)
}

// findProgress returns the highest revision and the highest applied index of the members that answer.
func (s State) findProgress() (revision int64, applied uint64) {
	for _, m := range s.Machines {
		revision, applied = max(revision, m.Member.Revision), max(applied, m.Member.Applied)
	}
	return revision, applied
}

// IsAhead reports whether a cluster that serves lacks writes of the machine's copy. A majority of its
// members has then started on old data, or on none.
func (s State) IsAhead(m *Machine) bool {
	revision, _ := s.findProgress()
	return m.Copy.Readable && (m.Copy.Revision > revision || m.HasLostWrites) && s.hasQuorum()
}

// canCatchUp reports whether a member that is ahead can simply start: the cluster has all entries of its
// log, and has only lost their effect. Once it serves, the others are replaced.
func (s State) canCatchUp(m *Machine) bool {
	_, applied := s.findProgress()
	return m.hasMember() && m.isSound() && m.Copy.Applied <= applied
}

// listCluster returns the cluster, as the safety rules take it, without the members of these machines.
func (s State) listCluster(without ...*Machine) *world.Cluster {
	c := s.Cluster
	c.Members = make([]world.Member, 0, len(s.Machines))
	for _, m := range s.Machines {
		if m.hasMember() && !slices.Contains(without, m) {
			c.Members = append(c.Members, m.Member)
		}
	}
	return &c
}

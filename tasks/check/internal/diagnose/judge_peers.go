package diagnose

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/check/internal/recovery"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
)

// areDisconnected reports whether two members answer, and have no connection to each other.
func (j *judge) areDisconnected(a, b world.Member) bool {
	misses := func(from, to world.Member) bool {
		return from.Version != "" && slices.Contains(j.Host(from.Host).Reach.CutOff, to.Host)
	}
	return j.MemberFacts(a.ID).IsApart(j.MemberFacts(b.ID)) || (misses(a, b) && misses(b, a))
}

// isDisconnected reports whether m lacks a connection to any member that answers.
func (j *judge) isDisconnected(m world.Member) bool {
	return slices.ContainsFunc(j.Cluster.Members, func(other world.Member) bool { return j.areDisconnected(m, other) })
}

// findCutHosts returns the hosts on which etcd runs, and to which the host gets no connection.
func (j *judge) findCutHosts(h *facts.Host) []string {
	return lists.Filter(h.Unreached, func(name string) bool {
		other, m := j.Host(name), j.memberOn(name)
		if !other.IsObserved() || m == nil || j.hasMoved(*m) {
			return false
		}
		return m.Health == world.Healthy || (other.Runs() && other.Listening != "")
	})
}

// tolerance is how many voters may fail, whichever they are. After that, one of the rest has to reach a quorum.
func (j *judge) tolerance() int {
	b := j.Cluster.Budget()
	voters := lists.Filter(j.Cluster.Members, func(m world.Member) bool { return !m.Learner && m.Health == world.Healthy })
	if !slices.ContainsFunc(voters, j.isDisconnected) {
		return b.Tolerance()
	}
	var survives func(left []world.Member, from, failures int) bool // whichever of left[from:] fail
	survives = func(left []world.Member, from, failures int) bool {
		for i := from; failures > 0 && i < len(left); i++ {
			if !survives(slices.Delete(slices.Clone(left), i, i+1), i, failures-1) {
				return false
			}
		}
		return slices.ContainsFunc(left, func(leader world.Member) bool {
			return len(lists.Filter(left, func(m world.Member) bool { return !j.areDisconnected(leader, m) })) >= b.Quorum
		})
	}
	n := b.Tolerance()
	for n > 0 && !survives(voters, 0, n) {
		n--
	}
	return n
}

// judgePeers has one finding for all members that answer and do not reach each other.
func (j *judge) judgePeers() {
	var p PeersDisconnected
	var pairs [][2]world.Member
	for i, a := range j.Cluster.Members {
		cut := Cut{From: j.Label(a.ID)}
		for _, b := range j.Cluster.Members[i+1:] {
			if j.areDisconnected(a, b) && !j.explainsDisconnection(a) && !j.explainsDisconnection(b) {
				cut.To = append(cut.To, j.Label(b.ID))
				pairs = append(pairs, [2]world.Member{a, b})
			}
		}
		if len(cut.To) > 0 {
			p.Cuts = append(p.Cuts, cut)
		}
	}
	if len(pairs) == 0 {
		return
	}
	p.HostsCut, p.HostsReach = j.compareWithHosts(pairs)
	suspects := j.listSuspects(pairs)
	p.URLs = lists.FlatMap(suspects, func(m world.Member) []string { return m.PeerURLs })

	level := Warning
	hitsVoter := slices.ContainsFunc(suspects, func(m world.Member) bool { return !m.Learner })
	endsTolerance := hitsVoter && j.Tolerance == 0 && !j.NeedsAllVoters()
	if !j.HasQuorum() || endsTolerance {
		level = Critical
	}
	need := NeedNetwork
	if p.HostsReach {
		need = NeedSettings
	}
	f := j.addShared(level, "peers-apart", lists.Map(suspects, j.LabelOf), p)
	f.require(need, lists.Without(hostsOf(suspects), "")...)
	serving := lists.Filter(suspects, func(m world.Member) bool { return m.Health == world.Healthy }) // the others have a finding
	f.Clues = j.listClues(serving...)
	j.advisePeerFaults(f, j.peerFaults)
}

// compareWithHosts reports whether a connection between the hosts of a pair has failed, or else all were tried.
func (j *judge) compareWithHosts(pairs [][2]world.Member) (cut, reach bool) {
	reach = true
	for _, pair := range pairs {
		for i, from := range pair {
			h, to := j.Host(from.Host), pair[1-i].Host
			isUnreached := slices.Contains(h.Unreached, to) || slices.Contains(h.Reach.CutOff, to)
			if isUnreached || j.Pace.Between(from.Host, to).Stalls {
				return true, false
			}
			reach = reach && h.Listening != ""
		}
	}
	return false, reach
}

// listSuspects returns the members that are in all pairs, since the fault is probably there, or else those in any.
func (j *judge) listSuspects(pairs [][2]world.Member) []world.Member {
	count := func(m world.Member) int {
		return lists.Count(pairs, func(pair [2]world.Member) bool { return pair[0].ID == m.ID || pair[1].ID == m.ID })
	}
	inAll := lists.Filter(j.Cluster.Members, func(m world.Member) bool { return count(m) == len(pairs) })
	if len(inAll) > 0 {
		return inAll
	}
	return lists.Filter(j.Cluster.Members, func(m world.Member) bool { return count(m) > 0 })
}

// explainsDisconnection reports whether another finding has the cause: the member's certificates, or its new address
// in an outage.
func (j *judge) explainsDisconnection(m world.Member) bool {
	h := j.Host(m.Host)
	hasTLSFault := h.HasCertificateProblems() || len(h.Certificates.Refuses) > 0 || j.explainsSilence(j.MemberFacts(m.ID).Certificates)
	hasMoved := slices.ContainsFunc(j.state.Machines, func(o *recovery.Machine) bool { return o.Member.ID == m.ID && o.HasMoved() })
	return hasTLSFault || (hasMoved && !j.HasQuorum())
}

// isUnasked reports whether the member was not reached only because it advertises an address that means
// "this machine", as etcd does by default. Other members say that it is connected to them.
func (j *judge) isUnasked(m world.Member) bool {
	if m.Version != "" || m.Host != "" {
		return false
	}
	advertisesOnlyLocal := len(m.ClientURLs) > 0 && lists.Count(m.ClientURLs, facts.IsLocal) == len(m.ClientURLs)
	if !advertisesOnlyLocal || slices.ContainsFunc(m.PeerURLs, facts.IsLocal) {
		return false
	}
	known := lists.Filter(j.Members, func(f examine.MemberFacts) bool { return f.ConnectedKnown })
	return len(known) == 0 || slices.ContainsFunc(known, func(f examine.MemberFacts) bool { return slices.Contains(f.Connected, m.ID) })
}

// judgeUnasked has one finding for all such members.
func (j *judge) judgeUnasked() {
	members := lists.Filter(j.Cluster.Members, j.isUnasked)
	if len(members) == 0 {
		return
	}
	about := prose.List(lists.Map(members, j.LabelOf))
	j.add(Warning, "advertises-localhost", about, AdvertisesLocalhost{members[0].ClientURLs[0]}).require(NeedSettings)
}

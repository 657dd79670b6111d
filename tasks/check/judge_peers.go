package check

import (
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/recovery"
)

// areApart reports whether two members answer, and have no connection to each other.
func (j *judge) areApart(a, b world.Member) bool {
	return j.observedMember(a.ID).IsApart(j.observedMember(b.ID)) || j.areCutApart(a, b)
}

// apartFrom returns the members to which m has no connection, although they answer.
func (j *judge) apartFrom(m world.Member) []world.Member {
	return lists.Filter(j.Cluster.Members, func(other world.Member) bool { return j.areApart(m, other) })
}

// tolerance is how many voters may fail, whichever they are. After that, one of the rest has to reach a quorum.
func (j *judge) tolerance() int {
	b := j.Cluster.Budget()
	voters := lists.Filter(j.Cluster.Members, func(m world.Member) bool { return !m.Learner && m.Health == world.Healthy })
	if !slices.ContainsFunc(voters, func(m world.Member) bool { return len(j.apartFrom(m)) > 0 }) {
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
			return len(lists.Filter(left, func(m world.Member) bool { return !j.areApart(leader, m) })) >= b.Quorum
		})
	}
	n := b.Tolerance()
	for n > 0 && !survives(voters, 0, n) {
		n--
	}
	return n
}

// judgePeers has one finding for all members that answer and do not reach each other. If the certificates of
// one of two explain that, or its new address in an outage, the finding on those does.
func (j *judge) judgePeers() {
	moved := membersOf(lists.Filter(j.state.Machines, (*recovery.Machine).HasMoved))
	isExplained := func(m world.Member) bool {
		return j.hasCertificateFault(m) || !j.hasQuorum() && slices.ContainsFunc(moved, func(o world.Member) bool { return o.ID == m.ID })
	}
	members := j.Cluster.Members
	var pairs, about, hosts []string
	var ends []world.Member
	cut, tried := false, true // whether a connection between their hosts has failed, and whether all were tried
	for i, a := range members {
		var others []string
		for _, b := range members[i+1:] {
			if j.areApart(a, b) && !isExplained(a) && !isExplained(b) {
				others, ends = append(others, j.label(b.ID)), append(ends, a, b)
				for _, way := range [][2]string{{a.Host, b.Host}, {b.Host, a.Host}} {
					h := j.observedHost(way[0])
					cut = cut || h != nil && slices.Contains(slices.Concat(h.observation().Unreached, h.details().cutOff), way[1])
					tried = tried && h.observation().Listening != ""
				}
			}
		}
		if len(others) > 0 {
			pairs = append(pairs, j.label(a.ID)+" has no connection to "+prose.List(others))
		}
	}
	if len(pairs) == 0 {
		return
	}
	// If one member is an end of all missing connections, the fault is probably there.
	count := func(m world.Member) int {
		return len(lists.Filter(ends, func(end world.Member) bool { return end.ID == m.ID }))
	}
	suspects := lists.Filter(members, func(m world.Member) bool { return 2*count(m) == len(ends) })
	if len(suspects) == 0 {
		suspects = lists.Filter(members, func(m world.Member) bool { return count(m) > 0 })
	}
	var urls []string
	for _, m := range suspects {
		about, hosts, urls = append(about, j.label(m.ID)), append(hosts, strings.Fields(m.Host)...), append(urls, m.PeerURLs...)
	}
	level, cause := Warning, "Members are running, but cannot reach each other: "+strings.Join(pairs, "; ")+"."
	switch left := j.tolerance(); {
	case !j.hasQuorum():
		level = Critical
	case left == 0 && j.Cluster.Budget().Voters > 2 && slices.ContainsFunc(suspects, func(m world.Member) bool { return !m.Learner }):
		level, cause = Critical, cause+" The failure of one more member can stop all writes."
	}
	need, cure := NeedNetwork, "Test whether their hosts reach %s, in both directions. If they do, the members' logs show the cause."
	if cut {
		cure = "Check firewalls and routes for %s, in both directions. The members then reconnect automatically."
	} else if tried {
		need, cure = NeedSettings, "Their hosts do reach %s. Check the unit, the environment and the log of etcd."
	}
	f := j.add(level, "peers-apart", j.names(about), cause, fmt.Sprintf(cure, prose.List(urls))).require(need, hosts...)
	f.Clues = j.listClues(lists.Filter(suspects, func(m world.Member) bool { return m.Health == world.Healthy })...) // the others have a finding
}

// hasCertificateFault reports whether a finding on certificates says why the member refuses others, or is refused.
func (j *judge) hasCertificateFault(m world.Member) bool {
	if h := j.observedHost(m.Host); h != nil && len(h.details().certificateProblems)+len(h.details().certificates.Refuses) > 0 {
		return true
	}
	return j.explainsSilence(j.observedMember(m.ID).Certificates)
}

// isUnasked reports whether the member was not reached only because it advertises an address that means
// "this machine", as etcd does by default. Other members say that it is connected to them.
func (j *judge) isUnasked(m world.Member) bool {
	if m.Version != "" || m.Host != "" || len(m.ClientURLs) == 0 || slices.ContainsFunc(m.PeerURLs, isLocal) ||
		slices.ContainsFunc(m.ClientURLs, func(u string) bool { return !isLocal(u) }) {
		return false
	}
	known := lists.Filter(j.Members, func(f MemberFacts) bool { return f.ConnectedKnown })
	return len(known) == 0 || slices.ContainsFunc(known, func(f MemberFacts) bool { return slices.Contains(f.Connected, m.ID) })
}

// isLocal reports whether a URL leads to whichever machine uses it.
func isLocal(text string) bool {
	u, err := url.Parse(text)
	return err == nil && (slices.Contains([]string{"localhost", "127.0.0.1", "::1"}, u.Hostname()) || net.ParseIP(u.Hostname()).IsUnspecified())
}

// judgeUnasked has one finding for all such members.
func (j *judge) judgeUnasked() {
	members := lists.Filter(j.Cluster.Members, j.isUnasked)
	if len(members) == 0 {
		return
	}
	about := prose.List(lists.Map(members, func(m world.Member) string { return j.label(m.ID) }))
	j.add(Warning, "advertises-localhost", about,
		fmt.Sprintf("Cannot determine whether %s can serve: the advertised client URL is %s, which other machines cannot use.", about, members[0].ClientURLs[0]),
		"Run the check with the endpoints of all members. "+
			"For clients that ask for the member list, set advertise-client-urls to the address of each host, and restart the members one at a time.",
	).require(NeedSettings)
}

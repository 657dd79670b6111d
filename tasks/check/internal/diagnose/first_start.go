package diagnose

import (
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
)

// This file is about members that were added, and have never served.

// forgetBlankData lets all other rules see no data where only a failed first start has left a database.
func (j *judge) forgetBlankData() {
	j.Hosts = lists.Map(j.Hosts, func(h *facts.Host) *facts.Host {
		m := j.memberOn(h.Name)
		isBlank := h.Data != nil && h.Data.IsBlank
		if !isBlank || m == nil || !j.hasNeverServed(*m) {
			return h
		}
		empty := *h
		empty.Data = &memberdata.Observation{}
		return &empty
	})
}

// isSetToJoin reports whether a start would let the member join, although it has no data.
func (j *judge) isSetToJoin(m world.Member) bool {
	h := j.Host(m.Host)
	return j.hasNeverServed(m) && !h.Alone && h.NewCluster == "" && !j.listsOtherMembers(h)
}

// listsOtherMembers reports whether etcd refuses the host's initial-cluster beside the member list. etcd resolves names,
// so different URLs count only after it has said so.
func (j *judge) listsOtherMembers(h *facts.Host) bool {
	given, err := world.ParseInitialCluster(h.Start.InitialCluster.Value)
	if err != nil {
		return false
	}
	var urls []string
	for _, ofMember := range given {
		urls = append(urls, ofMember...)
	}
	lacksMember := slices.ContainsFunc(j.members, func(m world.Member) bool { return !sharesURL(m.PeerURLs, urls) })
	return len(given) != len(j.members) || (lacksMember && strings.Contains(h.Failure, "error validating peerURLs"))
}

// findJoinObstacle returns nil unless only its settings keep a voter from joining that the quorum needs. Beside a quorum,
// a replacement writes new settings.
func (j *judge) findJoinObstacle(h *facts.Host) *Obstacle {
	m := j.memberOn(h.Name)
	isNewVoter := m != nil && !m.Learner && j.hasNeverServed(*m)
	hasItsSettings := isNewVoter && h.Start.InitialCluster.IsSet && world.SharesAddress(h.Start.PeerURLs, m.PeerURLs)
	if j.HasQuorum() || !hasItsSettings || !h.LacksData() || j.isSetToJoin(*m) {
		return nil
	}
	named := lists.Map(j.members, func(m world.Member) world.Member {
		if spec := j.Spec(m.Host); m.Name == "" && spec != nil {
			m.Name = spec.Member.Name
		}
		m.Name = m.Label()
		return m
	})
	return newObstacle(h, JoinRefused, NeedSettings, world.InitialCluster(named))
}

package etcdclient

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
)

// listAnswer is the answer of one endpoint to a request for the member list.
type listAnswer struct {
	endpoint string
	linear   bool // the request was for the list that a quorum agrees on, not for what the member remembers
	response *clientv3.MemberListResponse
	err      error
}

func (s listAnswer) memberID() string { return memberlist.HexID(s.response.Header.MemberId) }

func (s listAnswer) clusterID() string { return memberlist.HexID(s.response.Header.ClusterId) }

// hasMember reports whether the list has the member that gave the other answer.
func (s listAnswer) hasMember(other listAnswer) bool {
	return slices.ContainsFunc(s.response.Members, func(m *pb.Member) bool { return m.ID == other.response.Header.MemberId })
}

// isApartFrom reports whether two members have the same cluster ID, and one does not list the other, as after
// force-new-cluster by hand. A member that does not list itself is being removed, or is still joining.
func (s listAnswer) isApartFrom(other listAnswer) bool {
	return s.response.Header.ClusterId == other.response.Header.ClusterId && s.hasMember(s) && other.hasMember(other) &&
		!(s.hasMember(other) && other.hasMember(s))
}

// listAnswers is what the endpoints have answered so far.
type listAnswers struct {
	lists []listAnswer     // in the order of their arrival
	errs  map[string]error // by endpoint
}

func (all *listAnswers) add(s listAnswer) {
	switch {
	case s.err == nil:
		all.lists = append(all.lists, s)
	case all.errs == nil:
		all.errs = map[string]error{s.endpoint: s.err}
	case all.errs[s.endpoint] == nil || !s.linear:
		all.errs[s.endpoint] = s.err
	}
}

func (all *listAnswers) ofCluster(id uint64) []listAnswer {
	return lists.Filter(all.lists, func(s listAnswer) bool { return s.response.Header.ClusterId == id })
}

// groupEndpoints returns those that have given a list, by cluster ID.
func (all *listAnswers) groupEndpoints() map[uint64][]string {
	endpoints := map[uint64][]string{}
	for _, s := range all.lists {
		id := s.response.Header.ClusterId
		endpoints[id] = lists.AppendNew(endpoints[id], s.endpoint)
	}
	return endpoints
}

func (all *listAnswers) hasQuorum(id uint64) bool {
	return slices.ContainsFunc(all.ofCluster(id), func(s listAnswer) bool { return s.linear })
}

// findBest returns the most reliable list of a cluster: one that a quorum agrees on, not from the member avoid, and
// of the latest term. It is nil if there is none, or if the member that remembers it has refused this program's
// request for the agreed one: etcd gives the former to everybody.
func (all *listAnswers) findBest(id uint64, avoid string) *listAnswer {
	rank := func(s listAnswer) int {
		switch {
		case !s.linear:
			return 0
		case s.memberID() == avoid:
			return 1
		}
		return 2
	}
	answers := all.ofCluster(id)
	if len(answers) == 0 {
		return nil
	}
	best := slices.MaxFunc(answers, func(a, b listAnswer) int {
		return cmp.Or(rank(a)-rank(b), cmp.Compare(a.response.Header.RaftTerm, b.response.Header.RaftTerm))
	})
	if !best.linear && CredentialsRefused(all.errs[best.endpoint]) {
		return nil
	}
	return &best
}

// findEndpoint returns the endpoint at which a member has answered, or "".
func (all *listAnswers) findEndpoint(id uint64, member string) string {
	for _, s := range slices.Backward(all.ofCluster(id)) {
		if s.memberID() == member {
			return s.endpoint
		}
	}
	return ""
}

// findApart returns the endpoints of the members that are apart from another one.
func findApart(answers []listAnswer) (endpoints []string) {
	for _, s := range answers {
		if slices.ContainsFunc(answers, s.isApartFrom) {
			endpoints = lists.AppendNew(endpoints, s.endpoint)
		}
	}
	slices.Sort(endpoints)
	return endpoints
}

// describeSplit says that several clusters with this ID have a quorum; "" if the answers do not show that.
func (all *listAnswers) describeSplit(id uint64) string {
	apart := findApart(lists.Filter(all.ofCluster(id), func(s listAnswer) bool { return s.linear }))
	if len(apart) == 0 {
		return ""
	}
	return fmt.Sprintf("more than one cluster is running with the ID %s, as after force-new-cluster: the member lists at %s differ; "+
		"stop etcd on the hosts with the wrong data first", memberlist.HexID(id), strings.Join(apart, " and "))
}

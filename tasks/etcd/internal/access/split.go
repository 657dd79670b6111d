package access

import (
	"fmt"
	"slices"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/etcdplay/etcdplay/engine/lists"
)

// After force-new-cluster by hand, two clusters can serve under one ID. Only their member lists tell them apart.

// hasMember reports whether the list has the member that gave the other answer.
func (s listAnswer) hasMember(other listAnswer) bool {
	return slices.ContainsFunc(s.response.Members, func(m *pb.Member) bool { return m.ID == other.response.Header.MemberId })
}

// isApartFrom reports whether two members have the same cluster ID, and one does not list the other. A member that
// does not list itself is being removed, or is still joining.
func (s listAnswer) isApartFrom(other listAnswer) bool {
	return s.response.Header.ClusterId == other.response.Header.ClusterId && s.hasMember(s) && other.hasMember(other) &&
		!(s.hasMember(other) && other.hasMember(s))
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
func describeSplit(answers []listAnswer, id uint64) string {
	apart := findApart(lists.Filter(answers, func(s listAnswer) bool { return s.linear && s.response.Header.ClusterId == id }))
	if len(apart) == 0 {
		return ""
	}
	return fmt.Sprintf("more than one cluster serves with the ID %x, as after force-new-cluster: the member lists at %s differ; "+
		"stop etcd on the hosts with the wrong data first", id, strings.Join(apart, " and "))
}

package access

import (
	"slices"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// newAnswer is one from a member of cluster 7. Each letter is a member.
func newAnswer(from rune, members string, linear bool) listAnswer {
	r := &clientv3.MemberListResponse{Header: &pb.ResponseHeader{ClusterId: 7, MemberId: uint64(from)}}
	for _, m := range members {
		r.Members = append(r.Members, &pb.Member{ID: uint64(m)})
	}
	return listAnswer{endpoint: string(from), linear: linear, response: r}
}

func TestSplit(t *testing.T) {
	for name, c := range map[string]struct {
		ofA, ofB        string
		bServes, splits bool
	}{
		"one cluster":                  {"abc", "abc", true, false},
		"a member was just added":      {"abc", "ab", true, false},
		"b was just removed":           {"ac", "ac", true, false},
		"b does not know its removal":  {"ac", "abc", false, false},
		"both were forced":             {"a", "b", true, true},
		"b was forced, and a goes on":  {"abc", "b", true, true},
		"b was forced, and then grown": {"abc", "bd", true, true},
	} {
		answers := make(chan listAnswer, 4)
		answers <- newAnswer('a', c.ofA, true)
		answers <- newAnswer('a', c.ofA, false)
		answers <- newAnswer('b', c.ofB, false)
		if c.bServes { // last, so that a survey has to wait for it
			answers <- newAnswer('b', c.ofB, true)
		}
		close(answers)
		heard := slices.Collect(untilAgreed(answers, 2))
		if got := describeSplit(heard, 7); (got != "") != c.splits || describeSplit(heard, 8) != "" {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

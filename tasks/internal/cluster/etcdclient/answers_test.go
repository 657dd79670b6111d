package etcdclient

import (
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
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
		var heard listAnswers
		for range heard.untilAgreed(answers, 2) {
		}
		if got := heard.describeSplit(7); (got != "") != c.splits || heard.describeSplit(8) != "" {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func TestFindBest(t *testing.T) {
	inTerm := func(term uint64, s listAnswer) listAnswer { s.response.Header.RaftTerm = term; return s }
	remembers, agrees := func(from rune) listAnswer { return newAnswer(from, "abc", false) }, func(from rune) listAnswer { return newAnswer(from, "abc", true) }
	refuses := listAnswer{endpoint: "a", linear: true, err: &credentialError{text: "wrong password"}}
	for name, c := range map[string]struct {
		answers []listAnswer
		want    string // the endpoint; b is being removed
	}{
		"nobody":                       {[]listAnswer{refuses}, ""},
		"the latest term":              {[]listAnswer{inTerm(2, remembers('a')), inTerm(3, remembers('c')), remembers('b')}, "c"},
		"a quorum before a later term": {[]listAnswer{inTerm(3, remembers('a')), agrees('b')}, "b"},
		"a member that stays":          {[]listAnswer{inTerm(3, agrees('b')), agrees('c')}, "c"},
		"the login is refused":         {[]listAnswer{remembers('a'), refuses}, ""},
	} {
		var heard listAnswers
		for _, s := range c.answers {
			heard.add(s)
		}
		if got := plans.ValueOr(heard.findBest(7, "62"), listAnswer{}).endpoint; got != c.want || heard.findBest(8, "") != nil {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

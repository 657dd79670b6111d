package memberlist

import (
	"errors"
	"strings"
	"testing"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

type list = List[[]Member]

// TestFindAdded: the member that an addition made is the one with its peer URLs
// that was not there before, and is what was asked for.
func TestFindAdded(t *testing.T) {
	add := world.Addition{Name: "d", PeerURLs: []string{"http://d:2380"}, Learner: true}
	before := list{Linear: true, Members: []Member{{ID: "1", Name: "a", PeerURLs: []string{"http://a:2380"}}}}
	for name, tc := range map[string]struct {
		now  Member
		want bool
	}{
		"its own":                          {Member{ID: "4", PeerURLs: add.PeerURLs, Learner: true}, true},
		"its own, promoted meanwhile":      {Member{ID: "4", Name: "d", PeerURLs: add.PeerURLs}, true},
		"a voter that somebody else added": {Member{ID: "4", PeerURLs: add.PeerURLs}, false},
		"one that was there, moved here":   {Member{ID: "1", Name: "a", PeerURLs: add.PeerURLs}, false},
		"one with more peer URLs":          {Member{ID: "4", PeerURLs: append([]string{"http://e:2380"}, add.PeerURLs...), Learner: true}, false},
		"another one":                      {Member{ID: "4", PeerURLs: []string{"http://e:2380"}, Learner: true}, false},
	} {
		now := list{Linear: true, Members: []Member{tc.now}}
		if got := now.FindAdded(before, add) != nil; got != tc.want {
			t.Errorf("%s: found is %v, want %v", name, got, tc.want)
		}
	}
}

// TestPlanRemove: the quorum changes with a voter, and not with a learner.
func TestPlanRemove(t *testing.T) {
	c := world.Cluster{Known: true, Members: []world.Member{{ID: "1", Name: "a"}, {ID: "2", Name: "b"}, {ID: "3", Name: "c", Learner: true}}}
	for _, tc := range []struct {
		id, want string
		left     int
	}{
		{"2", "b leaves; members 2 -> 1, quorum 2 -> 1", 2},
		{"3", "c, a learner, leaves; members 2, quorum stays 2", 2},
		{"4", "member 4 is not in the list", 3},
	} {
		planned, left := list{}.PlanRemove(engine.Planning{World: &world.World{Cluster: c}}, tc.id)
		if planned.Summary != tc.want || left != tc.left || planned.Needed != (tc.left == 2) {
			t.Errorf("%s: got %+v, %d left", tc.id, planned, left)
		}
	}
}

func TestArguments(t *testing.T) {
	idError := func(text string) error { _, err := ParseID(text); return err }
	for _, tc := range []struct {
		name string
		err  error
		arg  string // "" for none
	}{
		{"a name", CheckName("a-1"), ""},
		{"a name with a comma", CheckName("a,b"), "name"},
		{"a peer URL", CheckPeerURLs([]string{"http://a:2380"}), ""},
		{"a URL twice", CheckPeerURLs([]string{"http://a:2380", "http://a:2380"}), "peer_urls"},
		{"a path", CheckPeerURLs([]string{"http://a:2380/x"}), "peer_urls"},
		{"an ID", idError("1609b5a3a078c227"), ""},
		{"a name as an ID", idError("demo-etcd-1"), "id"},
		{"zero", idError("0"), "id"},
	} {
		got := ""
		if wrong, ok := errors.AsType[*engine.ArgError](tc.err); ok {
			got = wrong.Arg
		}
		if got != tc.arg || tc.arg == "" && tc.err != nil {
			t.Errorf("%s: got %v, want %q", tc.name, tc.err, tc.arg)
		}
	}
	if got := CanonicalID("0X0fe2f75dd51fa5ff"); got != "fe2f75dd51fa5ff" {
		t.Errorf("got %s", got)
	}
	if got := CanonicalID("demo-etcd-1"); !strings.HasPrefix(got, "demo") {
		t.Errorf("got %s", got)
	}
}

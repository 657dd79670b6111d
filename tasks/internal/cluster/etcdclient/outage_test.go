package etcdclient

import (
	"context"
	"errors"
	"testing"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
)

func TestFutileReadsEnd(t *testing.T) {
	members := []memberlist.Member{{ID: "a"}, {ID: "b"}, {ID: "c"}, {ID: "d", Learner: true}}
	down := memberAnswer{endpoint: "other"}
	for name, c := range map[string]struct {
		answers    map[int]memberAnswer // by position among the members
		leaderless string
		isFutile   bool
	}{
		"two voters are down":     {map[int]memberAnswer{1: down, 2: down}, "own", true},
		"the member has a leader": {map[int]memberAnswer{1: down, 2: down}, "other", false},
		"a voter and a learner":   {map[int]memberAnswer{1: down, 3: down}, "own", false},
		"one refuses the login":   {map[int]memberAnswer{1: down, 2: {endpoint: "other", refused: true}}, "own", false},
		"one has another route":   {map[int]memberAnswer{1: down, 2: {endpoint: "advertised"}}, "own", false},
	} {
		var o outage
		err := o.limit(t.Context(), "own", func(ctx context.Context) error {
			o.noteLeaderless(c.leaderless)
			for i, f := range c.answers {
				o.noteAnswer(members[i], &f, members, []string{"own", "other"})
			}
			return ctx.Err()
		})
		if errors.Is(err, rpctypes.ErrNoLeader) != c.isFutile {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

package etcdclient

import (
	"context"
	"errors"
	"slices"
	"sync"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
)

// outage ends the linearizable reads of a survey that cannot succeed: their member knows no leader, and too many voters
// are down to elect one. Each survey of such a cluster would otherwise wait for its timeout, and delay a stop of etcd.
type outage struct {
	mu         sync.Mutex
	down       []string // IDs of voters
	isCertain  bool
	leaderless []string                        // endpoints
	reads      map[string][]context.CancelFunc // by endpoint
}

// noteAnswer takes the answer of one of the members in a list. Only a failure at the best route to the member counts.
func (o *outage) noteAnswer(m memberlist.Member, f *memberAnswer, all []memberlist.Member, endpoints []string) {
	voters := lists.Filter(all, func(m memberlist.Member) bool { return !m.Learner })
	quorum := world.Quorum(len(voters))
	hasNoOtherRoute := slices.Contains(endpoints, f.endpoint) || len(endpoints) < quorum
	isDown := f.status == nil && !f.refused && !f.hidden && hasNoOtherRoute
	if !isDown {
		return
	}
	o.update(func() {
		o.down = append(o.down, m.ID)
		mayVote := func(m memberlist.Member) bool { return !slices.Contains(o.down, m.ID) }
		o.isCertain = o.isCertain || lists.Count(voters, mayVote) < quorum
	})
}

func (o *outage) noteLeaderless(endpoint string) {
	o.update(func() { o.leaderless = append(o.leaderless, endpoint) })
}

// limit calls read with a context that ends once the read is futile. The error is then rpctypes.ErrNoLeader.
func (o *outage) limit(ctx context.Context, endpoint string, read func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	o.update(func() {
		if o.reads == nil {
			o.reads = map[string][]context.CancelFunc{}
		}
		o.reads[endpoint] = append(o.reads[endpoint], func() { cancel(rpctypes.ErrNoLeader) })
	})
	err := read(ctx)
	if err != nil && errors.Is(context.Cause(ctx), rpctypes.ErrNoLeader) {
		return rpctypes.ErrNoLeader
	}
	return err
}

func (o *outage) update(change func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	change()
	if !o.isCertain {
		return
	}
	for _, endpoint := range o.leaderless {
		for _, end := range o.reads[endpoint] {
			end()
		}
	}
}

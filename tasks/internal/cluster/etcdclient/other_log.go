package etcdclient

import (
	"context"
	"fmt"

	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
)

// If a majority starts on old copies of its data, it can elect a leader that lacks entries which another member has
// applied. That member never follows this leader. But until the leader's log is as long as its own, it answers
// linearizable reads from its old data, and looks healthy.

// dropOtherLogs drops the answers of the members that have applied more entries than their leader has committed.
// Members answer at different moments, so that counts only if it still holds after reread.
func dropOtherLogs(answers map[string]*memberAnswer, reread func(endpoint string) (committed uint64, err error)) {
	isHeard := func(f *memberAnswer) bool { return f != nil && f.status != nil }
	later := map[string]uint64{} // by the endpoint of a leader
	for id, f := range answers {
		if !isHeard(f) {
			continue
		}
		leader := answers[memberlist.HexID(f.status.Leader)]
		if !isHeard(leader) || leader == f || leader.why != "" || f.status.RaftAppliedIndex <= leader.status.RaftIndex {
			continue
		}
		if _, asked := later[leader.endpoint]; !asked {
			committed, err := reread(leader.endpoint)
			if err != nil {
				return
			}
			later[leader.endpoint] = committed
		}
		if applied, committed := f.status.RaftAppliedIndex, later[leader.endpoint]; applied > committed {
			answers[id] = &memberAnswer{why: fmt.Sprintf("cannot follow the leader: it has applied %d entries, but the leader has only %d", applied, committed)}
		}
	}
}

// readCommitted returns an index that includes all entries which were committed before the call.
func (a *Cluster) readCommitted(ctx context.Context, endpoint string) (uint64, error) {
	if err := a.probe(ctx, endpoint, nil); err != nil {
		return 0, err
	}
	s, err := a.ReadStatus(ctx, endpoint)
	if err != nil {
		return 0, err
	}
	return s.RaftIndex, nil
}

package etcdclient

import (
	"context"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// TestOtherLogs compares a follower with a leader that had committed 50 entries when it answered.
func TestOtherLogs(t *testing.T) {
	for name, c := range map[string]struct {
		applied, later uint64 // later is 0 if the leader must not be asked again
		leaderWhy      string
		err            error
		dropped        bool
	}{
		"it has as many":                     {applied: 50},
		"it has answered a moment later":     {applied: 52, later: 52},
		"it is further than the leader":      {applied: 80, later: 52, dropped: true},
		"the leader serves no read":          {applied: 80, leaderWhy: "no quorum"},
		"the leader does not answer anymore": {applied: 80, later: 1, err: context.DeadlineExceeded},
	} {
		answer := func(index uint64, why string) *memberAnswer {
			return &memberAnswer{why: why, status: (*clientv3.StatusResponse)(&pb.StatusResponse{Leader: 1, RaftIndex: index, RaftAppliedIndex: index})}
		}
		answers, asked := map[string]*memberAnswer{"1": answer(50, c.leaderWhy), "2": answer(c.applied, ""), "3": nil}, false
		dropOtherLogs(answers, func(string) (uint64, error) {
			asked = true
			return c.later, c.err
		})
		if f := answers["2"]; (f.status == nil) != c.dropped || (f.why != "") != c.dropped || asked != (c.later > 0) {
			t.Errorf("%s: got %+v; the leader was asked again: %t", name, f, asked)
		}
	}
}

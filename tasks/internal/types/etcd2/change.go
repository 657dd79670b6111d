package etcd2

import (
	"context"
	"time"

	"github.com/etcdplay/etcdplay/tasks/internal/cluster/v2client"
)

// What an answer to a change proves: the v2 API answers with HTTP 500 to every failure in the
// server. That can be a change that it refused at once, because its members have not been
// connected for 5 s, as well as one whose outcome it does not know. So a 500 proves
// nothing. The member list shows what happened, after the time in which the change can
// still take effect.

// changeTimeout is the default timeout of a task that changes the membership. It covers
// one temporary refusal and an election.
const changeTimeout = 2 * time.Minute

// observeList reads the member list before a change.
func observeList[A any](ctx context.Context, acc *v2client.Cluster, _ A) (v2client.Listing, error) {
	return acc.ReadList(ctx)
}

package cluster

import (
	"context"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
)

// A change of the leader fails some requests, and clients send them again to another member. A member
// that is removed while it serves drops its requests too. So a removal waits until those second tries are
// over, or one request could meet both.
const calmAfterMove = 1200 * time.Millisecond

// lastMove is when this process has moved the leadership last.
const lastMove engine.Transient[time.Time] = "leadership_moved"

// awaitCalm waits before the removal of a member that still answers, if the leadership has just moved.
func awaitCalm(ctx context.Context, a *etcdclient.Cluster, h engine.Hands, m world.Member) error {
	moved, hasMoved := lastMove.Get(h.Look, "")
	if !hasMoved || time.Since(moved) > calmAfterMove || a.FindEndpoint(ctx, m) == "" {
		return nil
	}
	if !engine.Sleep(ctx, calmAfterMove-time.Since(moved)) {
		return ctx.Err()
	}
	return h.GuardAgain(ctx)
}

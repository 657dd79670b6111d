package keys

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
)

// The plan can only estimate how much a database grows, since it does not know which free pages are adjacent. So the
// run assumes the worst for each write, and asks the members for their sizes whenever that would reach a quota.

// commitPause is longer than etcd takes to commit its writes, after which its size includes them.
const commitPause = 300 * time.Millisecond

// spaceWatch keeps the writes of a run below the quota.
type spaceWatch struct {
	look engine.Look
	room int64 // what may be written until the next question
}

// reserve returns nil if a batch cannot raise the alarm NOSPACE.
func (w *spaceWatch) reserve(ctx context.Context, batch []entry) error {
	var needed int64
	for _, e := range batch {
		needed += 2*estimateSpace(e) + putOverhead // a commit also rewrites the last page, and keeps the old one for a while
	}
	if needed > w.room {
		if !engine.Sleep(ctx, commitPause) {
			return ctx.Err()
		}
		session, err := examine.OpenSession(ctx, w.look)
		if err != nil {
			return err
		}
		var fullest examine.MemberSpace
		if fullest, w.room = findRoom(session.ReadSpace(ctx)); needed > w.room {
			return engine.Tag(fmt.Errorf("stopped before the database of %s would reach its quota and raise the alarm NOSPACE: it has %s of %s. "+
				"Make room with %s, or raise the quota with %s. Then resume this run",
				fullest.Name, size.Format(fullest.Size), size.Format(fullest.Quota), advice.Run("free-space"), adviseQuota(fullest.Quota)), errNoRoom)
		}
	}
	w.room -= needed
	return nil
}

// findRoom returns the member whose file is nearest to its quota, and by how much it may grow. A part is left for
// the writes of clients.
func findRoom(members []examine.MemberSpace) (fullest examine.MemberSpace, room int64) {
	room = math.MaxInt64
	for _, m := range members {
		forClients := min(m.Quota/20, 16<<20)
		if left := m.Quota - forClients - m.Size; m.Quota > 0 && left < room {
			fullest, room = m, left
		}
	}
	return fullest, room
}

func adviseQuota(needed int64) string {
	return advice.Run("configure", fmt.Sprintf("set=quota-backend-bytes=%dGiB", needed>>30+2))
}

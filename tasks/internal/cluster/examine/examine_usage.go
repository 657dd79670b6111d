package examine

import (
	"context"
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
)

// Leases is how many leases a cluster has.
type Leases struct {
	Count   int64
	IsExact bool // else etcd has not listed them, and Count is the lower bound that a member's metrics show
}

// etcd has no request that counts leases. It sorts and sends all their IDs, so a check limits that work.
const (
	mostListedLeases = 100_000
	leasesTimeout    = 500 * time.Millisecond
)

// readUsage takes from the metrics what clients can leak.
func (f *MemberFacts) readUsage(m metrics) {
	const watchers = "etcd_debugging_mvcc_watcher_total"
	f.Memory = int64(m.value("process_resident_memory_bytes"))
	f.Watchers = max(int64(m.value(watchers)), 0)
	f.WatchersKnown = m[watchers] != nil
	f.addedLeases = int64(m.value("etcd_debugging_lease_granted_total") - m.value("etcd_debugging_lease_revoked_total"))
}

// countLeases asks one member that serves.
func countLeases(ctx context.Context, a *etcdclient.Cluster, c world.Cluster, members []MemberFacts) Leases {
	m := FindOldest(lists.Filter(members, func(m MemberFacts) bool { return c.Member(m.ID).Health == world.Healthy }))
	leases := Leases{Count: max(m.addedLeases, 0)}
	if m.URL == "" || leases.Count > mostListedLeases {
		return leases
	}
	ctx, cancel := context.WithTimeout(ctx, leasesTimeout)
	defer cancel()
	_ = a.ReadFrom(ctx, m.URL, func(c *etcdclient.Client) error { // the user may lack the permission
		r, err := c.Leases(c.RequestCtx)
		if err == nil {
			leases = Leases{Count: int64(len(r.Leases)), IsExact: true}
		}
		return err
	})
	return leases
}

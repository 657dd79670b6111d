package undo

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/inspect"
	"github.com/etcdplay/etcdplay/tasks/internal/ondisk"
	"github.com/etcdplay/etcdplay/tasks/internal/survey"
	"github.com/etcdplay/etcdplay/tasks/snapshot/internal/remains"
)

// While a restore is interrupted, somebody may start the old members again, and remove or replace the member of a
// swapped host. The way back would then stop a healthy cluster, and put back data with which no member can start.

// readOldMember returns the member ID in the WAL that was set aside; "" unless that is a readable WAL of the old cluster.
func (h restoredHost) readOldMember(ctx context.Context, l engine.Look) (string, error) {
	if !h.data.before {
		return "", nil
	}
	aside := ondisk.Dirs{Data: h.data.as("before"), WAL: h.wal.as("before")}
	if !h.point.HasSeparateWAL() {
		wal := cmp.Or(h.point.WALDir, ondisk.DefaultDirs(l.Cluster.DataDir).WAL)
		aside.WAL = aside.Data + strings.TrimPrefix(wal, h.data.path)
	}
	owner, err := inspect.ReadOwner(ctx, l.Host, aside)
	if owner.Cluster != h.point.ClusterID {
		return "", err
	}
	return owner.Member, err
}

// hasRejoined reports whether the old cluster has got a new member on this host. An etcd that has started with the old
// settings on an empty directory differs, because it has the old member ID.
func (h restoredHost) hasRejoined() bool {
	isOfOldCluster := h.owner == h.point.ClusterID && !h.isRestored()
	return isOfOldCluster && h.oldMember != "" && h.member != h.oldMember
}

// runsOldCluster reports whether etcd runs here on data of the old cluster.
func (h restoredHost) runsOldCluster() bool {
	return h.Running && h.owner != "" && h.owner == h.point.ClusterID
}

// surveyOldCluster asks only the hosts that run the old cluster, because restored members may answer on the others.
func (all restoredHosts) surveyOldCluster(ctx context.Context, l engine.Look) world.Cluster {
	running := all.names(restoredHost.runsOldCluster)
	isAnySwapped := slices.ContainsFunc(all, func(h restoredHost) bool { return h.data.before })
	if len(running) == 0 || !isAnySwapped {
		return world.Cluster{}
	}
	return survey.Cluster(ctx, l, remains.EndpointsWithout(l.Cluster, lists.Without(l.Cluster.Members, running...)))
}

// listSuperseded returns the swapped hosts whose earlier members the old cluster has removed. A cluster with the old ID
// that has not reached oldRevision has started on empty directories, and does not count.
func (all restoredHosts) listSuperseded(old *world.Cluster, oldRevision int64) []string {
	hasOldWrites := slices.ContainsFunc(old.Members, func(m world.Member) bool { return m.Revision >= oldRevision })
	if !old.Known || !hasOldWrites {
		return nil
	}
	return all.names(func(h restoredHost) bool {
		wasListed := h.point.Serving && h.oldMember != ""
		isRemoved := wasListed && old.Member(h.oldMember) == nil
		return old.ID == h.point.ClusterID && (isRemoved || h.hasRejoined())
	})
}

// isOnlyOldClusterLeft reports whether all members of the old cluster serve, and no host may run a restored member.
func (all restoredHosts) isOnlyOldClusterLeft(old *world.Cluster) bool {
	isDown := func(m world.Member) bool { return m.Health != world.Healthy }
	mayRunRestored := func(h restoredHost) bool {
		isUnread := !h.Looked && !h.Dead
		return isUnread || (h.Running && h.data.isNew && !h.runsOldCluster())
	}
	return !slices.ContainsFunc(old.Members, isDown) && !slices.ContainsFunc(all, mayRunRestored)
}

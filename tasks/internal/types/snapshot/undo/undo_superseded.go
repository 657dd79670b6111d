package undo

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/survey"
	"github.com/etcdplay/etcdplay/tasks/internal/data/oldhosts"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

// While a restore is interrupted, somebody may start the old members again, and remove or replace the member of a
// swapped host. The way back would then stop a healthy cluster, and put back data with which no member can start.
//
// Only old members that run can show such a removal. If they are all stopped again, it goes unnoticed: the way back starts
// the old cluster, and fails at the removed member. The operator then has to abort the run, and to repair the cluster.

// isSetAside reports whether the old member cannot start here, because the restore has moved its data or its WAL.
func (h restoredHost) isSetAside() bool { return h.data.before || h.wal.before }

// findOldDirs returns where the old member's data and WAL are, after any rename of the swap or of the way back.
func (h restoredHost) findOldDirs(dataDir string) rawformat.Dirs {
	old := rawformat.Dirs{Data: h.data.as("before"), WAL: h.wal.as("before")}
	switch {
	case !h.point.HasSeparateWAL():
		wal := cmp.Or(h.point.WALDir, rawformat.DefaultDirs(dataDir).WAL)
		old.WAL = old.Data + strings.TrimPrefix(wal, h.data.path)
	case h.point.HadWAL && !h.wal.before:
		old.WAL = h.wal.path
	}
	return old
}

// readOldMember returns the member ID in the WAL that was set aside; "" unless that is a readable WAL of the old cluster.
func (h restoredHost) readOldMember(ctx context.Context, l engine.Look) (string, error) {
	if !h.isSetAside() {
		return "", nil
	}
	owner, err := inspect.ReadOwner(ctx, l.Host, h.findOldDirs(l.Cluster.DataDir))
	if owner.Cluster != h.point.ClusterID {
		return "", err
	}
	return owner.Member, err
}

// hasOldClusterData reports whether the data that etcd would start on is known to be of the old cluster.
func (h restoredHost) hasOldClusterData() bool {
	return h.owner != "" && h.owner == h.point.ClusterID && !h.isRestored()
}

// hasRejoined reports whether the old cluster has got a new member on this host. An etcd that has started with the old
// settings on an empty directory differs only if the WAL that was set aside shows the same member ID.
func (h restoredHost) hasRejoined() bool {
	return h.isSetAside() && h.hasOldClusterData() && h.member != h.oldMember
}

// runsOldCluster reports whether etcd runs here on data of the old cluster.
func (h restoredHost) runsOldCluster() bool {
	isUntouched := h.unread == "" && !h.data.isSwapped() && !h.wal.isSwapped()
	return h.Running && !h.Failing && (isUntouched || h.hasOldClusterData())
}

// surveyOldCluster asks only the hosts that run the old cluster, because restored members may answer on the others.
func (all restoredHosts) surveyOldCluster(ctx context.Context, l engine.Look) world.Cluster {
	running := all.names(restoredHost.runsOldCluster)
	if len(running) == 0 || !slices.ContainsFunc(all, restoredHost.isSetAside) {
		return world.Cluster{}
	}
	return survey.Cluster(ctx, l, oldhosts.EndpointsWithout(l.Cluster, lists.Without(l.Cluster.Members, running...)))
}

// judgeOldCluster adds to r what the old cluster, if it runs again, means for the way back. It reports whether that
// cluster has gone on without a swapped member, which makes all other findings irrelevant.
func (all restoredHosts) judgeOldCluster(old *world.Cluster, run string, r *undoCheckResults) (isSuperseded bool) {
	superseded := all.listSuperseded(old, all.findOldRevision())
	if len(superseded) == 0 {
		r.Problems = append(r.Problems, all.listUnproven(old)...)
		return false
	}
	r.Replaced = !all.isOnlyOldClusterLeft(old)
	r.Problems = []string{"the old cluster runs again, without its earlier member on " + prose.List(superseded)}
	r.Instead = "If the restore is still open, close it with " + advice.Inline("abort", run) + " on the machine that has started it. " +
		"Then run " + advice.Inline("repair") + "."
	r.Writes = slices.DeleteFunc(slices.Clone(all), restoredHost.hasRejoined).listWrites()
	return true
}

// listSuperseded returns the swapped hosts whose earlier members the old cluster has removed. A cluster with the old ID
// that has not reached oldRevision has started on empty directories, and does not count.
func (all restoredHosts) listSuperseded(old *world.Cluster, oldRevision int64) []string {
	hasOldWrites := slices.ContainsFunc(old.Members, func(m world.Member) bool { return m.Revision >= oldRevision })
	if !old.Known || !hasOldWrites {
		return nil
	}
	return all.names(func(h restoredHost) bool {
		isRemoved := h.oldMember != "" && old.Member(h.oldMember) == nil
		return old.ID == h.point.ClusterID && (isRemoved || h.hasRejoined())
	})
}

// listUnproven returns an obstacle if the old cluster runs again, and is not known to have kept the members that were
// set aside. An empty result of listSuperseded does not prove that.
func (all restoredHosts) listUnproven(old *world.Cluster) []string {
	running, swapped := all.names(restoredHost.runsOldCluster), all.names(restoredHost.isSetAside)
	if len(running) == 0 || len(swapped) == 0 {
		return nil
	}
	unheard := all.names(func(h restoredHost) bool { return h.runsOldCluster() && !h.hasAnsweredIn(old) })
	nameless := all.names(func(h restoredHost) bool { return h.isSetAside() && h.oldMember == "" })
	var why string
	switch {
	case len(unheard) > 0 && old.Why != "":
		why = old.Why
	case len(unheard) > 0:
		why = "no member of the old cluster answers on " + prose.List(unheard)
	case len(nameless) > 0:
		why = "the WAL that was set aside on " + prose.List(nameless) + " is unreadable"
	default:
		return nil
	}
	return []string{fmt.Sprintf("etcd runs on the old data again, and it is not known whether that cluster has removed its member on %s (%s). "+
		"If it has, do not roll back, but run %s. If nobody has changed its members, stop etcd on %s, and try again",
		prose.List(swapped), why, advice.Inline("repair"), prose.List(running))}
}

// hasAnsweredIn reports whether the survey of the old cluster has an answer from this host.
func (h restoredHost) hasAnsweredIn(old *world.Cluster) bool {
	m := old.OnHost(h.Host)
	return old.Known && old.ID == h.point.ClusterID && m != nil && m.Endpoint != ""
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

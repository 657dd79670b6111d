package diagnose

import (
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
)

// An etcd that runs and does not serve either makes progress, or waits for a resource, or shows neither. Only in the
// last case can a restart help.

// Progress is work after which a member will serve.
type Progress struct {
	Member world.Member
	progress.Report
}

const (
	// hungFsync is the mean time from which on a disk keeps a member from serving: half the default election timeout.
	hungFsync = 500 * time.Millisecond
	// severeLoss is the share of repeated segments from which on a link does.
	severeLoss = 0.2
	// starvedShare is the share of the time without a processor from which on that does.
	starvedShare = 0.8
)

// findProgress returns nil unless the member was seen to get ahead.
func (j *judge) findProgress(m world.Member) *Progress {
	h, a := j.Host(m.Host), j.Pace.On(m.Host)
	switch {
	case a.Snapshot.Added > 0:
		left := max(j.MemberFacts(j.Cluster.Leader).Size-a.Snapshot.Size, 0)
		return &Progress{m, progress.Report{Work: progress.ReceivesSnapshot, Done: a.Snapshot.Size, Left: left, PerSecond: a.PerSecond(a.Snapshot.Added)}}
	case !a.IsKnown() && j.isSentSnapshot(m):
		return &Progress{m, progress.Report{Work: progress.ReceivesSnapshot}}
	case a.Defrag.Added > 0:
		return &Progress{m, progress.Report{Work: progress.Defragments, Done: a.Defrag.Size}}
	case a.Loaded >= progress.LeastLoaded && isBeforeFirstService(h):
		return &Progress{m, progress.Report{Work: progress.LoadsData, Done: a.Memory.Resident}}
	}
	return j.findAppliedEntries(m)
}

// isSentSnapshot reports whether a transfer to the member was open throughout the window.
func (j *judge) isSentSnapshot(m world.Member) bool {
	leader := j.Pace.Members[j.Cluster.Leader]
	return slices.Contains(leader.First.SendsSnapshotTo, m.ID) && slices.Contains(leader.Last.SendsSnapshotTo, m.ID)
}

func isBeforeFirstService(h *facts.Host) bool {
	return h.Process != nil && !h.Journal.Served.After(h.Process.Began)
}

// findAppliedEntries returns nil for a member that was up to date. It may apply entries for ever, and still not serve.
func (j *judge) findAppliedEntries(m world.Member) *Progress {
	own, leader := j.Pace.Members[m.ID], j.Pace.Members[j.Cluster.Leader]
	before := int64(max(own.First.Committed, leader.First.Committed)) - int64(own.First.Applied)
	after := int64(max(own.Last.Committed, leader.Last.Committed)) - int64(own.Last.Applied)
	if own.Last.Applied <= own.First.Applied || before < progress.LeastBacklog {
		return nil
	}
	applied := int64(own.Last.Applied - own.First.Applied)
	return &Progress{m, progress.Report{Work: progress.AppliesEntries, Done: applied, Left: max(after, 0), PerSecond: own.PerSecond(before - after)}}
}

// listProgress returns that of the members that do not serve.
func (j *judge) listProgress(members ...world.Member) (all []Progress) {
	for _, m := range members {
		if p := j.findProgress(m); p != nil && m.Health != world.Healthy {
			all = append(all, *p)
		}
	}
	return all
}

// findStall returns the resource for which the etcd on a host waits; nil if it serves, gets ahead, or shows none.
func (j *judge) findStall(h *facts.Host) *Obstacle {
	a, m := j.Pace.On(h.Name), world.Member{Host: h.Name}
	listed := j.Cluster.OnHost(h.Name)
	if listed != nil {
		m = *listed
	}
	if !a.IsKnown() || h.Frozen || m.Health == world.Healthy || j.findProgress(m) != nil {
		return nil
	}
	awaitsElection := m.Version != "" && !j.HasQuorum()
	lacksPeers := j.isCutOff(h) || (!j.HasQuorum() && slices.ContainsFunc(j.members, j.cannotBeReached))
	rejectsPeers := len(h.Journal.RejectedSources) > 0
	hasUselessData := listed != nil && j.hasDataFault(m)
	// Such a fault explains more than a shortage, which may be usual on the host.
	hasFault := m.Refused || awaitsElection || lacksPeers || rejectsPeers || hasUselessData
	lossy := j.listDroppingPeers(h.Name)
	switch {
	case a.LockedBy.PID != 0:
		return newObstacle(h, DatabaseLocked, NeedLock)
	case isBlockedOnMemory(a):
		return newObstacle(h, MemoryExhausted, NeedMemory)
	case a.BlockedIn != "":
		return newObstacle(h, DiskHangs, NeedDisk)
	case j.Pace.Members[m.ID].Fsync.Mean() >= hungFsync:
		return newObstacle(h, DiskCrawls, NeedDisk)
	case len(lossy) > 0:
		return newObstacle(h, PacketsDropped, NeedNetwork, lossy...)
	case isShortOfMemory(a) && !hasFault:
		return newObstacle(h, MemoryExhausted, NeedMemory)
	case isStarved(a) && !hasFault:
		return newObstacle(h, CPUExhausted, NeedCPU)
	}
	return nil
}

// cannotBeReached reports whether the other members are known to wait for this one in vain.
func (j *judge) cannotBeReached(m world.Member) bool {
	h := j.Host(m.Host)
	return j.isCutOff(h) || j.hasMoved(m) || h.HasCertificateProblems()
}

// isBlockedOnMemory reports whether the kernel holds a thread back until it has reclaimed or swapped in pages.
func isBlockedOnMemory(a *facts.Activity) bool {
	return strings.Contains(a.BlockedIn, "mem_cgroup") || strings.Contains(a.BlockedIn, "swap")
}

func isStarved(a *facts.Activity) bool {
	mostlyWaits := a.Share(a.CPU.Waited) >= starvedShare && a.CPU.Waited > 10*a.CPU.Ran
	return mostlyWaits || a.CPU.Throttled >= starvedShare
}

// listDroppingPeers returns the hosts to which some packets get through, and too many do not. If none does, the members
// are disconnected, which is another finding.
func (j *judge) listDroppingPeers(host string) []string {
	return lists.Filter(facts.SpecNames(j.InventoryHosts), func(other string) bool {
		link := j.Pace.Between(host, other)
		bothRun := j.Pace.On(host).IsKnown() && j.Pace.On(other).IsKnown()
		return bothRun && link.Flows && (link.Stalls || loses(link, severeLoss))
	})
}

// isStall reports whether the obstacle rests on the few seconds in which the check has watched, so it may pass.
func (o *Obstacle) isStall() bool {
	return slices.Contains([]ObstacleKind{DatabaseLocked, DiskHangs, DiskCrawls, PacketsDropped, MemoryExhausted, CPUExhausted}, o.Kind)
}

package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/memberlist"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
)

// This file says in a plan what a defragmentation costs the clients of a member. The member keeps its connections open
// and answers nothing, so they do not move to another member, and cannot renew their leases.

const (
	// pausePerGiB is the seconds in which etcd copies a GiB in use. 1.4 GB were measured to take 13 s to 18 s.
	pausePerGiB = 12
	// longPause can cost a lease of 5 s, since clients renew a lease when two thirds of its time are left.
	longPause = 3 * time.Second
)

// estimatePause returns how long a member with so many bytes in use hangs, in whole seconds.
func estimatePause(inUse int64) time.Duration {
	return time.Duration(float64(inUse) / (1 << 30) * pausePerGiB * float64(time.Second)).Round(time.Second)
}

// describePause ends the summary of a member. mayShrink says that a compaction comes first.
func describePause(inUse int64, mayShrink bool) string {
	const leases = ", and its clients may lose leases"
	pause := estimatePause(inUse)
	switch {
	case inUse == 0:
		return "it hangs meanwhile" + leases
	case pause == 0:
		return "it hangs for less than 1s"
	case mayShrink:
		return fmt.Sprintf("it hangs for up to about %s%s", pause, leases)
	}
	return fmt.Sprintf("it hangs for about %s%s", pause, leases)
}

func precheckDefragment(ctx context.Context, l engine.Look, a DefragmentArgs, w *world.World) error {
	if err := etcdclient.PrecheckRoot(ctx, l, a, w); err != nil {
		return err
	}
	warnOfPause(ctx, l, memberlist.CanonicalID(a.ID), &w.Cluster)
	return nil
}

// warnOfPause warns if the member with this ID hangs for long. The text is the same for all members, so a plan has it once.
func warnOfPause(ctx context.Context, l engine.Look, id string, c *world.Cluster) {
	m := c.Member(id)
	if m == nil || estimatePause(m.InUse) < longPause {
		return
	}
	longest := estimatePause(slices.Max(lists.Map(c.Members, func(m world.Member) int64 { return m.InUse })))
	detail := "The member keeps its connections open, so its clients wait instead of moving to another member. " +
		"Their requests may time out, and their leases may expire, with the locks and keys that depend on them. "
	if canStopVoters(ctx, l, c) {
		detail += "To avoid that, defragment each member while it is stopped: add --var offline=true, as in " + adviseOffline(c) + "."
	} else {
		detail += "Choose a time at which that does no harm."
	}
	l.Warn(fmt.Sprintf("A member hangs for up to about %s while it is defragmented, and its clients may lose leases", longest), detail)
}

// canStopVoters reports whether playbooks can stop one voter at a time, while the others serve its clients.
func canStopVoters(ctx context.Context, l engine.Look, c *world.Cluster) bool {
	if c.Budget().Tolerance() < 1 || l.At == nil {
		return false
	}
	voters := lists.Filter(c.Members, func(m world.Member) bool { return !m.Learner })
	return !slices.Contains(lists.MapParallel(voters, func(m world.Member) bool { return canStop(ctx, l, m.Host) }), false)
}

func canStop(ctx context.Context, l engine.Look, host string) bool {
	if host == "" {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, diskTimeout)
	defer cancel()
	r, err := l.At(ctx, host)
	if err != nil {
		return false
	}
	h, err := inspect.Read(ctx, r, l.Cluster.On(host))
	return err == nil && h.WhyNoRestart() == ""
}

// adviseOffline returns a command that defragments stopped members, and skips none for its size.
func adviseOffline(c *world.Cluster) string {
	if slices.ContainsFunc(c.Members, func(m world.Member) bool { return slices.Contains(c.AlarmsOf(m.ID), "NOSPACE") }) {
		return advice.Run("free-space", "offline=true")
	}
	return advice.Run("defrag", "offline=true", "min_free=0")
}

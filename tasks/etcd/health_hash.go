package etcd

import (
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/etcd/internal/access"
	"github.com/etcdplay/etcdplay/tasks/internal/progress"
)

// postponesHash reports whether a run waits for something else anyway. The hash of a large database would then only
// use up the task's time, and the disks of members that are catching up.
func (a HealthArgs) postponesHash(l engine.Look, s healthState) bool {
	isWaitingRun := a.WaitFor != nil && !l.Began.IsZero()
	if !isWaitingRun || access.LargestInUse(s.Cluster) < progress.Large {
		return false
	}
	a.Hash = nil
	return awaitHealth(a, newHealthResults(s)) != nil
}

package etcd

import (
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/heavy"
)

// postponesHash reports whether a run waits for something else anyway. The comparison of a large database would then only
// use up the task's time, and the disks of members that are catching up.
func (a HealthArgs) postponesHash(l engine.Look, s healthState) bool {
	isWaitingRun := a.WaitFor != nil && !l.Began.IsZero()
	if !isWaitingRun || heavy.LargestInUse(s.Cluster.Members) <= heavy.Tiny {
		return false
	}
	a.Hash = nil
	return awaitHealth(a, newHealthResults(s)) != nil
}

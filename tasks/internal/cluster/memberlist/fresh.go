package memberlist

import (
	"slices"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine/world"
)

// A survey waits for seconds if one address does not answer. A member that answered at its beginning
// may have failed by its end.
const (
	freshFor     = 250 * time.Millisecond
	freshenTimes = 3
)

// Freshen asks the members again whose answers to a survey are old, and marks those that no longer
// serve. The survey began at began. serves makes one read that needs a quorum, within a limit of its
// own. A member whose last answer is older than election in the end does not count as serving.
func Freshen(c *world.Cluster, began time.Time, election time.Duration, serves func(world.Member) bool) {
	answered := slices.Repeat([]time.Time{began}, len(c.Members))
	isOlder := func(i int, than time.Duration) bool {
		return c.Members[i].Health == world.Healthy && !c.Members[i].Learner && time.Since(answered[i]) > than
	}
	drop := func(i int, why string) {
		m := &c.Members[i]
		m.Health, m.Why, m.Standing, m.Silent = world.Unhealthy, why, world.MayServe, true
	}
	for range freshenTimes {
		var asks sync.WaitGroup
		for i := range c.Members {
			if !isOlder(i, freshFor) {
				continue
			}
			asks.Go(func() {
				if !serves(c.Members[i]) {
					drop(i, "has stopped answering")
				}
				answered[i] = time.Now()
			})
		}
		asks.Wait()
	}
	for i := range c.Members {
		if isOlder(i, election) {
			drop(i, "has no answer more recent than one election timeout, because other members answer slowly")
		}
	}
}

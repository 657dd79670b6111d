package diagnose

import (
	"slices"

	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
)

// The limits above which clients may be leaking watchers or leases. A large site can mean such numbers, so they cause notes.
const (
	manyWatchers    = 10_000
	notableWatchers = 1_000 // if that is watcherRatio times what the other members have
	watcherRatio    = 10

	// Memory counts as far as it exceeds twice the database, which etcd maps and indexes.
	muchMemory    = 1 << 30
	notableMemory = 256 << 20 // if the member has memoryRatio times what the others have
	memoryRatio   = 3

	manyLeases    = 100_000
	notableLeases = 10_000 // if there are fewer keys, so that some leases have none
)

// judgeUsage finds outliers among the watchers, the memory and the leases.
func (j *judge) judgeUsage() {
	var keys int64
	for _, m := range j.Members {
		keys = max(keys, m.Keys)
		usual, known := j.findUsual(m, func(o examine.MemberFacts) int64 { return o.Watchers })
		standsOut := known && m.Watchers >= max(notableWatchers, watcherRatio*usual)
		if standsOut || m.Watchers >= manyWatchers {
			j.add(Note, "many-watchers", j.Label(m.ID), ManyWatchers{m.Watchers, usual})
		}

		usual, known = j.findUsual(m, func(o examine.MemberFacts) int64 { return o.Memory })
		unexplained := m.Memory - 2*m.Size
		standsOut = known && unexplained >= notableMemory && m.Memory >= memoryRatio*usual
		if standsOut || unexplained >= muchMemory {
			j.add(Note, "memory-high", j.Label(m.ID), MuchMemory{m.Memory, usual, m.Size})
		}
	}
	if n := j.Leases.Count; n >= manyLeases || (n >= notableLeases && n > keys) {
		j.add(Note, "many-leases", wholeCluster, ManyLeases{n, keys})
	}
}

// findUsual returns the lower median of a figure, among the other members whose metrics were read.
func (j *judge) findUsual(m examine.MemberFacts, figure func(examine.MemberFacts) int64) (usual int64, known bool) {
	var values []int64
	for _, other := range j.Members {
		if other.ID != m.ID && other.WatchersKnown {
			values = append(values, figure(other))
		}
	}
	if len(values) == 0 {
		return 0, false
	}
	slices.Sort(values)
	return values[(len(values)-1)/2], true
}

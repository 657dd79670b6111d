package heavy

import (
	"context"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/etcdplay/etcdplay/engine/world"
)

// This file estimates for how long a hash would keep a member from serving. The same 2 GB take half a second from the
// page cache, and half a minute from the disk, so the size alone does not tell.

// shortPause is the longest pause that counts as harmless. Clients renew a lease after a third of its TTL, so a lease of
// 5 s survives 3.3 s.
const shortPause = 2 * time.Second

// Tiny is the size in bytes up to which a hash is short on any disk, so that it needs no estimate.
const Tiny = 4 << 20

// What a hash costs on a usual server. The processor's figures are about twice the measured ones.
const (
	perKey      = time.Microsecond // etcd first lists the current revision of each key
	perRevision = 100 * time.Nanosecond
	cachedRate  = 6e9  // bytes a second
	diskRate    = 10e6 // bytes a second; etcd reads one page at a time, without read-ahead
	binaryBytes = 15e6 // of Load.Mapped
	smallestRow = 60   // bytes
)

// The probe walks the index of all keys and loads some values, which is about a fifth of the work of a cached hash.
const (
	probedBytes   = 16 << 20
	mostProbed    = 200 // keys, whose names are sent
	probePerKey   = 200 * time.Nanosecond
	probeRate     = 1e9 // bytes a second
	probeOverhead = 20 * time.Millisecond
	probeTimeout  = 10 * time.Second
)

// cost is the pause of a hash on a usual server, by its cause.
type cost struct {
	keys            int64
	processor, disk time.Duration
}

// findCost assumes the worst for what the metrics do not show. A page that is cached but not mapped counts as not cached.
func findCost(inUse int64, load Load) cost {
	if !load.isKnown() {
		load.Keys = inUse / smallestRow
	}
	cached := max(load.Mapped-binaryBytes, 0)
	return cost{
		keys:      load.Keys,
		processor: time.Duration(load.Keys)*perKey + time.Duration(load.Revisions)*perRevision + timeFor(inUse, cachedRate),
		disk:      timeFor(max(inUse-cached, 0), diskRate),
	}
}

func timeFor(bytes int64, perSecond float64) time.Duration {
	return time.Duration(float64(bytes) / perSecond * float64(time.Second))
}

// pauseAt returns the pause on a member whose processor takes so many times as long as the usual one.
func (c cost) pauseAt(slowness float64) time.Duration {
	return time.Duration(slowness*float64(c.processor)) + c.disk
}

// areQuick reports whether each member would hash with a short pause, and none is hashing already. It probes one member
// after the other, and only while the answer may still be yes, because a probe delays writes too.
func (c Cluster) areQuick(ctx context.Context, members []world.Member, loads func() map[string]Load) bool {
	if LargestInUse(members) <= Tiny {
		return true
	}
	costs := map[string]cost{}
	for _, m := range members {
		costs[m.ID] = findCost(m.InUse, loads()[m.ID])
		if costs[m.ID].pauseAt(1) > shortPause {
			return false
		}
	}
	if isAnyHashing(loads()) {
		return false
	}
	for _, m := range members {
		slowness, err := c.measureSlowness(ctx, m, costs[m.ID].keys)
		if err != nil || costs[m.ID].pauseAt(slowness) > shortPause {
			return false
		}
	}
	return true
}

func isAnyHashing(loads map[string]Load) bool {
	for _, load := range loads {
		if load.Hashing {
			return true
		}
	}
	return false
}

// measureSlowness returns how many times as long as a usual server the member takes for the probe, but at least 1.
func (c Cluster) measureSlowness(ctx context.Context, m world.Member, keys int64) (float64, error) {
	ask := c.askMember(m, probeTimeout)
	begun := time.Now()
	if _, err := ask(ctx, &pb.RangeRequest{Key: []byte(EveryKey), CountOnly: true, Serializable: true}); err != nil {
		return 0, err
	}
	roundTrip := time.Since(begun)

	limit := min(max(probedBytes*keys/max(m.InUse, 1), 1), mostProbed)
	begun = time.Now()
	page, err := ask(ctx, &pb.RangeRequest{Key: []byte(EveryKey), RangeEnd: []byte(EveryKey), Limit: limit, KeysOnly: true, Serializable: true})
	if err != nil {
		return 0, err
	}
	took := time.Since(begun) - roundTrip
	loaded := min(m.InUse*int64(len(page.Kvs))/max(page.Count, 1), probedBytes)
	usual := time.Duration(page.Count)*probePerKey + timeFor(loaded, probeRate) + probeOverhead
	return max(float64(took)/float64(usual), 1), nil
}

// EstimatePause returns for how long the slowest voter would not serve during CompareHashes; zero if clients would not
// notice it. The estimate is rough, and assumes a slow disk.
func (c Cluster) EstimatePause(ctx context.Context, cluster world.Cluster) (longest time.Duration) {
	members := listReadable(cluster)
	loads := c.readLoadsOnce(ctx, members)
	if c.areQuick(ctx, members, loads) {
		return 0
	}
	longest = shortPause
	for _, m := range members {
		longest = max(longest, findCost(m.InUse, loads()[m.ID]).pauseAt(1))
	}
	return longest
}

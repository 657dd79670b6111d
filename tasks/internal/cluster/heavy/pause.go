package heavy

import (
	"context"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"

	"github.com/etcdplay/etcdplay/engine/world"
)

// This file estimates for how long a hash would keep a member from serving. The same 2 GB take half a second from the
// page cache, and half a minute from the disk, so the size alone does not tell.

const (
	// survivedPause is what a lease of 5 s survives, because clients renew a lease after a third of its TTL.
	survivedPause = 3300 * time.Millisecond
	// shortPause is the longest estimate that counts as harmless.
	shortPause = 2 * time.Second
)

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

// The probe counts all keys. It decodes no row, so a damaged row cannot crash the member. Few keys are counted several
// times, so that the time can be measured.
const (
	countsPerList        = 8 // listing the revisions of all keys was measured to take 5 to 7 times as long as counting them
	probedKeys           = 200_000
	mostCounts           = 64 // in one transaction; etcd allows 128 by default
	probePerKey          = 200 * time.Nanosecond
	probeOverhead        = 20 * time.Millisecond
	probeTimeout         = 10 * time.Second
	mostProbes           = 3 // of one member
	longestRepeatedProbe = 500 * time.Millisecond
)

// cost is the pause of a hash on a usual server, by its cause.
type cost struct {
	keys             int64
	list, rows, disk time.Duration
}

// findCost assumes the worst for what the metrics do not show. A page that is cached but not mapped counts as not cached.
func findCost(inUse int64, load Load) cost {
	if !load.isKnown() {
		load.Keys = inUse / smallestRow
	}
	cached := max(load.Mapped-binaryBytes, 0)
	return cost{
		keys: load.Keys,
		list: time.Duration(load.Keys) * perKey,
		rows: time.Duration(load.Revisions)*perRevision + timeFor(inUse, cachedRate),
		disk: timeFor(max(inUse-cached, 0), diskRate),
	}
}

// pauseOfCount is for how long a usual server applies no write while it counts all keys.
func (c cost) pauseOfCount() time.Duration { return time.Duration(c.keys) * probePerKey }

func timeFor(bytes int64, perSecond float64) time.Duration {
	return time.Duration(float64(bytes) / perSecond * float64(time.Second))
}

// speed is what the probe has measured of a member. The zero value stands for a usual server.
type speed struct {
	took     time.Duration // without the round trip
	count    time.Duration // of all keys, once
	slowness float64       // how many times as long as a usual server the member takes
}

func (c cost) pauseAt(s speed) time.Duration {
	return max(c.list, countsPerList*s.count) + time.Duration(max(s.slowness, 1)*float64(c.rows)) + c.disk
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
		if costs[m.ID].pauseAt(speed{}) > shortPause {
			return false
		}
	}
	if isAnyHashing(loads()) {
		return false
	}
	for _, m := range members {
		if !c.provesQuick(ctx, m, costs[m.ID]) {
			return false
		}
	}
	return true
}

// provesQuick takes the fastest of a few probes, because the probes of an idle member differ by half. One probe whose
// estimate would cost a lease ends the attempt, and so does one that clients can feel.
func (c Cluster) provesQuick(ctx context.Context, m world.Member, usual cost) bool {
	for range mostProbes {
		measured, err := c.probe(ctx, m, usual.keys)
		pause := usual.pauseAt(measured)
		if err != nil || pause > survivedPause {
			return false
		}
		isMeasured := measured.took > -probeOverhead // else the request that measures the round trip has stalled
		if isMeasured && pause <= shortPause {
			return true
		}
		if measured.took > longestRepeatedProbe {
			return false
		}
	}
	return false
}

func isAnyHashing(loads map[string]Load) bool {
	for _, load := range loads {
		if load.Hashing {
			return true
		}
	}
	return false
}

func (c Cluster) probe(ctx context.Context, m world.Member, keys int64) (speed, error) {
	roundTrip, err := c.timeCounts(ctx, m, &pb.RangeRequest{Key: []byte(EveryKey)}, 1)
	if err != nil {
		return speed{}, err
	}
	counts := min(max(probedKeys/max(keys, 1), 1), mostCounts)
	took, err := c.timeCounts(ctx, m, &pb.RangeRequest{Key: []byte(EveryKey), RangeEnd: []byte(EveryKey)}, counts)
	took -= roundTrip
	usual := time.Duration(counts*keys)*probePerKey + probeOverhead
	return speed{took: took, count: took / time.Duration(counts), slowness: float64(took) / float64(usual)}, err
}

// timeCounts returns how long a member takes to count the keys of a range so many times.
func (c Cluster) timeCounts(ctx context.Context, m world.Member, q *pb.RangeRequest, times int64) (time.Duration, error) {
	q.CountOnly, q.Serializable = true, true
	counts := slices.Repeat([]*pb.RequestOp{{Request: &pb.RequestOp_RequestRange{RequestRange: q}}}, int(times))
	begun := time.Now()
	err := c.Send(ctx, m.Endpoint, probeTimeout, func(ctx context.Context, cc *grpc.ClientConn) error {
		_, err := pb.NewKVClient(cc).Txn(ctx, &pb.TxnRequest{Success: counts})
		return err
	})
	return time.Since(begun), err
}

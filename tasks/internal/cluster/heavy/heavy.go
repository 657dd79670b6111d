// Package heavy owns the requests that a member's clients can feel: hashes, snapshots and long ranges. No other package
// sends a hash or a snapshot request to a cluster. It must not know how members are reached, nor task types or findings.
//
//   - A member that computes HashKV applies no write, and etcd cannot cancel the work. If the member leads, no lease
//     is renewed. So a hash is sent only if its pause is estimated to be short; see pause.go.
//   - A long range stops writes while etcd counts its keys. So keys are read in pages of narrow ranges; see pager.go.
//   - A watch that begins far back stops writes again and again. So the history comes from a snapshot; see history.go.
//   - While a member sends a snapshot, it cannot reuse free pages, so its database grows towards the quota; see snapshot_quota.go.
//
// Begin reading at Cluster.Compare.
package heavy

import (
	"context"
	"time"

	"google.golang.org/grpc"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Cluster is the way to the members of one cluster. Several goroutines may use it at once.
type Cluster struct {
	Look engine.Look
	// Send calls send with a connection to an endpoint, and returns etcd's refusals as errors of package rpctypes.
	// It may call send again after a lost connection. limit is for all calls together.
	Send func(ctx context.Context, endpoint string, limit time.Duration, send func(context.Context, *grpc.ClientConn) error) error
	// AddLogin returns the context for a stream on a connection of Send.
	AddLogin func(context.Context, *grpc.ClientConn) context.Context
	// ReadLoad returns what a member's metrics show, as far as they can be read.
	ReadLoad func(context.Context, world.Member) Load
	Hosts    Hosts  // may be nil
	Saved    *Saved // may be nil
}

// Load is what the metrics of a member say about the cost of a hash or a snapshot.
type Load struct {
	Started   float64 // when its process began, in Unix seconds of its own clock; zero if the metrics were not read
	Keys      int64
	Revisions int64 // since the last compaction
	Mapped    int64 // bytes of files that the process has in memory: its database, and its binary
	Quota     int64 // see WithinQuota
	Hashing   bool  // it is still computing a hash, for whichever client
}

func (l Load) isKnown() bool { return l.Started != 0 }

func (c Cluster) say(format string, args ...any) {
	if c.Look.Say != nil {
		c.Look.Say(format, args...)
	}
}

// LargestInUse returns the most bytes that the keys of a member take, with their history.
func LargestInUse(members []world.Member) (bytes int64) {
	for _, m := range members {
		bytes = max(bytes, m.InUse)
	}
	return bytes
}

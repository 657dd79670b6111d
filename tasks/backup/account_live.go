package backup

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/etcd"
	"github.com/etcdplay/etcdplay/tasks/internal/segment"
	"github.com/etcdplay/etcdplay/tasks/internal/sources"
)

// This file asks the live cluster whether it continues the history of its sources.

// Sighting is a moment at which a cluster was seen. Its revision may be outdated, or that of a member which lags.
type Sighting struct {
	ClusterID string
	Revision  int64
	Time      time.Time
}

// Compare returns the list, with one more break if the cluster proves that it has lost writes. It sends requests only if a
// source seems to be ahead of the cluster, or if no recorder has stored the cluster's last writes.
func (a *Account) Compare(ctx context.Context, l engine.Look, seen Sighting) sources.List {
	present := a.Within(a.PresentHistory(seen.ClusterID))
	end := present.FindEnd()
	if end == nil {
		return a.List
	}
	if end.Revision > seen.Revision {
		answers := askVoters(ctx, l, seen.ClusterID, &pb.RangeRequest{Key: []byte{0}, CountOnly: true})
		revisions := lists.Map(answers, func(r *pb.RangeResponse) int64 { return r.Header.Revision })
		if len(revisions) > 0 && slices.Max(revisions) < end.Revision {
			return a.EndHistory(seen.ClusterID, slices.Max(revisions), seen.Time)
		}
	}
	r := a.findUnwatched(seen)
	if r == nil {
		return a.List
	}
	if a.witness == nil || a.witness.chain != r.Chain {
		a.witness = a.readWitness(ctx, l, *r)
	}
	if !a.witness.isContradicted(ctx, l) {
		return a.List
	}
	return a.AddBreak(sources.Break{ClusterID: r.ClusterID, Revision: r.Last, Time: r.Until, FoundRevision: seen.Revision, Found: seen.Time})
}

// findUnwatched returns the last range of the present history, if the cluster has gone on without it; else nil.
func (a *Account) findUnwatched(seen Sighting) *segment.Range {
	for _, r := range slices.Backward(a.ranges) {
		if a.HistoryOf(sources.Source{ClusterID: r.ClusterID, Begin: r.From}) != a.PresentHistory(seen.ClusterID) {
			continue
		}
		if r.Last < seen.Revision && len(r.Bases) > 0 {
			return &r
		}
		break
	}
	return nil
}

// witness is the last put of a range. A cluster that has passed the recorded revision must have had that put.
type witness struct {
	chain segment.Chain
	put   *mvccpb.KeyValue // nil if none could be read, as without the private key
}

// mostWitnessSegments is how many segments with revisions are searched for a put.
const mostWitnessSegments = 3

func (a *Account) readWitness(ctx context.Context, l engine.Look, r segment.Range) *witness {
	w := &witness{chain: r.Chain}
	written := lists.Filter(r.Segments, func(n segment.Name) bool { return n.Last > n.After })
	for _, n := range slices.Backward(written[max(len(written)-mostWitnessSegments, 0):]) {
		copies := lists.Filter(a.copies, func(c segmentCopy) bool { return c.Name == n })
		reader := partReader{look: l, places: a.places, copies: copies, chain: r.Chain, take: w.take, reached: n.After}
		err := reader.read(ctx)
		reader.close()
		if err != nil || len(reader.problems) > 0 || w.put != nil {
			break
		}
	}
	return w
}

func (w *witness) take(_ segment.Header, compressed []byte) (wantsMore bool, err error) {
	var last []byte
	for record, err := range segment.ReadRecords(bytes.NewReader(compressed)) {
		if err != nil {
			return false, err
		}
		if record.Kind == segment.PutKind {
			last = append(last[:0], record.Body...)
		}
	}
	put := &mvccpb.KeyValue{}
	if last != nil && proto.Unmarshal(last, put) == nil {
		w.put = put
	}
	return true, nil
}

// isContradicted reports whether all voters that answer had something else at the revision of the put. None answers once
// that revision is compacted.
func (w *witness) isContradicted(ctx context.Context, l engine.Look) bool {
	if w.put == nil {
		return false
	}
	answers := askVoters(ctx, l, w.chain.ClusterID, &pb.RangeRequest{Key: w.put.Key, Revision: w.put.ModRevision})
	hasPut := func(r *pb.RangeResponse) bool { return len(r.Kvs) == 1 && proto.Equal(r.Kvs[0], w.put) }
	return len(answers) > 0 && !slices.ContainsFunc(answers, hasPut)
}

const voterTimeout = 3 * time.Second

// askVoters sends a linearizable read, which needs a quorum, to each healthy voter, so that a single corrupt member proves
// nothing. It returns only the answers that have arrived.
func askVoters(ctx context.Context, l engine.Look, clusterID string, q *pb.RangeRequest) []*pb.RangeResponse {
	s, err := etcd.OpenSession(ctx, l)
	if err != nil {
		return nil
	}
	voters := lists.Filter(s.Cluster.Members, func(m world.Member) bool { return m.Health == world.Healthy && !m.Learner && m.Endpoint != "" })
	answers := lists.MapParallel(voters, func(m world.Member) (answer *pb.RangeResponse) {
		_ = s.SendTo(ctx, m.Endpoint, voterTimeout, func(ctx context.Context, cc *grpc.ClientConn) (err error) { // an error leaves no answer
			answer, err = pb.NewKVClient(cc).Range(ctx, q, grpc.MaxCallRecvMsgSize(math.MaxInt32))
			return err
		})
		return answer
	})
	return lists.Filter(answers, func(r *pb.RangeResponse) bool { return fmt.Sprintf("%x", r.GetHeader().GetClusterId()) == clusterID })
}

package backup

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// This file asks the live cluster whether it continues the history of its sources.

// Sighting is a moment at which a cluster was seen. Its revision may be outdated, or that of a member which lags.
type Sighting struct {
	ClusterID string
	Revision  int64
	Time      time.Time
	Skips     []world.Skip // only a snapshot shows them
}

// Compare returns the list with what the cluster proves: that lost data has come back, or that it has lost writes. It sends
// requests only if a loss is open, a source seems to be ahead of the cluster, or no recorder has stored the last writes.
func (a *Account) Compare(ctx context.Context, l engine.Look, seen Sighting) sources.List {
	updated := *a
	updated.List = EndBreaks(a.List, seen, func(s sources.Source, shared int64) Evidence { return a.prove(ctx, l, s, shared) })
	return updated.addLiveBreak(ctx, l, seen)
}

// addLiveBreak returns the list, with one more break if the cluster does not continue its present history.
func (a *Account) addLiveBreak(ctx context.Context, l engine.Look, seen Sighting) sources.List {
	present := a.Within(a.PresentHistory(seen.ClusterID))
	end := present.FindEnd()
	if end == nil {
		return a.List
	}
	if skip := lists.Find(seen.Skips, func(s world.Skip) bool { return s.From < end.Revision && end.Revision < s.To }); skip != nil {
		return a.EndHistoryAt(seen.ClusterID, *skip, seen.Time) // a recovery has continued with older data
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
	if !a.readRecordedWitness(ctx, l, *r).isContradicted(ctx, l, r.ClusterID) {
		return a.List
	}
	return a.AddBreak(sources.Break{ClusterID: r.ClusterID, Revision: r.Last, Time: r.Until, FoundRevision: seen.Revision, Found: seen.Time})
}

// findUnwatched returns the last range of the present history, if the cluster has gone on without it; else nil.
func (a *Account) findUnwatched(seen Sighting) *segment.Range {
	for _, r := range slices.Backward(a.ranges) {
		if a.HistoryOf(sources.Source{ClusterID: r.ClusterID, Begin: r.From, End: r.Until}) != a.PresentHistory(seen.ClusterID) {
			continue
		}
		if r.Last < seen.Revision && len(r.Bases) > 0 {
			return &r
		}
		break
	}
	return nil
}

// isContradicted reports whether all voters that answer had something else at the revision of the put. None answers once
// that revision is compacted.
func (w *witness) isContradicted(ctx context.Context, l engine.Look, clusterID string) bool {
	if w.put == nil {
		return false
	}
	answers := askVoters(ctx, l, clusterID, &pb.RangeRequest{Key: w.put.Key, Revision: w.put.ModRevision})
	hasPut := func(r *pb.RangeResponse) bool { return len(r.Kvs) == 1 && proto.Equal(r.Kvs[0], w.put) }
	return len(answers) > 0 && !slices.ContainsFunc(answers, hasPut)
}

const voterTimeout = 3 * time.Second

// askVoters sends a linearizable read, which needs a quorum, to each healthy voter, so that a single corrupt member proves
// nothing. It returns only the answers that have arrived.
func askVoters(ctx context.Context, l engine.Look, clusterID string, q *pb.RangeRequest) []*pb.RangeResponse {
	s, err := examine.OpenSession(ctx, l)
	if err != nil {
		return nil
	}
	answers := lists.MapParallel(listVoters(s), func(m world.Member) *pb.RangeResponse {
		answer, _ := askVoter(ctx, s, m, q) // an error leaves no answer
		return answer
	})
	return lists.Filter(answers, func(r *pb.RangeResponse) bool { return fmt.Sprintf("%x", r.GetHeader().GetClusterId()) == clusterID })
}

func listVoters(s *examine.Session) []world.Member {
	return lists.Filter(s.Cluster.Members, func(m world.Member) bool { return m.Health == world.Healthy && !m.Learner && m.Endpoint != "" })
}

func askVoter(ctx context.Context, s *examine.Session, m world.Member, q *pb.RangeRequest) (answer *pb.RangeResponse, err error) {
	err = s.SendTo(ctx, m.Endpoint, voterTimeout, func(ctx context.Context, cc *grpc.ClientConn) (err error) {
		answer, err = pb.NewKVClient(cc).Range(ctx, q, grpc.MaxCallRecvMsgSize(math.MaxInt32))
		return err
	})
	return answer, err
}

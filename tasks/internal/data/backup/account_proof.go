package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/protobuf/proto"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// This file finds out whether the live cluster has the writes of one source. A higher revision does not prove that.

// Evidence is what a member shows of a change, or of a source.
type Evidence int

const (
	inconclusive Evidence = iota // something was not read, or only a part is confirmed
	Confirmed
	Contradicted
	traceless // the history is compacted, and the present keys show nothing of it
)

// prove compares the cluster with a source. Changes up to the revision shared may be common to several histories.
func (a *Account) prove(ctx context.Context, l engine.Look, s sources.Source, shared int64) Evidence {
	session, err := examine.OpenSession(ctx, l)
	if err != nil || session.Cluster.ID != s.ClusterID {
		return inconclusive
	}
	base := lists.Find(a.backups, func(b Backup) bool { return b.Name == s.Name && b.Revision == s.Revision })
	if base != nil && hasHashOf(ctx, session, *base) {
		return Confirmed
	}
	w := a.readWitness(ctx, l, s)
	if w.put == nil {
		return inconclusive
	}
	return findMajority(lists.MapParallel(listVoters(session), func(m world.Member) Evidence {
		return w.judge(s.Revision, shared, func(key []byte, revision int64) (*mvccpb.KeyValue, error) {
			answer, err := askVoter(ctx, session, m, &pb.RangeRequest{Key: key, Revision: revision})
			if err != nil || len(answer.Kvs) == 0 {
				return nil, err
			}
			return answer.Kvs[0], nil
		})
	}))
}

// readWitness adds the base of a recording in which only deletions follow that base.
func (a *Account) readWitness(ctx context.Context, l engine.Look, s sources.Source) *witness {
	base := a.findBackup(s.Name)
	if base != nil && base.Revision == s.Revision {
		return a.readStoredWitness(ctx, l, s.Name)
	}
	r := lists.Find(a.ranges, func(r segment.Range) bool {
		return r.ClusterID == s.ClusterID && r.From.Equal(s.Begin) && r.Last == s.Revision
	})
	if r == nil {
		return &witness{}
	}
	recorded := a.readRecordedWitness(ctx, l, *r)
	followsBase := base != nil && len(recorded.changes) > 0 && recorded.changes[0].ModRevision <= base.Revision+1
	if recorded.put != nil || !followsBase {
		return recorded
	}
	combined := *a.readStoredWitness(ctx, l, s.Name)
	combined.changes = slices.Concat(combined.changes, recorded.changes)
	return &combined
}

func findMajority(answers []Evidence) Evidence {
	for _, e := range answers {
		if 2*lists.Count(answers, func(other Evidence) bool { return other == e }) > len(answers) {
			return e
		}
	}
	return inconclusive
}

// hasHashOf reports whether most voters have the HashKV of a backup's test restore at its revision. That needs no private
// key. Another hash proves nothing, because each compaction changes it. A voter whose clients would notice is not asked.
func hasHashOf(ctx context.Context, s *examine.Session, b Backup) bool {
	if b.Trial == nil {
		return false
	}
	answers := lists.Map(listVoters(s), func(m world.Member) Evidence { // one at a time, because a hash delays clients
		ctx, cancel := context.WithTimeout(ctx, 2*voterTimeout) // for the estimate, and for the hash
		defer cancel()
		answer, err := s.Heavy().HashIfQuick(ctx, s.Cluster, m, b.Revision)
		if err != nil || fmt.Sprintf("%x", answer.Hash) != b.Trial.HashKV {
			return inconclusive
		}
		return Confirmed
	})
	return findMajority(answers) == Confirmed
}

// keyReader returns a member's key at a revision, or with zero its present state; nil if the key does not exist then.
type keyReader func(key []byte, revision int64) (*mvccpb.KeyValue, error)

// judge confirms a source that ends at the revision end if the member has its last put, and contradicts no other change.
func (w *witness) judge(end, shared int64, read keyReader) Evidence {
	changes := lists.AppendNew([]*mvccpb.KeyValue{w.put}, slices.Concat(w.changes, w.creations)...)
	type answer struct {
		Evidence
		err error
	}
	answers := lists.MapParallel(changes, func(change *mvccpb.KeyValue) answer {
		found, err := judgeChange(change, end, read)
		return answer{found, err}
	})
	switch {
	case slices.ContainsFunc(answers, func(a answer) bool { return a.Evidence == Contradicted }):
		return Contradicted
	case slices.ContainsFunc(answers, func(a answer) bool { return a.err != nil }):
		return inconclusive
	case answers[0].Evidence == Confirmed:
		return Confirmed
	}
	for i, change := range changes {
		hasPut := answers[i].Evidence == Confirmed && !isDeletion(change) && change.ModRevision > shared
		hasCreation := answers[i].Evidence == inconclusive && change.CreateRevision > shared
		if hasPut || hasCreation {
			return inconclusive
		}
	}
	return traceless
}

// judgeChange reads the key of a change at the earliest of three revisions that is not compacted.
func judgeChange(change *mvccpb.KeyValue, end int64, read keyReader) (Evidence, error) {
	for _, revision := range []int64{change.ModRevision, end, 0} {
		found, err := read(change.Key, revision)
		isExact := revision == change.ModRevision
		switch {
		case errors.Is(err, rpctypes.ErrCompacted):
			continue
		case errors.Is(err, rpctypes.ErrFutureRev):
			return Contradicted, nil
		case err != nil:
			return inconclusive, err
		case proto.Equal(found, change), isExact && found == nil && isDeletion(change):
			return Confirmed, nil
		case isExact:
			return Contradicted, nil
		}
		return judgeLaterState(change, found), nil
	}
	return inconclusive, rpctypes.ErrCompacted
}

// judgeLaterState takes the state of a key some time after a change, which differs from that change.
func judgeLaterState(change, later *mvccpb.KeyValue) Evidence {
	if later == nil || later.CreateRevision > change.ModRevision {
		return traceless
	}
	isOverwritten := later.CreateRevision == change.CreateRevision && later.ModRevision > change.ModRevision && later.Version > change.Version
	if isOverwritten {
		return inconclusive
	}
	return Contradicted
}

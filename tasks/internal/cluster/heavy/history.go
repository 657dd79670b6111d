package heavy

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
)

// etcd has two ways to give out its history. A watch makes the member read all revisions since the watch's first,
// again and again, and no write passes meanwhile. A snapshot delays no write, and has every revision. So a watch is
// only for a tiny database, and for recent revisions where no snapshot can be had.

// WatchedRevisions is how far back such a watch may begin.
const WatchedRevisions = 10000

const (
	watchTimeout   = time.Hour
	mostWatchBytes = 64 << 20 // of one answer
)

// IsSnapshotRefused reports whether a snapshot has failed for a cause that does not hinder a watch.
func IsSnapshotRefused(err error) bool {
	return errors.Is(err, conn.ErrNotPermitted) || errors.Is(err, ErrQuota) || errors.Is(err, ErrNoRoom)
}

// ReadRevision returns a revision of a member that includes all raft entries which were committed before the call.
func (c Cluster) ReadRevision(ctx context.Context, m world.Member) (int64, error) {
	page, err := c.askMember(m)(ctx, &pb.RangeRequest{Key: []byte(EveryKey), CountOnly: true})
	return page.GetHeader().GetRevision(), err
}

// ReadOldest returns the oldest revision that a member can read, which is 1 without a compaction.
func (c Cluster) ReadOldest(ctx context.Context, m world.Member) (oldest int64, err error) {
	_, err = c.askMember(m)(ctx, &pb.RangeRequest{Key: []byte(EveryKey), CountOnly: true, Revision: 1})
	if !errors.Is(err, rpctypes.ErrCompacted) {
		return 1, err
	}
	err = c.watch(ctx, m, 1, func(answer *pb.WatchResponse) bool { // etcd refuses it, and names the revision
		oldest = answer.CompactRevision
		return oldest == 0
	})
	return oldest, err
}

// ReadChanges yields a member's changes of all keys from the revision first to last, in order. An event is valid only
// until the next one. If first is compacted, the error is rpctypes.ErrCompacted, perhaps after some events.
func (c Cluster) ReadChanges(ctx context.Context, m world.Member, first, last int64) iter.Seq2[*mvccpb.Event, error] {
	return keyset.Stream(func(yield func(*mvccpb.Event) bool) error {
		if m.InUse > Tiny {
			err := c.readStoredChanges(ctx, m, first, last, yield)
			if !IsSnapshotRefused(err) || last-first >= WatchedRevisions {
				return err
			}
		}
		return c.watchChanges(ctx, m, first, last, yield)
	})
}

func (c Cluster) readStoredChanges(ctx context.Context, m world.Member, first, last int64, yield func(*mvccpb.Event) bool) error {
	errEnough := errors.New("the reader has stopped")
	report, err := c.ReadDatabase(ctx, m, func(r dbrows.Row) error {
		if r.Revision < first || r.Revision > last || len(r.Key) == 0 {
			return nil
		}
		e := &mvccpb.Event{Kv: &mvccpb.KeyValue{
			Key: r.Key, Value: r.Value, CreateRevision: r.Created, ModRevision: r.Revision, Version: r.Version, Lease: r.Lease,
		}}
		if r.Deleted {
			e.Type = mvccpb.DELETE
		}
		if !yield(e) {
			return errEnough
		}
		return nil
	})
	switch {
	case errors.Is(err, errEnough):
		return nil
	case err == nil && report.Compacted >= first:
		return rpctypes.ErrCompacted
	case err == nil && report.Last < last:
		return fmt.Errorf("the snapshot of %s ends before revision %d", m.Label(), last)
	}
	return err
}

func (c Cluster) watchChanges(ctx context.Context, m world.Member, first, last int64, yield func(*mvccpb.Event) bool) error {
	var reached int64
	return c.watch(ctx, m, first, func(answer *pb.WatchResponse) bool {
		for _, e := range answer.Events {
			reached = e.Kv.ModRevision
			if reached > last || !yield(e) {
				return false
			}
		}
		return reached < last || answer.Fragment
	})
}

// watch watches all keys from a revision on, for as long as receive returns true.
func (c Cluster) watch(ctx context.Context, m world.Member, first int64, receive func(*pb.WatchResponse) bool) error {
	create := &pb.WatchCreateRequest{Key: []byte(EveryKey), RangeEnd: []byte(EveryKey), StartRevision: first, Fragment: true}
	hasBegun := false
	return c.Send(ctx, m.Endpoint, watchTimeout, func(ctx context.Context, cc *grpc.ClientConn) error {
		if hasBegun { // a second connection would repeat the changes
			return fmt.Errorf("the connection to %s was lost", m.Label())
		}
		ctx, cancel := context.WithCancel(c.AddLogin(ctx, cc))
		defer cancel()
		stream, err := pb.NewWatchClient(cc).Watch(ctx, grpc.MaxCallRecvMsgSize(mostWatchBytes))
		if err != nil {
			return err
		}
		if err := stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}); err != nil {
			return err
		}
		for {
			answer, err := stream.Recv()
			if err != nil {
				return err
			}
			hasBegun = true
			if err := checkSender(m, answer.Header); err != nil {
				return err
			}
			switch {
			case !receive(answer):
				return nil
			case answer.CompactRevision > 0:
				return rpctypes.ErrGRPCCompacted
			case answer.Canceled:
				return fmt.Errorf("%s does not send its history: %s", m.Label(), answer.CancelReason)
			}
		}
	})
}

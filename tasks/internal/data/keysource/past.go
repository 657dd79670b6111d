package keysource

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/heavy"
	"github.com/etcdplay/etcdplay/tasks/internal/format/keyset"
)

// The history comes from a snapshot, and only without one from a short watch. Package heavy has the reason.

const (
	watchTimeout    = 5 * time.Minute
	snapshotTimeout = 2 * time.Hour
)

// readLiveHistory returns the history of the live cluster, as it was at the first call. notes say what it lacks.
func (o *Opener) readLiveHistory(ctx context.Context) (h *keyset.History, notes []string, err error) {
	if o.past != nil {
		return o.past, o.pastNotes, nil
	}
	live, err := o.Cluster(ctx)
	if err != nil {
		return nil, nil, err
	}
	o.Look.Say("reading %s", historyTitle)
	db, err := o.readPastFromSnapshot(ctx, live)
	h, notes = db.history, db.warnings
	if heavy.IsSnapshotRefused(err) {
		why := "without the role root"
		if !errors.Is(err, conn.ErrNotPermitted) {
			why = fmt.Sprintf("without a snapshot (%v)", err)
		}
		for err = ErrNotInHistory; errors.Is(err, ErrNotInHistory); { // a compaction meanwhile leaves a shorter history
			h, notes, err = o.readPastFromWatch(ctx, live, why)
		}
	}
	if err != nil {
		return nil, nil, err
	}
	o.past, o.pastNotes = h, notes
	return h, notes, nil
}

func (o *Opener) readPastFromSnapshot(ctx context.Context, live *Cluster) (database, error) {
	f, err := keyset.CreateScratch()
	if err != nil {
		return database{}, err
	}
	o.keep(f)
	// After this linearizable read, the session's member has all earlier writes.
	if _, err := live.ReadRevision(ctx); err != nil {
		return database{}, err
	}
	quota := examine.ReadQuota(ctx, o.Look, live.Session.Cluster.Members)
	var final error // another try would not help
	err = live.Send(ctx, snapshotTimeout, func(ctx context.Context, cc *grpc.ClientConn) error {
		_, err := heavy.ReceiveScratch(live.AddLogin(ctx, cc), cc, quota, f, o.Look.Progress)
		switch {
		case errors.As(err, new(*os.PathError)):
			final = fmt.Errorf("cannot keep a snapshot of the cluster to read its history: %w. Free up space there, or set TMPDIR to another directory", err)
		case heavy.IsSnapshotRefused(err):
			final = err
		default:
			return err
		}
		return nil
	})
	if err = errors.Join(err, final); err != nil {
		return database{}, err
	}
	return o.readDatabase(ctx, f, "the snapshot that the cluster has sent")
}

// readPastFromWatch takes why there is no snapshot, as the beginning of a sentence.
func (o *Opener) readPastFromWatch(ctx context.Context, live *Cluster, why string) (h *keyset.History, notes []string, err error) {
	oldest, newest, err := live.FindRevisions(ctx)
	if err != nil {
		return nil, nil, err
	}
	since := max(oldest, newest-heavy.WatchedRevisions)
	if since > oldest {
		notes = append(notes, fmt.Sprintf("revisions %d to %d were not searched: %s, the history is read by a watch, "+
			"which would stall writes if it began earlier. You can still name one of those revisions as the source", oldest, since, why))
	}
	d, err := o.beginDraft()
	if err != nil {
		return nil, nil, err
	}
	for k, err := range live.ReadKeys(ctx, since) {
		if err == nil {
			err = d.addKey(k, false)
		}
		if err != nil {
			return nil, nil, err
		}
	}
	seen := since
	var unwritten error
	err = live.Send(ctx, watchTimeout, func(ctx context.Context, cc *grpc.ClientConn) error {
		return live.replayEvents(ctx, cc, seen, newest, func(e *mvccpb.Event) {
			seen = e.Kv.ModRevision
			if unwritten == nil {
				unwritten = d.addKey(convertKey(e.Kv), e.Type == mvccpb.Event_DELETE)
			}
		})
	})
	if errors.Is(err, rpctypes.ErrCompacted) {
		return nil, nil, ErrNotInHistory
	}
	return d.history, notes, errors.Join(err, unwritten, d.finish(keyset.Span{After: since, Last: newest}))
}

func (o *Opener) beginHistory(values io.ReaderAt) (*keyset.History, error) {
	h, err := keyset.NewHistory(o.Pattern, values)
	if err == nil {
		o.closers = append(o.closers, h.Close)
	}
	return h, err
}

// etcd does not say when a watch has caught up: older releases answer a request for progress too early.
// It sends old events every 100 ms, and creates no watch while it collects them. So all have arrived when
// several watches in a row were created, that far apart, without an event between them.
const (
	replayPause = 100 * time.Millisecond
	quietRounds = 8
)

// replayEvents gives the events after one revision to visit, at least up to another.
func (c *Cluster) replayEvents(ctx context.Context, cc *grpc.ClientConn, after, until int64, visit func(*mvccpb.Event)) error {
	stream, err := pb.NewWatchClient(cc).Watch(c.AddLogin(ctx, cc), grpc.MaxCallRecvMsgSize(math.MaxInt32))
	if err != nil {
		return err
	}
	key, end := c.findRange()
	watch := func(from int64) { // Recv reports why a stream has failed
		_ = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: key, RangeEnd: end, StartRevision: from}}})
	}
	watch(after + 1)
	for quiet := 0; quiet < quietRounds && after < until; {
		answer, err := stream.Recv()
		switch {
		case err != nil:
			return err
		case answer.CompactRevision != 0:
			return rpctypes.ErrGRPCCompacted
		case answer.Canceled:
			return fmt.Errorf("etcd cancelled the watch on its history: %s", answer.CancelReason)
		case answer.Created:
			quiet++
			engine.Sleep(ctx, replayPause)
			watch(math.MaxInt64) // which never gets an event
		}
		for _, e := range answer.Events {
			visit(e)
			quiet, after = 0, e.Kv.ModRevision
		}
	}
	return nil
}

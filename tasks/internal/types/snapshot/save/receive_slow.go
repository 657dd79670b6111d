package save

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding/gzip"
	"google.golang.org/grpc/status"

	"github.com/etcdplay/etcdplay/tasks/internal/cluster/direct"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/heavy"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
	"github.com/etcdplay/etcdplay/tasks/internal/host/localdisk"
)

// A snapshot is compressed if that is faster: by a relay on the member's host, or else by etcd 3.5 and later, which answer
// with gzip if the request is compressed. Both cost the host a core, and are slower than a fast network. So a transfer
// from a member that is near begins without, and again if the line is slow.

const (
	lineTrial    = time.Second           // how long a transfer shows the speed of its line
	slowForGzip  = 15e6                  // bytes a second; etcd's gzip does 25 MB on a slow processor
	slowForRelay = 30e6                  // bytes a second
	farLine      = 10 * time.Millisecond // a round trip that leaves the data center
	leastRelayed = 32 << 20              // bytes; for a smaller database, sending the relay costs more than it saves
)

var errSlowLine = errors.New("the network link is slow")

// transfer is the ways in which one snapshot can get to a file.
type transfer struct {
	saveRequest
	client     *clientv3.Client
	file       string
	progress   heavy.Progress
	size       int64 // of the database
	needsRelay bool  // see heavy.NeedsRelay
}

// receiveFastest receives the snapshot. If that takes too long for the member's quota, the
// member's host saves the snapshot first.
func (t transfer) receiveFastest(ctx context.Context) (dbcheck.Contents, error) {
	got, err := t.receiveAtOnce(ctx)
	if !errors.Is(err, heavy.ErrQuota) || t.Relay == nil {
		return got, err
	}
	t.Patience = 0 // the host sends nothing until it has the whole snapshot
	stored := func(ctx context.Context) (heavy.Stream, error) {
		return t.Relay(ctx, relayOrder{StoresFirst: true, Quota: t.Quota, isNeeded: true})
	}
	got, hostErr := t.replaceFile(ctx, stored, t.progress)
	if hostErr != nil && ctx.Err() == nil && !isFileError(hostErr) {
		cause, _, _ := strings.Cut(hostErr.Error(), ". ") // the rest would repeat the advice
		return got, fmt.Errorf("%w. Saving it on the member's host first has failed too: %s", err, cause)
	}
	return got, hostErr
}

// receiveAtOnce receives the snapshot while the member sends it. If a relay fails, the member is asked directly.
func (t transfer) receiveAtOnce(ctx context.Context) (dbcheck.Contents, error) {
	if t.Relay != nil && (t.needsRelay || t.size >= leastRelayed) {
		if !t.needsRelay && !t.isFar(ctx) {
			if got, err := t.receiveUnlessSlow(ctx, slowForRelay); !errors.Is(err, errSlowLine) {
				return got, err
			}
		}
		got, err := t.receive(ctx, t.openRelay, t.progress)
		if err == nil || ctx.Err() != nil || errors.Is(err, localdisk.ErrNoSpace) || errors.Is(err, heavy.ErrQuota) {
			return got, err
		}
	}
	if got, err := t.receiveUnlessSlow(ctx, slowForGzip); !errors.Is(err, errSlowLine) {
		return got, err
	}
	got, err := t.receive(ctx, t.openGzip, t.progress)
	if status.Code(err) == codes.Unimplemented {
		return t.receive(ctx, t.openPlain, t.progress)
	}
	return got, err
}

func (t transfer) openPlain(ctx context.Context, p heavy.Permit) (heavy.Stream, error) {
	return p.Open(ctx, t.client.ActiveConnection())
}

func (t transfer) openGzip(ctx context.Context, p heavy.Permit) (heavy.Stream, error) {
	return p.Open(ctx, t.client.ActiveConnection(), grpc.UseCompressor(gzip.Name))
}

func (t transfer) openRelay(ctx context.Context, p heavy.Permit) (heavy.Stream, error) {
	return t.Relay(ctx, relayOrder{Permit: p, isNeeded: t.needsRelay})
}

// isFar reports whether even the fastest of some requests has taken a long round trip.
func (t transfer) isFar(ctx context.Context) bool {
	for range 3 {
		begun := time.Now()
		asked, cancel := context.WithTimeout(ctx, direct.LoginTimeout)
		_, err := pb.NewMaintenanceClient(t.client.ActiveConnection()).Status(asked, &pb.StatusRequest{})
		cancel()
		if err != nil || time.Since(begun) < farLine {
			return false
		}
	}
	return true
}

// receiveUnlessSlow returns errSlowLine if the bytes per second are below slow after LineTrial, and most are still to come.
func (t transfer) receiveUnlessSlow(ctx context.Context, slow float64) (dbcheck.Contents, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var begun time.Time
	var before int64
	return t.receive(ctx, t.openPlain, func(done, total int64) {
		if begun.IsZero() || done < before { // the transfer has begun, or begun again
			begun = time.Now()
		}
		before = done
		took := time.Since(begun)
		isSlow := t.LineTrial > 0 && took >= t.LineTrial && float64(done) < slow*took.Seconds()
		if isSlow && 3*done < total {
			cancel(errSlowLine)
		}
		t.progress(done, total)
	})
}

// receive receives the snapshot in one way, without filling the member's quota.
func (t transfer) receive(ctx context.Context, open func(context.Context, heavy.Permit) (heavy.Stream, error), progress heavy.Progress) (got dbcheck.Contents, err error) {
	err = heavy.WithinQuota(ctx, t.client.ActiveConnection(), t.Quota, progress, func(ctx context.Context, p heavy.Permit, progress heavy.Progress) (err error) {
		got, err = t.replaceFile(ctx, func(ctx context.Context) (heavy.Stream, error) { return open(ctx, p) }, progress)
		return err
	})
	return got, err
}

// replaceFile replaces what an earlier attempt has received.
func (t transfer) replaceFile(ctx context.Context, open openSnapshot, progress heavy.Progress) (dbcheck.Contents, error) {
	if err := os.Remove(t.file); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return dbcheck.Contents{}, err
	}
	return receiveSnapshot(ctx, open, t.file, t.Patience, progress)
}

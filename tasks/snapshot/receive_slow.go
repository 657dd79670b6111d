package snapshot

import (
	"context"
	"errors"
	"os"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding/gzip"
	"google.golang.org/grpc/status"
)

// etcd 3.5 and later compress an answer with gzip if the request is compressed. That costs the member a
// core, and is slower than a fast network. So a transfer begins without, and again if the line is slow.

const (
	lineTrial = time.Second // how long a transfer shows the speed of its line
	slowLine  = 15e6        // bytes a second; etcd's gzip does 25 MB on a slow processor
)

var errSlowLine = errors.New("the network link is slow")

// receiveFastest is receiveSnapshot, with compression if that is faster after q.LineTrial.
func receiveFastest(ctx context.Context, c *clientv3.Client, path string, q saveRequest, progress func(done, total int64)) (Contents, error) {
	plain, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var begun time.Time
	got, err := receiveSnapshot(plain, c, path, q.Patience, func(done, total int64) {
		if begun.IsZero() {
			begun = time.Now()
		}
		if took := time.Since(begun); q.LineTrial > 0 && took >= q.LineTrial && float64(done) < slowLine*took.Seconds() && 3*done < total {
			cancel(errSlowLine)
		}
		progress(done, total)
	})
	if !errors.Is(err, errSlowLine) {
		return got, err
	}
	again := func(options ...grpc.CallOption) (Contents, error) {
		if err := os.Remove(path); err != nil {
			return Contents{}, err
		}
		return receiveSnapshot(ctx, c, path, q.Patience, progress, options...)
	}
	if got, err = again(grpc.UseCompressor(gzip.Name)); status.Code(err) == codes.Unimplemented {
		return again()
	}
	return got, err
}

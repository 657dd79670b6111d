package store

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/etcdplay/etcdplay/engine"
)

// errDamaged says that the storage received or has other bytes than were sent.
var errDamaged = errors.New("the data was changed on its way to the storage, or by it")

// maxDamaged is how often data is sent that arrives damaged.
const maxDamaged = 3

// retry calls do again while the storage cannot be reached or says that it is busy, with longer and
// longer pauses. It gives up when that has lasted for limit.
func (b *bucket) retry(ctx context.Context, limit time.Duration, do func(context.Context) error) error {
	var since time.Time
	pause, damaged, redirected := 200*time.Millisecond, 0, false
	for {
		err := do(ctx)
		switch {
		case err == nil:
			return nil
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case b.place.S3.Region == "" && answerOf(err).Region != "" && !redirected:
			redirected = true // the client has noted the region in the answer
			continue
		case isDamaged(err):
			if damaged++; damaged == maxDamaged {
				return fmt.Errorf("%d times in a row: %w", maxDamaged, err)
			}
		case !isTemporary(err):
			return err
		}
		if since.IsZero() {
			since = time.Now()
		}
		if failing := time.Since(since); failing+pause > limit {
			return fmt.Errorf("after trying for %v: %w", failing.Round(time.Second), err)
		}
		if answerOf(err).Code == "ExpiredToken" {
			b.login.Expire() // the next request gets a new one
		}
		b.say("waiting for %s: %s", describe(b.place), causeOf(err))
		if !engine.Sleep(ctx, pause/2+rand.N(pause/2)) {
			return context.Cause(ctx)
		}
		pause = min(2*pause, 15*time.Second)
	}
}

// answerOf returns the error that the storage has answered, or a zero one.
func answerOf(err error) (r minio.ErrorResponse) {
	errors.As(err, &r)
	return r
}

func isDamaged(err error) bool {
	switch answerOf(err).Code {
	case minio.BadDigest, minio.XAmzContentSHA256Mismatch:
		return true
	}
	return errors.Is(err, errDamaged)
}

// isTemporary reports whether the same request may succeed later.
func isTemporary(err error) bool {
	r := answerOf(err)
	if r.StatusCode == 0 && r.Code == "" {
		var name *net.DNSError
		return isNetwork(err) && !isUntrusted(err) && (!errors.As(err, &name) || !name.IsNotFound) &&
			!strings.Contains(err.Error(), "server gave HTTP response to HTTPS client")
	}
	switch r.Code {
	case "SlowDown", "ServiceUnavailable", minio.InternalError, "RequestTimeout", minio.IncompleteBody, "OperationAborted", "ExpiredToken":
		return true // perhaps in an answer whose status is 200 or 400
	}
	switch r.StatusCode {
	case http.StatusRequestTimeout, http.StatusTooManyRequests, http.StatusInternalServerError,
		http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return true
	}
	return false
}

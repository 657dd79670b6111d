package store

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/cenkalti/backoff/v7"
	"github.com/minio/minio-go/v7"

	"github.com/etcdplay/etcdplay/engine"
)

// errDamaged says that the storage received or has other bytes than were sent.
var errDamaged = errors.New("the data was corrupted in transit, or by the storage")

// maxDamaged is how often data is sent that arrives damaged.
const maxDamaged = 3

// retry calls do again while the storage cannot be reached or says that it is busy, with longer and
// longer pauses. It gives up when that has lasted for limit. A storage that says how long to wait gets as
// much time as for moving a file. Keys that have expired are read again, once.
//
// backoff.Retry would count its limit from the first attempt, and so never repeat a long transfer.
func (b *bucket) retry(ctx context.Context, limit time.Duration, do func(context.Context) error) error {
	var since time.Time
	pauses := backoff.ExponentialBackOff{InitialInterval: 150 * time.Millisecond, Multiplier: 2, MaxInterval: 12 * time.Second, RandomizationFactor: 0.25}
	damaged, redirected, renewed := 0, false, false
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
		case hasExpired(err) && !renewed:
			renewed = true
			b.login.Expire()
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
		asked := max(0, time.Until(time.Unix(0, b.busyUntil.Load())))
		if asked > 0 {
			limit = max(limit, b.moveFor)
		}
		pause := pauses.NextBackOff()
		switch failing := time.Since(since); {
		case asked > limit:
			return fmt.Errorf("the storage asks to wait for %v: %w", asked.Round(time.Second), err)
		case failing+asked+pause > limit:
			return fmt.Errorf("after trying for %v: %w", failing.Round(time.Second), err)
		}
		b.say("waiting for %s: %s", describe(b.place), causeOf(err))
		if !engine.Sleep(ctx, asked+pause) {
			return context.Cause(ctx)
		}
	}
}

// RoundTrip sends a request, and notes the Retry-After of its answer, which the client does not pass on.
func (b *bucket) RoundTrip(r *http.Request) (*http.Response, error) {
	answer, err := b.http.RoundTrip(r)
	if err != nil || answer.StatusCode < http.StatusBadRequest {
		return answer, err
	}
	after := answer.Header.Get("Retry-After")
	if seconds, err := strconv.ParseUint(after, 10, 31); err == nil {
		b.busyUntil.Store(time.Now().Add(time.Duration(seconds) * time.Second).UnixNano())
	} else if at, err := http.ParseTime(after); err == nil {
		b.busyUntil.Store(at.UnixNano())
	}
	return answer, nil
}

// hasExpired reports whether the storage has refused short-lived keys.
func hasExpired(err error) bool {
	code := answerOf(err).Code
	return code == "ExpiredToken" || code == "TokenRefreshRequired" || code == "InvalidTokenId"
}

// answerOf returns the error that the storage has answered, or a zero one.
func answerOf(err error) minio.ErrorResponse {
	r, _ := errors.AsType[minio.ErrorResponse](err)
	return r
}

func isDamaged(err error) bool {
	code := answerOf(err).Code
	return code == minio.BadDigest || code == minio.XAmzContentSHA256Mismatch || errors.Is(err, errDamaged)
}

// isTemporary reports whether the same request may succeed later.
func isTemporary(err error) bool {
	r := answerOf(err)
	if r.StatusCode == 0 && r.Code == "" {
		name, isOfName := errors.AsType[*net.DNSError](err)
		return isNetwork(err) && !isUntrusted(err) && (!isOfName || !name.IsNotFound) &&
			!strings.Contains(err.Error(), "server gave HTTP response to HTTPS client")
	}
	switch r.Code {
	case "SlowDown", "ServiceUnavailable", minio.InternalError, "RequestTimeout", minio.IncompleteBody, "OperationAborted":
		return true // perhaps in an answer whose status is 200 or 400
	}
	switch r.StatusCode {
	case http.StatusRequestTimeout, http.StatusTooManyRequests, http.StatusInternalServerError,
		http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return true
	}
	return false
}

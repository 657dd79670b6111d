package fetch

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/etcdplay/etcdplay/engine/secret"
)

const (
	attempts     = 3
	stallLimit   = 20 * time.Second // without a byte; a slow download may take any time
	longestPause = 30 * time.Second // whatever Retry-After asks for
)

var errStalled = fmt.Errorf("no data arrived for %s", stallLimit)

var transientStatuses = []int{
	http.StatusRequestTimeout, http.StatusTooManyRequests, http.StatusInternalServerError,
	http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout,
}

// transientError is a failure that another attempt may not have.
type transientError struct {
	error
	retryAfter time.Duration // zero unless the server has asked for a pause
}

// Get stores the body of a URL in a temporary file with mode 0600. progress gets the number of bytes so far, and their
// total or 0. A download that is cut, stalls or gets a status such as 503 starts again, for three attempts in all.
func Get(ctx context.Context, client *http.Client, address string, progress func(done, total int64)) (File, error) {
	for attempt := 1; ; attempt++ {
		f, err := getOnce(ctx, client, address, progress)
		transient, isTransient := errors.AsType[transientError](err)
		if !isTransient {
			return f, err
		}
		if attempt == attempts {
			return File{}, fmt.Errorf("%w (tried %d times); check the server and any proxy, or use another source", transient.error, attempts)
		}
		pause := max(time.Duration(attempt)*time.Second, min(transient.retryAfter, longestPause))
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return File{}, fmt.Errorf("%w: %w", transient.error, ctx.Err())
		}
	}
}

func getOnce(ctx context.Context, client *http.Client, address string, progress func(done, total int64)) (File, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watchdog := time.AfterFunc(stallLimit, func() { cancel(errStalled) })
	defer watchdog.Stop()
	shown := secret.Mask(address)
	var done int64
	broken := func(err error) error {
		if context.Cause(ctx) == errStalled {
			return transientError{error: fmt.Errorf("the download of %s stalled after %d bytes: %w", shown, done, errStalled)}
		}
		return transientError{error: fmt.Errorf("the download of %s was cut off after %d bytes: %w", shown, done, err)}
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, address, http.NoBody)
	if err != nil {
		return File{}, err
	}
	resp, err := client.Do(req)
	if err != nil {
		isCut := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET)
		if isCut || context.Cause(ctx) == errStalled {
			err = broken(err)
		}
		return File{}, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return File{}, statusError(shown, resp)
	}
	f, err := store(resp.Body, func(n int) {
		watchdog.Reset(stallLimit)
		done += int64(n)
		progress(done, max(resp.ContentLength, 0))
	})
	switch {
	case err == nil:
		return f, nil
	case errors.As(err, new(*fs.PathError)), done > maxSize:
		return File{}, fmt.Errorf("the download of %s cannot be stored on this machine: %w", shown, err)
	}
	return File{}, broken(err)
}

func statusError(address string, resp *http.Response) error {
	err := fmt.Errorf("%s answered %s", address, resp.Status)
	if !slices.Contains(transientStatuses, resp.StatusCode) {
		return err
	}
	seconds, _ := strconv.Atoi(resp.Header.Get("Retry-After")) // a date gets the usual pause
	return transientError{err, time.Duration(seconds) * time.Second}
}

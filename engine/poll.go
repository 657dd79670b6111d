package engine

import (
	"context"
	"errors"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// ErrStop ends a Poll at once: what it wraps says why waiting cannot help.
var ErrStop = errors.New("waiting cannot help")

// pollFirst is the wait after the first observation; it grows by half each time.
const pollFirst = 5 * time.Millisecond

// Poll calls observe until it reports true, ctx ends, or it returns an error that
// wraps ErrStop. It waits 5 ms at first and up to most between calls. If ctx ends
// first, the error wraps the last one that observe returned, or else ctx's.
func Poll(ctx context.Context, most time.Duration, observe func(ctx context.Context) (bool, error)) error {
	var last error
	for wait := min(pollFirst, most); ; wait = min(wait*3/2, most) {
		done, err := observe(ctx)
		switch {
		case err == nil && done:
			return nil
		case errors.Is(err, ErrStop):
			return err
		case err != nil && (ctx.Err() == nil || last == nil):
			last = err
		}
		if Sleep(ctx, wait) {
			ctx = conn.Afresh(ctx)
			continue
		}
		if last != nil {
			return Tag(last, ctx.Err()) // the caller knows how long it waited
		}
		return ctx.Err()
	}
}

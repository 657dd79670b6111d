package engine

import (
	"context"
	"errors"
	"time"
)

var errOverdue = errors.New("took too long")

// WithPatience is context.WithTimeout for a wait whose length is known only later: the
// context ends after d plus more(), which is called when d is over.
func WithPatience(ctx context.Context, d time.Duration, more func() time.Duration) (context.Context, context.CancelFunc) {
	inner, end := context.WithCancelCause(ctx)
	t := time.AfterFunc(d, func() {
		if Sleep(inner, more()) {
			end(errOverdue)
		}
	})
	return &patient{ctx, inner}, func() {
		t.Stop()
		end(nil)
	}
}

// patient is inner with DeadlineExceeded as its error when its time is over. Contexts
// derived from it must not find inner itself, which was cancelled.
type patient struct {
	context.Context
	inner context.Context
}

func (p *patient) Done() <-chan struct{} { return p.inner.Done() }

func (p *patient) Err() error {
	if context.Cause(p.inner) == errOverdue {
		return context.DeadlineExceeded
	}
	return p.inner.Err()
}

// Sleep waits for d. It returns false if ctx ended before.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

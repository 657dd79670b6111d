package snapfile

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
)

// How often the size of a growing file, and the current operation, are reported.
const (
	growthInterval = 500 * time.Millisecond
	statusInterval = 2 * time.Second
)

// WatchGrowth reports the size of a file that a process is writing, until stop is called.
// total is the expected size; 0 if unknown.
func WatchGrowth(ctx context.Context, l engine.Look, file string, total int64) (stop func()) {
	return callEvery(ctx, growthInterval, func(ctx context.Context) {
		if i, err := Stat(ctx, l, file); err == nil && i.Exists && ctx.Err() == nil {
			l.Progress(i.Size, total)
		}
	})
}

// RepeatStatus reports the text at intervals until stop is called, so that a log shows how
// long the operation takes.
func RepeatStatus(ctx context.Context, l engine.Look, format string, args ...any) (stop func()) {
	text := fmt.Sprintf(format, args...)
	l.Say("%s", text)
	return callEvery(ctx, statusInterval, func(context.Context) { l.Say("%s", text) })
}

// lastCallLasts is how long stop waits for the last call before it cancels it. A cancelled request ends its
// shell on the host, and with it the program that the shell holds.
const lastCallLasts = 2 * time.Second

// callEvery calls f at intervals until stop is called, which waits for the last call.
func callEvery(ctx context.Context, interval time.Duration, f func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	stopped, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		t := time.NewTicker(interval)
		defer t.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-stopped:
				return
			case <-t.C:
				f(ctx)
			}
		}
	}()
	return sync.OnceFunc(func() {
		defer cancel()
		defer time.AfterFunc(lastCallLasts, cancel).Stop()
		close(stopped)
		<-ended
	})
}

package snapfile

import (
	"context"
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
)

// How often the size of a growing file, and the current operation, are reported.
const (
	growthInterval = 500 * time.Millisecond
	statusInterval = 2 * time.Second
)

// WatchGrowth reports the size of a file that a process is writing, until stop is called.
// total is the expected size; 0 if unknown.
func WatchGrowth(ctx context.Context, l engine.Look, file string, total int64) (stop func()) {
	return progress.CallEvery(ctx, growthInterval, func(ctx context.Context) {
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
	return progress.CallEvery(ctx, statusInterval, func(context.Context) { l.Say("%s", text) })
}

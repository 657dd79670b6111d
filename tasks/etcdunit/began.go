package etcdunit

import (
	"context"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// WrittenSinceStart returns those of the host's files that were written after the etcd of the unit began; none if
// that cannot be seen. One that is written within a second is taken for the work of the unit's own scripts.
func (s Start) WrittenSinceStart(ctx context.Context, r conn.Reader, files ...string) (written []string) {
	p, _ := s.readProcess(ctx, r, s.mainPID)
	if p == nil || p.Began.IsZero() {
		return nil
	}
	for _, file := range files {
		// No restart would be later than a date in the future.
		if info, err := conn.Follow(ctx, r, file); err == nil && info.MTime.After(p.Began.Add(time.Second)) && time.Until(info.MTime) < time.Minute {
			written = append(written, file)
		}
	}
	return written
}

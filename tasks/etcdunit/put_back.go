package etcdunit

import (
	"context"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/preserve"
)

// PutBack replaces a file of a unit by its kept original. Where there is no original with this text, as in a run of an
// earlier release, it writes the text. So it does for a static pod, whose manifest changes only with its next start.
func PutBack(ctx context.Context, h conn.Host, unit, original, file, text string, attr conn.Attr) error {
	runner := RunnerOf(unit)
	if _, isPod := runner.(podRunner); !isPod && original != "" {
		if isBack, err := preserve.PutBack(ctx, h, original, text, file); isBack || err != nil {
			return err
		}
	}
	return runner.Write(ctx, h, file, text, attr)
}

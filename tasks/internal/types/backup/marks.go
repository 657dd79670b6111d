package backup

import (
	"context"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
	"github.com/etcdplay/etcdplay/tasks/internal/format/store"
)

// liftMarks removes the marks that expect some of the expired segments, and returns those to write after the deletion.
// In that order, retention needs no free space, and an interruption does not look like a loss.
func liftMarks(ctx context.Context, w store.Writer, cluster string, all, expired []segment.Name) (moved []backup.Mark, _ error) {
	marks, err := backup.ListMarks(ctx, w, cluster)
	if err != nil {
		return nil, err
	}
	for _, m := range marks {
		isOwn := func(n segment.Name) bool { return m.IsOf(n.Chain) }
		own := lists.Filter(expired, isOwn)
		next := m
		for _, n := range own {
			if n.Last > next.After {
				next.After, next.From = n.Last, n.Until
			}
		}
		endsChain := len(own) > 0 && len(own) == lists.Count(all, isOwn)
		if next.After == m.After && !endsChain {
			continue
		}
		if err := w.Remove(ctx, m.File(cluster)); err != nil {
			return nil, err
		}
		if !endsChain {
			moved = append(moved, next)
		}
	}
	return moved, nil
}

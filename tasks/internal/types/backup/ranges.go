package backup

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// readRanges returns the ranges in a place that has these backups, the newest last.
func readRanges(ctx context.Context, l engine.Look, p engine.BackupPlace, backups []backup.Backup) ([]backup.Range, error) {
	names, others, err := backup.ListSegmentFolder(ctx, l, p)
	return backup.NewRanges(p, segment.ListRanges(names, backup.ListBases(backups, p.Name)), others), err
}

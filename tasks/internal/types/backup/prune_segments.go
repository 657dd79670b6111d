package backup

import (
	"context"
	"errors"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/format/store"
)

// removeSegments deletes the segments that go with some backups. It comes before their deletion, after which it would not
// be known whose the segments were.
func removeSegments(ctx context.Context, h engine.Hands, backups store.Writer, p engine.BackupPlace, old []backup.Expired, spared []string) error {
	all, err := backup.List(ctx, h.Look, []engine.BackupPlace{p}, h.Cluster.Name)
	if err != nil {
		return err
	}
	listing, err := backup.ReadListing(ctx, h.Look, p, all)
	if err != nil {
		return err
	}
	files := listing.ListExpiredFiles(old, spared)
	if len(files) == 0 {
		return nil
	}
	w, err := store.OpenWriter(ctx, h, backup.LocateSegments(p, h.Cluster.Name))
	if err != nil {
		return err
	}
	defer w.Close()
	moved, err := liftMarks(ctx, backups, h.Cluster.Name, listing.Segments, listing.ListExpiredSegments(backup.NameExpired(old), spared))
	if err != nil {
		return err
	}
	for i, file := range files {
		h.Say("deleting segment %d of %d", i+1, len(files))
		if err := w.Remove(ctx, file); err != nil {
			return err
		}
	}
	return errors.Join(lists.Map(moved, func(m backup.Mark) error {
		return backup.WriteBytes(ctx, backups, m.File(h.Cluster.Name), []byte(backup.MarkText))
	})...)
}

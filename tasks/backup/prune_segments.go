package backup

import (
	"context"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/backup/store"
)

// readListing adds the segments of a place to its backups.
func readListing(ctx context.Context, l engine.Look, p engine.BackupPlace, all []Backup) (placeListing, error) {
	names, others, err := listSegmentFolder(ctx, l, p)
	return placeListing{place: p, now: time.Now(), backups: all, segments: names, others: others}, err
}

// listExpiredFiles returns the files in the segments' folder that go when some backups do.
func (p placeListing) listExpiredFiles(old []expired, spared []string) (files []string) {
	removed := lists.Map(old, func(x expired) string { return x.Name })
	for _, n := range p.listExpiredSegments(removed, spared) {
		if end := segmentFile(n) + endSuffix; slices.Contains(p.others, end) {
			files = append(files, end)
		}
		files = append(files, segmentFile(n))
	}
	return files
}

// removeSegments deletes the segments that go with some backups. It comes before their deletion, after which it would not
// be known whose the segments were.
func removeSegments(ctx context.Context, h engine.Hands, p engine.BackupPlace, old []expired, spared []string) error {
	all, err := List(ctx, h.Look, []engine.BackupPlace{p}, h.Cluster.Name)
	if err != nil {
		return err
	}
	listing, err := readListing(ctx, h.Look, p, all)
	if err != nil {
		return err
	}
	files := listing.listExpiredFiles(old, spared)
	if len(files) == 0 {
		return nil
	}
	w, err := store.OpenWriter(ctx, h, locateSegments(p, h.Cluster.Name))
	if err != nil {
		return err
	}
	defer w.Close()
	for i, file := range files {
		h.Say("deleting segment %d of %d", i+1, len(files))
		if err := w.Remove(ctx, file); err != nil {
			return err
		}
	}
	return nil
}

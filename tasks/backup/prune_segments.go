package backup

import (
	"context"
	"errors"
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
	for _, n := range p.listExpiredSegments(nameExpired(old), spared) {
		if end := segmentFile(n) + endSuffix; slices.Contains(p.others, end) {
			files = append(files, end)
		}
		files = append(files, segmentFile(n))
	}
	return files
}

func nameExpired(old []expired) []string {
	return lists.Map(old, func(x expired) string { return x.Name })
}

// removeSegments deletes the segments that go with some backups. It comes before their deletion, after which it would not
// be known whose the segments were.
func removeSegments(ctx context.Context, h engine.Hands, backups store.Writer, p engine.BackupPlace, old []expired, spared []string) error {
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
	moved, err := liftMarks(ctx, backups, h.Cluster.Name, listing.segments, listing.listExpiredSegments(nameExpired(old), spared))
	if err != nil {
		return err
	}
	for i, file := range files {
		h.Say("deleting segment %d of %d", i+1, len(files))
		if err := w.Remove(ctx, file); err != nil {
			return err
		}
	}
	return errors.Join(lists.Map(moved, func(m mark) error { return writeBytes(ctx, backups, m.file(h.Cluster.Name), []byte(markText)) })...)
}

package backup

import (
	"context"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/backup/store"
	"github.com/etcdplay/etcdplay/tasks/internal/segment"
)

// listExpiredSegments returns the files in the segments' folder that go when some of a place's backups do.
func listExpiredSegments(ctx context.Context, l engine.Look, p engine.BackupPlace, all []Backup, old []expired) (files []string, err error) {
	names, others, err := listSegmentFolder(ctx, l, p)
	if err != nil {
		return nil, err
	}
	isOld := func(b Backup) bool {
		return slices.ContainsFunc(old, func(x expired) bool { return x.Name == b.Name })
	}
	kept := slices.DeleteFunc(slices.Clone(all), isOld)
	for _, n := range segment.ListExpired(names, listBases(kept, p.Name), listBases(lists.Filter(all, isOld), p.Name)) {
		if mayServeUnreadBackup(n, kept) {
			continue
		}
		if end := segmentFile(n) + endSuffix; slices.Contains(others, end) {
			files = append(files, end)
		}
		files = append(files, segmentFile(n))
	}
	return files, nil
}

// mayServeUnreadBackup reports whether the newest backup before a segment, or one during it, is of unknown use. It may
// be from a later release, or lack only its record. kept is sorted, newest first.
func mayServeUnreadBackup(n segment.Name, kept []Backup) bool {
	for _, b := range kept {
		switch {
		case b.Taken.After(n.Until):
		case b.State != Complete:
			return true
		case b.Taken.Before(n.From):
			return false
		}
	}
	return false
}

// removeSegments deletes the segments that go with some backups. It comes before their deletion, after which it would not
// be known whose the segments were.
func removeSegments(ctx context.Context, h engine.Hands, p engine.BackupPlace, old []expired) error {
	all, err := List(ctx, h.Look, []engine.BackupPlace{p}, h.Cluster.Name)
	if err != nil {
		return err
	}
	files, err := listExpiredSegments(ctx, h.Look, p, all, old)
	if err != nil || len(files) == 0 {
		return err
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

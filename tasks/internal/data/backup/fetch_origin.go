package backup

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// fetchedName matches the names of the snapshots in a fetchDir, with the backup's name and the revision of a moment.
var fetchedName = lazyregexp.New(`^([^.]+)(?:\.([0-9]+))?\.db$`)

// CheckOrigin returns an error unless the destinations are seen to have what a fetched snapshot was made from: its
// backup, and for a moment the segments since. The snapshot at path need not exist, and no key is needed.
func CheckOrigin(ctx context.Context, l engine.Look, path string) error {
	m := fetchedName.FindStringSubmatch(filepath.Base(path))
	if m == nil {
		return fmt.Errorf("its source, %s on this machine, is a temporary file", path)
	}
	name := m[1]
	var complete []Backup
	unlisted := make([]error, len(l.Cluster.Backups))
	for i := 0; i < len(l.Cluster.Backups) && len(complete) == 0; i++ {
		var all []Backup
		all, unlisted[i] = ListPlace(ctx, l, l.Cluster.Backups[i], l.Cluster.Name+"/"+name+".")
		complete = lists.Filter(all, func(b Backup) bool { return b.State == Complete })
	}
	if len(complete) == 0 {
		return explainMissing("backup "+name, errors.Join(unlisted...))
	}
	revision, _ := strconv.ParseInt(m[2], 10, 64) // zero for a backup as it is
	if revision <= complete[0].Revision {
		return nil
	}
	copies, err := listCopies(ctx, l, l.Cluster.Backups)
	names := lists.Map(copies, func(c SegmentCopy) segment.Name { return c.Name })
	leadsThere := func(r segment.Range) bool { return len(r.Bases) > 0 && r.Last >= revision }
	if !slices.ContainsFunc(segment.ListRanges(names, []segment.Base{complete[0].AsBase()}), leadsThere) {
		return explainMissing(fmt.Sprintf("the recording from backup %s to revision %d", name, revision), err)
	}
	return nil
}

func explainMissing(source string, unlisted error) error {
	if unlisted != nil {
		return fmt.Errorf("its source, %s, was not found, and a backup destination cannot be read: %w", source, unlisted)
	}
	return fmt.Errorf("its source, %s, is not complete in any backup destination", source)
}

package backup

import (
	"context"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// ReadListing adds the segments of a place to its backups.
func ReadListing(ctx context.Context, l engine.Look, p engine.BackupPlace, all []Backup) (placeListing, error) {
	names, others, err := ListSegmentFolder(ctx, l, p)
	return placeListing{place: p, now: time.Now(), backups: all, Segments: names, others: others}, err
}

// ListExpiredFiles returns the files in the segments' folder that go when some backups do.
func (p placeListing) ListExpiredFiles(old []Expired, spared []string) (files []string) {
	for _, n := range p.ListExpiredSegments(NameExpired(old), spared) {
		if end := SegmentFile(n) + EndSuffix; slices.Contains(p.others, end) {
			files = append(files, end)
		}
		files = append(files, SegmentFile(n))
	}
	return files
}

func NameExpired(old []Expired) []string {
	return lists.Map(old, func(x Expired) string { return x.Name })
}

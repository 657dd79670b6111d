package facts

import (
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// FindStoredDifference returns the difference between the members that a backup has found; nil if there is none, or if a
// later backup has found equal data.
func (f *Facts) FindStoredDifference() *sources.HashDifference {
	var all sources.HashCheck
	for _, d := range f.Backups {
		all = all.Merge(backup.MergeHashChecks(d.Backups, f.Cluster.ID, f.Now))
	}
	return all.Difference
}

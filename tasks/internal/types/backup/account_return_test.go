package backup

import (
	"slices"

	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

func newLoss() sources.Break {
	return sources.Break{ClusterID: "a", Revision: 100, Time: minute(20), FoundRevision: 1, Found: minute(30)}
}

// returnData adds a backup at minute 100 of a cluster that continues the sources with these revisions.
func (p *past) returnData(continued ...int64) *past {
	all := backup.EndBreaks(p.list(), backup.Sighting{ClusterID: "a", Revision: 150, Time: minute(100)}, func(s sources.Source, _ int64) backup.Evidence {
		if slices.Contains(continued, s.Revision) {
			return backup.Confirmed
		}
		return backup.Contradicted
	})
	return p.backUp("a", 100, 150, all.Breaks...)
}

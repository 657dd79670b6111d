package diagnose

import (
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// DataDiffered is a difference that a backup has found, and that this check has not compared again.
type DataDiffered struct {
	sources.HashDifference
	IsReplaced bool // the members that differed have left the cluster
}

// judgeStoredDifference offers no replacement, because that needs a new comparison.
func (j *judge) judgeStoredDifference() {
	d := j.FindStoredDifference()
	isCompared := j.Data != nil && (!j.Data.Equal || len(j.Data.Missing) == 0)
	isReported := len(j.Cluster.Lacking()) > 0
	if d == nil || isCompared || isReported || !j.HasQuorum() {
		return
	}
	left := lists.Filter(d.Members, func(id string) bool { return j.Cluster.Member(id) != nil })
	switch {
	case len(left) == 0:
		j.add(Note, "data-not-compared", wholeCluster, DataDiffered{HashDifference: *d, IsReplaced: true})
	case d.HasMajority:
		for _, id := range left {
			j.add(Critical, "data-differs", j.Label(id), DataDiffered{HashDifference: *d})
		}
	default:
		j.add(Critical, "data-differs", wholeCluster, DataDiffered{HashDifference: *d})
	}
}

package diagnose

import (
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/sources"
)

// hasUnidentifiedData reports whether both files of a member are too damaged to show which cluster they belong to.
func (j *judge) hasUnidentifiedData(h *facts.Host) bool {
	return h.Data.Cluster == "" && h.Data.Outline == nil && j.memberOn(h.Name) != nil
}

// dropForeignSalvages removes the salvages that have found another cluster's ID in unidentified data.
func (j *judge) dropForeignSalvages() {
	j.Sources = j.Sources.Filter(func(s sources.Source) bool { return s.Kind != sources.Salvage || s.MayBeOf(j.ID) })
}

package history

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// IsOutdated reports whether a resume or an abort has to repeat the finished read t of p, if a later task needs it.
func (f *State) IsOutdated(t *engine.Task, p *engine.Program, prefix string, aborts bool) bool {
	if !t.Type.Volatile || f.isHeadingBack(p, prefix, aborts) {
		return false
	}
	wayBack, _ := evaluate.FindWayBack(p)
	if wayBack != nil || f.Replaced { // a restore has to see what has become of the old cluster
		return true
	}
	// No member could answer until a later task starts it. The run goes on with what it would have known without the
	// interruption, and the safety rules read the cluster themselves.
	asksStoppedCluster := t.Type.Where == engine.Controller && f.leftOnlyVoterDown
	return !asksStoppedCluster
}

// hasStoppedOnlyVoter reports whether the run has left a cluster of one down, which served before.
func (f *State) hasStoppedOnlyVoter() bool {
	known := lists.Filter(f.Budgets, func(b BudgetAt) bool { return b.Known })
	if !slices.ContainsFunc(known, func(b BudgetAt) bool { return b.Healthy > 0 }) {
		return false
	}
	last := known[len(known)-1]
	return last.Voters == 1 && last.Healthy == 0
}

package planner

import (
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
)

// leavesAlone reports whether what a task declares in the cluster's data is, after the changes that are
// planned so far, as it is now: see Type.Declares.
func (w *planWalk) leavesAlone(t *engine.Type, args cty.Value) bool {
	c := &w.plan.Cluster
	if len(t.Declares) == 0 || !c.Known || c.Budget().LacksQuorum() || w.world.Cluster.Replaced {
		return false
	}
	for e := range w.plan.usualEntries() {
		switch {
		case e.Kind == CallEntry && e.Later: // its tasks are not in the plan
			return false
		case !e.Needed || e.Definition == nil:
		case evaluate.RunsCommand(e.Definition), e.Type == t.Name && mayNameSame(t.Declares, e.Args, args):
			return false
		}
	}
	return true
}

// changesBefore reports whether a change of the host, or one that has no host, is planned so far.
func (w *planWalk) changesBefore(host string) bool {
	for e := range w.plan.usualEntries() {
		if e.Needed && (e.Host == host || e.Host == "") {
			return true
		}
	}
	return false
}

// mayNameSame reports whether the arguments of an earlier task may have the same values under these names.
func mayNameSame(names []string, earlier, args cty.Value) bool {
	return earlier == cty.NilVal || !slices.ContainsFunc(names, func(name string) bool {
		return !evaluate.MatchesPlan(earlier.GetAttr(name), args.GetAttr(name))
	})
}

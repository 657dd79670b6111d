package planner

import (
	"slices"
	"strings"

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
		case mayShareKeys(e.Definition, e.Args, t, args):
			return false
		}
	}
	return true
}

// mayShareKeys reports whether an earlier change may write keys that a task is about, where one of both has a prefix
// or the task only reads.
func mayShareKeys(earlier *engine.Type, earlierArgs cty.Value, t *engine.Type, args cty.Value) bool {
	const prefix = "prefix"
	hasPrefix := slices.Contains(earlier.Declares, prefix) || slices.Contains(t.Declares, prefix)
	if !hasPrefix && t.Effect != engine.Read {
		return false
	}
	if len(earlier.Declares) == 0 { // it may be a restore of keys
		return earlier.Where == engine.Controller && earlier.KeepsMembers && !earlier.Independent
	}
	written, writesKeys := findKeyStart(earlier, earlierArgs)
	used, usesKeys := findKeyStart(t, args)
	return writesKeys && usesKeys && (strings.HasPrefix(written, used) || strings.HasPrefix(used, written))
}

// findKeyStart returns the key or the prefix that a task declares; "" if it is not known. ok is false if it declares
// something else, such as a user.
func findKeyStart(t *engine.Type, args cty.Value) (start string, ok bool) {
	name := t.Declares[0]
	if name != "key" && name != "prefix" {
		return "", false
	}
	if args == cty.NilVal {
		return "", true
	}
	plain, _ := args.UnmarkDeep()
	if v := plain.GetAttr(name); v.IsKnown() && !v.IsNull() && v.Type() == cty.String {
		return v.AsString(), true
	}
	return "", true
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

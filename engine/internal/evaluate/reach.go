package evaluate

import (
	"slices"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
)

// reach is what a program may change.
type reach int

const (
	changesNothing reach = iota // outside the run
	ChangesApart                // only what no run on the cluster depends on: see Type.Independent
	changesCluster
)

// ChangesCluster reports whether p may change the cluster, or anything that belongs to a member.
// Backups, for example, do not.
func ChangesCluster(p *engine.Program) bool { return ReachOf(p) == changesCluster }

// ReachOf returns what p may change. Only a run that may change the cluster needs the lease.
func ReachOf(p *engine.Program) reach {
	most := changesNothing
	for _, ph := range p.Phases {
		for _, t := range slices.Concat(ph.Tasks, ph.Rescue, ph.Always) {
			switch {
			case t.Call == nil && t.Type.Effect != engine.Change && t.Type.Effect != engine.Destroy:
			case t.Call == nil && t.Type.Independent:
				most = max(most, ChangesApart)
			default:
				return changesCluster
			}
		}
	}
	return most
}

// TaskMayChange reports whether the task may change something outside the run.
func TaskMayChange(t *engine.Task) bool {
	return t.Type.Effect == engine.Change || t.Type.Effect == engine.Destroy || t.Call != nil
}

// RunsCommand reports whether a task of the type may do anything, also to the members.
func RunsCommand(t *engine.Type) bool { return t.Opaque && !t.KeepsMembers }

// MemberIDArguments returns the member IDs in the task's arguments.
func MemberIDArguments(t *engine.Task, args cty.Value) []string {
	var ids []string
	for _, a := range t.Type.Args {
		if v := args.GetAttr(a.Name); a.Kind == engine.MemberID && v.IsKnown() && !v.IsNull() {
			ids = append(ids, v.AsString())
		}
	}
	return ids
}

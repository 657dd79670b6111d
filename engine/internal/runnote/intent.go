package runnote

import (
	"maps"
	"slices"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/lease"
	"github.com/etcdplay/etcdplay/engine/internal/planner"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// beyondFiles are the changes that a host's old settings and binary do not undo.
var beyondFiles = []engine.Purpose{
	engine.AddsMember, engine.RemovesMember, engine.UpdatesMember, engine.MovesData, engine.RelocatesData, engine.RestoresData,
	engine.RecoversCluster, engine.ChangesTrust, engine.SwitchesCertificates, engine.SwitchesAuth,
}

// describeIntent sums up a plan for the run's note. It does not depend on names of playbooks, so it also describes
// copies and callers of the shipped ones. A task that only may run counts.
func describeIntent(c engine.Cluster, entries []planner.Entry) *lease.Intent {
	in := &lease.Intent{}
	endsUp := map[string]bool{}     // by host, whether the last task for etcd's unit lets it run
	edited := map[string][]string{} // by host, the settings of the last edit
	var changesFiles, changesMore bool
	for _, e := range entries {
		if e.Definition == nil || e.Skipped || e.Place != engine.InPhase {
			continue
		}
		isChange := e.Effect == engine.Change || e.Effect == engine.Destroy
		if evaluate.IsUnknownLoop(e.Address) && (isChange || e.Kind == planner.CallEntry) {
			in.IsPartial = true
		}
		if !isChange {
			continue
		}
		changesMore = changesMore || slices.Contains(beyondFiles, e.Definition.Purpose)
		switch e.Definition.Purpose {
		case engine.RunsUnit:
			if isUp, isKnown := findUnitState(c, e); isKnown {
				endsUp[e.Host] = isUp
			}
		case engine.RecoversCluster:
			in.Forces = true
			endsUp[e.Host] = true
		case engine.RestoresData:
			namesRestore := !getArgument(e, "run").IsNull()
			in.UndoesRestore = in.UndoesRestore || namesRestore
			in.Restores = in.Restores || !namesRestore
		case engine.ReplacesProgram:
			changesFiles = true
		case engine.EditsSettings:
			changesFiles = true
			edited[e.Host] = listSettingNames(e)
		case engine.RevertsSettings:
			in.Temporary = lists.Union(in.Temporary, edited[e.Host])
		}
	}
	in.ChangesOnlyFiles = changesFiles && !changesMore
	hosts := lists.Without(slices.Sorted(maps.Keys(endsUp)), "")
	in.Starts = lists.Filter(hosts, func(host string) bool { return endsUp[host] })
	in.Stops = lists.Without(hosts, in.Starts...)
	return in
}

// findUnitState reports whether a task lets etcd run. That is not known for another unit, or if the task only enables it.
func findUnitState(c engine.Cluster, e planner.Entry) (isUp, isKnown bool) {
	isEtcd := slices.Contains(evaluate.ListKnownTexts(getArgument(e, "unit")), c.On(e.Host).Unit)
	state := strings.Join(evaluate.ListKnownTexts(getArgument(e, "state")), "")
	isUp = slices.Contains([]string{"started", "restarted", "unmasked"}, state)
	isDown := state == "stopped" || state == "masked"
	return isUp, isEtcd && (isUp || isDown)
}

func listSettingNames(e planner.Entry) []string {
	settings := getArgument(e, "settings")
	if settings.IsNull() || !settings.IsKnown() {
		return nil
	}
	return slices.Sorted(maps.Keys(settings.AsValueMap()))
}

// getArgument returns null for an argument that the entry lacks, or that is sensitive.
func getArgument(e planner.Entry, name string) cty.Value {
	isGiven := e.Args != cty.NilVal && e.Args.Type().IsObjectType() && e.Args.Type().HasAttribute(name)
	if !isGiven || e.Args.GetAttr(name).IsMarked() {
		return cty.NullVal(cty.DynamicPseudoType)
	}
	return e.Args.GetAttr(name)
}

package runnote

import (
	"encoding/json"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/planner"
)

func TestNoteIntent(t *testing.T) {
	type args = map[string]cty.Value
	change := func(purpose engine.Purpose, host string, a args) planner.Entry {
		return planner.Entry{Definition: &engine.Type{Purpose: purpose}, Effect: engine.Change, Place: engine.InPhase, Host: host, Args: cty.ObjectVal(a)}
	}
	unit := func(host, name, state string) planner.Entry {
		return change(engine.RunsUnit, host, args{"unit": cty.StringVal(name), "state": cty.StringVal(state)})
	}
	mask, start := unit("a", "etcd", "masked"), unit("a", "etcd", "started")
	rescue, skipped := start, start
	rescue.Place, skipped.Skipped = engine.InRescue, true
	edit := change(engine.EditsSettings, "a", args{"settings": cty.MapVal(args{"x": cty.StringVal("1")})})
	loop := change(engine.RunsUnit, "", nil)
	loop.Address, loop.Args = "task.start[*]", cty.NilVal

	for intent, entries := range map[string][]planner.Entry{
		`{"starts":["a"]}`:                              {mask, start},
		`{"stops":["a"]}`:                               {mask, rescue, skipped, unit("a", "exporter", "started"), unit("a", "etcd", "enabled")},
		`{"stops":["a"],"partial":true}`:                {mask, loop},
		`{"starts":["b"],"stops":["a"],"forces":true}`:  {mask, change(engine.RecoversCluster, "b", nil)},
		`{"restores":true}`:                             {change(engine.RestoresData, "a", nil), edit},
		`{"undoes_restore":true}`:                       {change(engine.RestoresData, "a", args{"run": cty.UnknownVal(cty.String)})},
		`{"changes_only_files":true,"temporary":["x"]}`: {edit, change(engine.RevertsSettings, "a", nil)},
		`{}`: {change(engine.UpdatesMember, "", nil), edit},
	} {
		got, err := json.Marshal(describeIntent(engine.Cluster{Unit: "etcd"}, entries))
		if err != nil || string(got) != intent {
			t.Errorf("got %s, %v, want %s", got, err, intent)
		}
	}
}

package runnote

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/planner"
)

func TestNoteIntent(t *testing.T) {
	change := func(host string, deed engine.Deed) planner.Entry {
		typ := engine.Define(engine.Spec[struct{}, bool, struct{}]{
			Name: "change", Doc: "Does the deed.", Purpose: deed.Purpose, Effect: engine.Change, Where: engine.OnHost,
			DeedOf: func(struct{}, map[string]bool) engine.Deed { return deed },
			Apply:  func(context.Context, engine.Hands, struct{}, bool) (struct{}, error) { return struct{}{}, nil },
		})
		return planner.Entry{Definition: typ, Effect: engine.Change, Place: engine.InPhase, Host: host, Args: cty.EmptyObjectVal}
	}
	unit := func(host, name string, state engine.UnitState) planner.Entry {
		return change(host, engine.Deed{Purpose: engine.RunsUnit, Unit: name, State: state})
	}
	mask, start := unit("a", "etcd", "masked"), unit("a", "etcd", "started")
	rescue, skipped := start, start
	rescue.Place, skipped.Skipped = engine.InRescue, true
	edit := change("a", engine.Deed{Purpose: engine.EditsSettings, Edit: engine.Edit{Settings: []string{"x"}}})
	loop := change("", engine.Deed{Purpose: engine.RunsUnit})
	loop.Address, loop.Args = "task.start[*]", cty.NilVal

	for intent, entries := range map[string][]planner.Entry{
		`{"starts":["a"]}`:                              {mask, start},
		`{"stops":["a"]}`:                               {mask, rescue, skipped, unit("a", "exporter", "started"), unit("a", "etcd", "enabled")},
		`{"stops":["a"],"partial":true}`:                {mask, loop},
		`{"starts":["b"],"stops":["a"],"forces":true}`:  {mask, change("b", engine.Deed{Purpose: engine.RecoversCluster})},
		`{"restores":true}`:                             {change("a", engine.Deed{Purpose: engine.RestoresData}), edit},
		`{"undoes_restore":true}`:                       {change("a", engine.Deed{Purpose: engine.RestoresData, Undoes: true})},
		`{"changes_only_files":true,"temporary":["x"]}`: {edit, change("a", engine.Deed{Purpose: engine.RevertsSettings})},
		`{}`: {change("", engine.Deed{Purpose: engine.UpdatesMember}), edit},
	} {
		got, err := json.Marshal(describeIntent(engine.Cluster{Unit: "etcd"}, entries))
		if err != nil || string(got) != intent {
			t.Errorf("got %s, %v, want %s", got, err, intent)
		}
	}
}

package backup

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

func finalLossType() *engine.Type {
	report := func(a finalLossArgs, _ struct{}) (r finalLossResults) {
		if a.Count != nil {
			r.Revisions = new(a.Count.Recount(a.Copies, a.Revision).Revisions())
		}
		return r
	}
	return engine.Define(engine.Spec[finalLossArgs, struct{}, finalLossResults]{
		Name:   "etcd_final_loss",
		Doc:    "Counts the lost revisions again in the data that a restore has set aside, which has all writes until the old members were stopped.",
		Effect: engine.Read, Where: engine.Controller, Report: report,
		Observe: func(context.Context, engine.Look, finalLossArgs) (struct{}, error) { return struct{}{}, nil },
		Plan: func(_ engine.Planning, a finalLossArgs, s struct{}) (engine.Planned, finalLossResults) {
			return engine.Planned{Summary: "how many revisions are lost"}, report(a, s)
		},
	})
}

type finalLossArgs struct {
	Count    *sources.Count `play:"count,varies" doc:"The result count of etcd_restore_loss." default:"the revisions cannot be counted"`
	Copies   []sources.Copy `play:"copies,required,varies,nosecret" doc:"The result copy of etcd_data_dir for the old data on each host."`
	Revision int64          `play:"revision" doc:"The last revision in a new snapshot, which etcd_restore_loss could not know." default:"as in count"`
}

type finalLossResults struct {
	Revisions *int64 `play:"revisions" doc:"How many revisions are lost, at most; null if they cannot be counted."`
}

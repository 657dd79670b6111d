package undo

import (
	"context"
	"fmt"
	"path"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// ImportType gives an old member the result of ExportType.
func ImportType() *engine.Type {
	return engine.Define(engine.Spec[RebuildArgs, importState, importResults]{
		Name: "etcd_old_data_import",
		Doc: "Gives the old data that a restore has set aside on a host the files of etcd_old_data_export, as if the leader had sent a " +
			"raft snapshot. The member keeps its ID, and its former database is kept beside the old data. " +
			"Run it on all hosts with intact old data, before etcd_restore_undo.",
		Effect: engine.Change, Where: engine.OnHost, Retryable: true, Timeout: progress.DataTimeout,
		Usual: engine.Usual{Seconds: 0.75, PerGiB: 3}, Aside: []string{"kept"},
		Check: RebuildArgs.check, Observe: observeImport, Plan: plans.Preparing("give the old data the raised revision", planImport), Apply: applyImport,
		Settle: settleImport, Verify: verifyImport, Staged: listPartialImport,
		Advance: func(host, _ string, _ RebuildArgs, r importResults, w *world.World) {
			if r.Kept != "" { // a plan does not know it
				w.Host(host).MarkUnknown(r.Kept)
			}
		},
		Footprint: func(_ context.Context, l engine.Look, a RebuildArgs, _ importState) engine.Footprint {
			return plans.OwnerFootprint(l.Cluster.DataDir, a.Database)
		},
	})
}

type importResults struct {
	Kept string `play:"kept" doc:"The path of the member's former database."`
}

type importState struct {
	IsDone   bool `json:"done"`
	oldPlace      // purge reads the field kept of a killed task
}

// partialFile is where the import writes the database. It has to be on the file system of snap, and etcd's user has to
// be able to create it. etcd removes all files db.tmp* when it starts, so none stays in data that is put back.
func (p oldPlace) partialFile(run string) string { return path.Join(p.Member, "snap", "db.tmp."+run) }

func observeImport(ctx context.Context, l engine.Look, a RebuildArgs) (importState, error) {
	place, err := findOwnOldPlace(ctx, l, a.Run, a.Lost)
	if err != nil {
		return importState{}, err
	}
	old, err := memberdata.Ask(ctx, l.Host, place.request())
	index := uint64(a.RaiseTo)
	return importState{IsDone: old.Problem == "" && old.Applied == index && old.Index == index, oldPlace: place}, err
}

func planImport(p engine.Planning, _ RebuildArgs, s importState) (engine.Planned, importResults) {
	if s.IsDone {
		return engine.Planned{Summary: "the old data already has the raised revision"}, importResults{s.Kept}
	}
	planned := engine.Planned{Needed: true, Summary: "replace the database of the old data, and keep the former one"}
	if !p.Observed {
		planned.Unknown = []string{"kept"}
	}
	return planned, importResults{s.Kept}
}

func applyImport(ctx context.Context, h engine.Hands, a RebuildArgs, s importState) (importResults, error) {
	if s.IsDone {
		return importResults{s.Kept}, nil
	}
	return importResults{s.Kept}, a.request(h.Look, s.oldPlace, s.partialFile(h.RunID)).send(ctx, h, importVerb, &struct{}{})
}

func settleImport(ctx context.Context, l engine.Look, a RebuildArgs, _ importState) (engine.Settlement, importResults, error) {
	now, err := observeImport(ctx, l, a)
	return plans.Settlement(now.IsDone, false), importResults{now.Kept}, err
}

func verifyImport(ctx context.Context, l engine.Look, a RebuildArgs, _ importResults) error {
	now, err := observeImport(ctx, l, a)
	if err == nil && !now.IsDone {
		return fmt.Errorf("the old data is not at the raft index %d", a.RaiseTo)
	}
	return err
}

// listPartialImport leaves out a database that was received completely, because the member's WAL may refer to it.
func listPartialImport(_ context.Context, l engine.Look, _ RebuildArgs, s importState) ([]engine.StagedCopy, error) {
	if s.Member == "" { // the state could not be read from the run journal
		return nil, nil
	}
	return []engine.StagedCopy{{Path: s.partialFile(l.RunID)}}, nil
}

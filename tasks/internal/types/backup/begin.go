package backup

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Begin makes room for the snapshot of a backup.
func Begin() *engine.Type {
	return engine.Define(engine.Spec[beginArgs, beginState, beginResults]{
		Name: "etcd_backup_begin",
		Doc: "Creates a directory for the run's snapshot on the machine that etcdplay runs on, and removes the snapshots that earlier " +
			"runs have left there. The newest verified snapshot stays until the new one is stored, if there is enough space. " +
			"If the command ends before etcd_backup_done, the snapshot stays only for a resume, or if no destination has it, and encrypted if the destinations are.",
		Effect: engine.Change, Where: engine.Controller, Retryable: true, Adapts: true, Independent: true,
		Usual:   engine.Usual{Seconds: 0.1},
		Observe: observeBegin, Plan: plans.Preparing("make room for the snapshot on this machine", planBegin), Apply: applyBegin, Settle: settleBegin, Verify: verifyBegin,
	})
}

type beginArgs struct {
	Dir *string `play:"dir,abspath,nosecret" doc:"The directory for snapshots. It is created with access only for the user that runs etcdplay." default:"a directory in the state directory"`
}

type beginResults struct {
	Snapshot string `play:"snapshot,temporary" doc:"The path for the run's snapshot."`
}

type beginState struct {
	Folder  string          `json:"folder"` // of the cluster
	Run     string          `json:"run"`
	Exists  bool            `json:"exists"` // the run's own
	Removes []localSnapshot `json:"removes"`
}

func (s beginState) results() beginResults {
	return beginResults{Snapshot: filepath.Join(s.Folder, s.Run, backup.SnapshotName)}
}

func observeBegin(ctx context.Context, l engine.Look, a beginArgs) (s beginState, err error) {
	s.Run = l.RunID
	if s.Folder, err = folderOf(l, a.Dir); err != nil {
		return s, err
	}
	_, err = os.Stat(filepath.Join(s.Folder, s.Run))
	s.Exists = err == nil
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return s, err
	}
	if s.Exists { // the run is resumed
		if err := claimSnapshot(l, s.results().Snapshot); err != nil {
			return s, err
		}
		reopenSnapshot(ctx, l, s.results().Snapshot)
	}
	all, err := localSnapshots(s.Folder, s.Run)
	if err != nil {
		return s, err
	}
	free, err := backup.FreeSpace(s.Folder)
	s.Removes = superfluous(all, free)
	return s, err
}

func planBegin(p engine.Planning, _ beginArgs, s beginState) (engine.Planned, beginResults) {
	if !p.Observed {
		return engine.Planned{Needed: true, Summary: "a directory for the snapshot", Unknown: []string{"snapshot"}}, beginResults{}
	}
	planned := engine.Planned{Needed: !s.Exists || len(s.Removes) > 0, Summary: fmt.Sprintf("%q", s.Folder)}
	if len(s.Removes) > 0 {
		planned.Summary += fmt.Sprintf(": removes snapshots of earlier runs, %s", size.Format(localBytes(s.Removes)))
	}
	return planned, s.results()
}

func applyBegin(_ context.Context, h engine.Hands, _ beginArgs, s beginState) (beginResults, error) {
	if err := claimSnapshot(h.Look, s.results().Snapshot); err != nil {
		return beginResults{}, engine.Definite(err)
	}
	if err := os.MkdirAll(filepath.Join(s.Folder, s.Run), 0o700); err != nil {
		return beginResults{}, engine.Definite(err)
	}
	return s.results(), removeLocal(s.Folder, s.Removes)
}

func settleBegin(ctx context.Context, l engine.Look, a beginArgs, _ beginState) (engine.Settlement, beginResults, error) {
	s, err := observeBegin(ctx, l, a)
	return plans.Settlement(s.Exists && len(s.Removes) == 0, s.Exists), s.results(), err
}

func verifyBegin(_ context.Context, _ engine.Look, _ beginArgs, r beginResults) error {
	_, err := os.Stat(filepath.Dir(r.Snapshot))
	return err
}

// MakeRoom removes the snapshots that etcd_backup_begin will remove in the run of a plan, for a state folder that
// is too full for the run to begin. It leaves those of runs that are at work. What remains is left to that task.
func MakeRoom(stateDir string, plan *runs.Plan) {
	begin := Begin().Name
	if !slices.ContainsFunc(plan.Entries, func(e runs.Entry) bool {
		willBegin := e.Type == begin && !e.Skipped && !e.Perhaps
		return willBegin && e.Args.Type().IsObjectType() && e.Args.GetAttr("dir").IsNull()
	}) {
		return
	}
	s, err := observeBegin(context.Background(), engine.Look{StateDir: stateDir, Cluster: plan.Program.Cluster, RunID: plan.Identity.ID}, beginArgs{})
	if err == nil {
		_ = removeLocal(s.Folder, slices.DeleteFunc(s.Removes, func(o localSnapshot) bool { return journal.InUse(runs.Folder(stateDir, o.Run)) }))
	}
}

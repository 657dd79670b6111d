package backup

import (
	"context"
	"fmt"
	"os"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Done removes the snapshots of backups that are stored.
func Done() *engine.Type {
	return engine.Define(engine.Spec[doneArgs, doneState, doneResults]{
		Name: "etcd_backup_done",
		Doc: "Removes the run's snapshot from the machine that etcdplay runs on, and those that earlier runs have left there. " +
			"It belongs at the end, when the backup is stored in all backup destinations.",
		Effect: engine.Change, Where: engine.Controller, Retryable: true, Adapts: true, Independent: true,
		Usual:   engine.Usual{Seconds: 0.1},
		Observe: observeDone, Plan: plans.Preparing("remove the snapshot from this machine", planDone), Apply: applyDone, Settle: settleDone, Verify: verifyDone,
	})
}

type doneArgs struct {
	Dir *string `play:"dir,abspath,nosecret" doc:"The same directory as in etcd_backup_begin." default:"a directory in the state directory"`
}

type doneResults struct {
	Changed bool `play:"changed" doc:"Whether there was a snapshot to remove."`
}

type doneState struct {
	Folder string          `json:"folder"`
	Left   []localSnapshot `json:"left"` // that of this run too
}

func observeDone(_ context.Context, l engine.Look, a doneArgs) (s doneState, err error) {
	if s.Folder, err = folderOf(l, a.Dir); err == nil {
		s.Left, err = localSnapshots(s.Folder, "")
	}
	return s, err
}

func planDone(p engine.Planning, _ doneArgs, s doneState) (engine.Planned, doneResults) {
	switch {
	case !p.Observed:
		return engine.Planned{Needed: true, Summary: "remove the snapshot from this machine"}, doneResults{Changed: true}
	case len(s.Left) == 0:
		return engine.Planned{Summary: "no snapshot is left on this machine"}, doneResults{}
	}
	return engine.Planned{Needed: true, Summary: fmt.Sprintf("remove %s from %q", size.Format(localBytes(s.Left)), s.Folder)}, doneResults{Changed: true}
}

func applyDone(_ context.Context, _ engine.Hands, _ doneArgs, s doneState) (doneResults, error) {
	if err := removeLocal(s.Folder, s.Left); err != nil {
		return doneResults{}, err
	}
	_ = os.Remove(s.Folder) // unless somebody has put something there
	return doneResults{Changed: len(s.Left) > 0}, nil
}

func settleDone(ctx context.Context, l engine.Look, a doneArgs, _ doneState) (engine.Settlement, doneResults, error) {
	s, err := observeDone(ctx, l, a)
	return plans.Settlement(len(s.Left) == 0, true), doneResults{Changed: true}, err
}

func verifyDone(ctx context.Context, l engine.Look, a doneArgs, _ doneResults) error {
	s, err := observeDone(ctx, l, a)
	if err == nil && len(s.Left) > 0 {
		err = fmt.Errorf("%s still has the snapshot of run %s", s.Folder, s.Left[0].Run)
	}
	return err
}

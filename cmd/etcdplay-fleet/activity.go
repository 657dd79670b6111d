package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"go.temporal.io/api/enums/v1"
	"go.temporal.io/api/serviceerror"
	"go.temporal.io/sdk/activity"
	"go.temporal.io/sdk/workflow"

	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// activities is what a worker does for clusters.
type activities struct {
	name   string
	server *server
	runner *fleet.Runner
	log    *slog.Logger
}

// runJob works on a cluster. It continues where Temporal's copy of the journal ends. It returns an error
// only if Temporal has to start another attempt; a run that fails is a result.
func (a *activities) runJob(ctx context.Context, work assignment) (result, error) {
	job, packed, info := work.Job, work.Journal, activity.GetInfo(ctx)
	log := a.log.With("fleet", job.Spec.ID, "cluster", job.Cluster)
	if activity.HasHeartbeatDetails(ctx) {
		var before fleet.Outcome
		if err := activity.GetHeartbeatDetails(ctx, &before, &packed); err != nil {
			return result{}, err
		}
		job.Run = before.Run
	}
	job.IsTakenOver = !bytes.Equal(packed, work.Journal)
	if job.IsTakenOver {
		job.Accepts.Repeat = false // it was allowed for an earlier task
		log.Info("taking over")
	} else {
		if isHeld, err := a.server.isHeld(ctx, job.Spec.ID); isHeld || err != nil {
			// Another cluster has failed while this one waited for a worker.
			return result{fleet.Outcome{State: fleet.Waiting, Run: job.Run}, work.Journal}, err
		}
		log.Info("beginning")
	}
	if _, err := os.Lstat(runs.Folder(a.runner.StateDir, job.Run)); err != nil && !job.Spec.Changes && !job.Abort {
		packed = nil // begin a backup anew, which is harmless: its snapshot is on the other worker's machine
	}
	s := &store{progress: fleet.Outcome{State: fleet.Running, Worker: a.name, Note: fleet.Planning}}
	s.send = func(ctx context.Context, progress fleet.Outcome, journal []byte) error {
		return a.server.RecordActivityHeartbeat(ctx, info.TaskToken, progress, journal)
	}
	if err := s.load(packed); err != nil {
		return result{fleet.Outcome{State: fleet.Failed, Run: job.Run, Exit: runs.ExitState, Note: err.Error()}, packed}, nil
	}
	o, err := a.runMirrored(job, s)
	o.Run, packed = s.read()
	switch {
	case errors.Is(err, errTooLarge):
		o.State, o.Exit, o.Note = fleet.Failed, runs.ExitState, err.Error()
	case err != nil:
		log.Warn("lost the run; it will be resumed", "run", o.Run, "cause", err)
		go a.noteSuccessor(info.WorkflowExecution, job, o.Run)
		return result{}, err
	case o.State.IsFinal():
		packed = nil
	}
	o.Worker = a.name
	log.Info(string(o.State), "run", o.Run, "note", o.Note)
	return result{o, packed}, nil
}

// recheck checks the clusters that are done, before a wave. It returns what is wrong with some of them.
func (a *activities) recheck(ctx context.Context, job fleet.Job) (map[string]string, error) {
	defer keepBeating(ctx)()
	return a.runner.Recheck(ctx, job), nil
}

// notify sends the notice about a fleet run. The job has tried several times, so its failure is only logged.
func (a *activities) notify(ctx context.Context, job fleet.Job) error {
	defer keepBeating(ctx)()
	if err := a.runner.Notify(ctx, job); err != nil {
		a.log.Warn("notification not delivered", "fleet", job.Spec.ID, "cause", err)
	}
	return nil
}

// keepBeating sends the heartbeats of an activity until stop is called.
func keepBeating(ctx context.Context) (stop func()) {
	ctx, stop = context.WithCancel(ctx)
	go func() {
		for engine.Sleep(ctx, fleet.Beat) {
			activity.RecordHeartbeat(ctx)
		}
	}()
	return stop
}

// runMirrored does the job, and copies its journal to the store. It stops with an error when the store fails,
// for example because another worker has taken over the run.
func (a *activities) runMirrored(job fleet.Job, s *store) (fleet.Outcome, error) {
	if err := s.append(nil); err != nil {
		return fleet.Outcome{}, err
	}
	owned, lose := context.WithCancelCause(context.Background())
	defer lose(nil)
	mirror := func(payload []byte) error {
		err := s.append(payload)
		if err != nil {
			lose(err)
		}
		return err
	}
	go func() { // the heartbeat
		for engine.Sleep(owned, fleet.Beat) && mirror(nil) == nil {
		}
	}()
	o := a.runner.Run(owned, job, fleet.Keeper{Mirror: mirror, Restore: func() (string, error) { return a.restoreRun(job, s) }})
	return o, context.Cause(owned)
}

// restoreRun writes the folder of the run as Temporal has it. An earlier folder of the run may be behind,
// or have a last line that was never acknowledged; it is moved beside the logs.
func (a *activities) restoreRun(job fleet.Job, s *store) (run string, err error) {
	run, packed := s.read()
	payloads, err := unpackJournal(packed)
	if err != nil || run == "" {
		return "", err
	}
	state := a.runner.StateDir
	dir := runs.Folder(state, run)
	have, _ := journal.Read(dir) // a damaged one is replaced too
	switch _, err := os.Lstat(dir); {
	case err != nil: // this worker has no folder of the run
	case bytes.Equal(journal.Save(have), journal.Save(payloads)):
		return run, nil
	case len(have) > 0 && !bytes.Equal(have[0], payloads[0]):
		return run, fmt.Errorf("another run on worker %s has the same ID; move %s away there", a.name, dir)
	default:
		if err := os.Rename(dir, filepath.Join(fleet.Folder(state, job.Spec.ID), fmt.Sprint(run, ".before-", time.Now().UnixNano()))); err != nil {
			return run, err
		}
	}
	return run, runs.Import(state, run, payloads, job.Files, nil)
}

// noteSuccessor writes into the folder of a lost run which worker has it now, once Temporal knows.
func (a *activities) noteSuccessor(cluster workflow.Execution, job fleet.Job, run string) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	for run != "" && engine.Sleep(ctx, time.Second) {
		o, err := a.server.readProgress(ctx, cluster)
		if err == nil && o.Worker != "" && o.Worker != a.name {
			// Without the note, the folder is refused all the same.
			_ = runs.NoteOwner(a.runner.StateDir, run, fmt.Sprintf("worker %s of fleet run %s at %s", o.Worker, job.Spec.ID, a.server.Address))
			return
		}
		if err == nil && o.State != fleet.Running {
			return
		}
	}
}

// isHeld reports whether a fleet run begins no further cluster.
func (s *server) isHeld(ctx context.Context, id string) (isHeld bool, err error) {
	about, err := s.DescribeWorkflowExecution(ctx, fleetWorkflowID(id), "")
	if isError[*serviceerror.NotFound](err) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	info := about.WorkflowExecutionInfo
	err = newConverter().FromPayload(info.GetMemo().GetFields()[heldMemo], &isHeld)
	return isHeld || info.Status != enums.WORKFLOW_EXECUTION_STATUS_RUNNING, err
}

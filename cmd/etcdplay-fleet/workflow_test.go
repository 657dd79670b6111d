package main

import (
	"log/slog"
	"testing"

	sdklog "go.temporal.io/sdk/log"
	"go.temporal.io/sdk/worker"
	"go.temporal.io/sdk/workflow"
)

// TestReplay replays the history of a fleet run from before fleetState.IsCurrent. It has a pause, a wave of
// two clusters with a playbook above maxUnsent, a failure, and two resumes.
func TestReplay(t *testing.T) {
	replayer, err := worker.NewWorkflowReplayerWithOptions(worker.WorkflowReplayerOptions{DataConverter: newConverter(), DisableDeadlockDetection: true})
	if err != nil {
		t.Fatal(err)
	}
	replayer.RegisterWorkflowWithOptions(runFleet, workflow.RegisterOptions{Name: fleetType})
	if err := replayer.ReplayWorkflowHistoryFromJSONFile(sdklog.NewStructuredLogger(slog.New(slog.DiscardHandler)), "testdata/released-history.json"); err != nil {
		t.Error(err)
	}
}

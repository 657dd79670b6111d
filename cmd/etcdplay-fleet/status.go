package main

import (
	"context"
	"strings"
	"time"

	"go.temporal.io/api/enums/v1"
	"go.temporal.io/api/workflowservice/v1"
	"go.temporal.io/sdk/workflow"

	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
)

// readFleet rebuilds a fleet run from the events in its history. queue is "" if the fleet run has ended.
func (s *server) readFleet(ctx context.Context, id string) (f *fleet.Fleet, queue string, err error) {
	decoder := newConverter()
	for history := s.GetWorkflowHistory(ctx, fleetWorkflowID(id), "", false, enums.HISTORY_EVENT_FILTER_TYPE_ALL_EVENT); history.HasNext(); {
		h, err := history.Next()
		switch h.GetEventType() {
		case enums.EVENT_TYPE_WORKFLOW_EXECUTION_STARTED:
			var state struct{ Fleet fleet.Fleet }
			started := h.GetWorkflowExecutionStartedEventAttributes()
			err = decoder.FromPayloads(started.Input, &state)
			f, queue = &state.Fleet, started.TaskQueue.Name
		case enums.EVENT_TYPE_WORKFLOW_PROPERTIES_MODIFIED:
			var e fleet.Event
			err = decoder.FromPayload(h.GetWorkflowPropertiesModifiedEventAttributes().UpsertedMemo.Fields[eventMemo], &e)
			f.Apply(e)
		case enums.EVENT_TYPE_WORKFLOW_EXECUTION_TERMINATED:
			markEnded(f, "terminated", h.GetWorkflowExecutionTerminatedEventAttributes().GetReason())
		case enums.EVENT_TYPE_WORKFLOW_EXECUTION_FAILED:
			markEnded(f, "ended by an error", h.GetWorkflowExecutionFailedEventAttributes().GetFailure().GetMessage())
		case enums.EVENT_TYPE_WORKFLOW_EXECUTION_CANCELED:
			markEnded(f, "cancelled", "")
		}
		if err != nil {
			return nil, "", err
		}
	}
	for i, c := range f.Clusters {
		if c.State != fleet.Running {
			continue
		}
		// Its workflow may not have begun, or just have ended.
		if o, err := s.readProgress(ctx, workflow.Execution{ID: clusterWorkflowID(f, c.Name, queue)}); err == nil && o.State == fleet.Running {
			f.Clusters[i].Outcome = o
		}
	}
	if f.State().IsFinal() {
		queue = ""
	}
	return f, queue, nil
}

// markEnded marks a fleet run as aborted. Its workflow has failed, or was terminated or cancelled at Temporal.
func markEnded(f *fleet.Fleet, how, reason string) {
	f.IsAborted, f.Why = true, strings.TrimSuffix("Its workflow at Temporal was "+how+": "+reason, ": ")
	for i, c := range f.Clusters {
		if !c.State.IsFinal() {
			f.Clusters[i].State, f.Clusters[i].Note = fleet.Skipped, "it was "+string(c.State)+" when the fleet run was ended at Temporal"
		}
	}
}

// readProgress returns the result of a cluster's workflow or, while it runs, its last heartbeat.
func (s *server) readProgress(ctx context.Context, cluster workflow.Execution) (fleet.Outcome, error) {
	const noWorker = "waits for a worker"
	o := fleet.Outcome{State: fleet.Running, Note: noWorker}
	about, err := s.DescribeWorkflowExecution(ctx, cluster.ID, cluster.RunID)
	if err != nil {
		return o, err
	}
	if info := about.WorkflowExecutionInfo; info.Status != enums.WORKFLOW_EXECUTION_STATUS_RUNNING {
		var r result
		err = r.readFromError(s.GetWorkflow(ctx, cluster.ID, info.Execution.RunId).Get(ctx, &r))
		return r.Outcome, err
	}
	for _, a := range about.PendingActivities {
		if a.HeartbeatDetails != nil {
			err = newConverter().FromPayloads(a.HeartbeatDetails, &o)
		}
		if a.State != enums.PENDING_ACTIVITY_STATE_STARTED {
			o.Worker, o.Note = "", noWorker
		} else if a.LastHeartbeatTime != nil && time.Since(a.LastHeartbeatTime.AsTime()) > fleet.Patience/2 {
			o.Note = "its worker does not respond; it was at " + o.Note
		}
	}
	return o, err
}

// listFleets returns the newest fleet runs. Temporal lists a new one after a moment.
func (s *server) listFleets(ctx context.Context) (list []fleet.Summary, err error) {
	found, err := s.ListWorkflow(ctx, &workflowservice.ListWorkflowExecutionsRequest{
		PageSize: 1000, Query: "WorkflowType = '" + fleetType + "' AND ExecutionStatus != 'ContinuedAsNew'", // open ones come first
	})
	for _, w := range found.GetExecutions() {
		var summary fleet.Summary
		if err := newConverter().FromPayload(w.GetMemo().GetFields()[summaryMemo], &summary); err != nil {
			return nil, err
		}
		if w.Status != enums.WORKFLOW_EXECUTION_STATUS_RUNNING && !summary.State.IsFinal() {
			summary.State = fleet.Aborted
		}
		list = append(list, summary)
	}
	fleet.SortNewestFirst(list)
	return list[:min(len(list), fleet.MostListed)], err
}

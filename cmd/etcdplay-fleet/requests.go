package main

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"time"

	"go.temporal.io/api/enums/v1"
	"go.temporal.io/api/serviceerror"
	"go.temporal.io/sdk/client"
	"go.temporal.io/sdk/temporal"

	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
)

// answerRequest does what etcdplay asks for. No request needs a worker.
func answerRequest(ctx context.Context, req fleet.Request) (reply fleet.Reply, err error) {
	if p, err := newConverter().ToPayload(req); err != nil || len(p.Data) > maxPayload {
		return reply, errors.Join(err, inputErrorf("playbook, inventory and values are too large for Temporal; choose fewer clusters with --select"))
	}
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	s, err := connect(ctx, req.Temporal, "", slog.New(slog.DiscardHandler))
	if err != nil {
		return reply, err
	}
	defer s.Close()
	queue, subject := "", "fleet run"
	switch req.Verb {
	case fleet.VerbStart:
		queue = s.Queue
		_, err = s.ExecuteWorkflow(ctx, client.StartWorkflowOptions{
			ID: fleetWorkflowID(req.Fleet.ID), TaskQueue: queue, Memo: map[string]any{summaryMemo: req.Fleet.Summarize()},
			WorkflowExecutionErrorWhenAlreadyStarted: true, WorkflowIDReusePolicy: enums.WORKFLOW_ID_REUSE_POLICY_REJECT_DUPLICATE,
		}, fleetType, newFleetState(req))
		if isError[*serviceerror.WorkflowExecutionAlreadyStarted](err) {
			return reply, inputErrorf("fleet run %s has already been started, and a plan can be run only once", req.Fleet.ID)
		}
	case fleet.VerbSchedule:
		queue, err = s.Queue, s.writeSchedule(ctx, req)
	case fleet.VerbUnschedule:
		subject, err = "schedule", s.ScheduleClient().GetHandle(ctx, req.ID).Delete(ctx)
	case fleet.VerbList:
		reply.List, err = s.listFleets(ctx)
		reply.Schedules = s.listSchedules(ctx)
	case fleet.VerbRead:
		reply.Fleet, queue, err = s.readFleet(ctx, req.ID)
	case fleet.VerbResume:
		err = s.SignalWorkflow(ctx, fleetWorkflowID(req.ID), "", resumeSignal, resumption{req.Decision, req.Inputs})
	case fleet.VerbStop:
		err = s.SignalWorkflow(ctx, fleetWorkflowID(req.ID), "", stopSignal, nil)
	}
	if isError[*serviceerror.NotFound](err) {
		return reply, inputErrorf("namespace %s of the Temporal server at %s has no %s %s", s.Namespace, s.Address, subject, req.ID)
	}
	if err == nil && queue != "" && !s.hasWorker(ctx, queue) {
		reply.IdleQueue = queue
	}
	return reply, s.explainError(err)
}

// hasWorker reports whether a worker has polled the queue lately; true if that is not known. One poll
// lasts up to a minute.
func (s *server) hasWorker(ctx context.Context, queue string) bool {
	about, err := s.DescribeTaskQueue(ctx, queue, enums.TASK_QUEUE_TYPE_WORKFLOW)
	for _, p := range about.GetPollers() {
		if time.Since(p.LastAccessTime.AsTime()) < 90*time.Second {
			return true
		}
	}
	return err != nil
}

// writeSchedule creates a schedule, or replaces its times and what it runs.
func (s *server) writeSchedule(ctx context.Context, req fleet.Request) error {
	spec := client.ScheduleSpec{TimeZoneName: req.Cron.Zone}
	for _, t := range req.Cron.Times {
		spec.CronExpressions = append(spec.CronExpressions, strings.Join([]string{t.Minute, t.Hour, t.Day, t.Month, t.Weekday}, " "))
	}
	action := &client.ScheduleWorkflowAction{
		ID: req.ID, Workflow: scheduledType, TaskQueue: s.Queue, Args: []any{newFleetState(req)},
	}
	_, err := s.ScheduleClient().Create(ctx, client.ScheduleOptions{
		ID: req.ID, Spec: spec, Action: action, Overlap: enums.SCHEDULE_OVERLAP_POLICY_SKIP, CatchupWindow: catchUp,
	})
	if !errors.Is(err, temporal.ErrScheduleAlreadyRunning) {
		return err
	}
	schedule := s.ScheduleClient().GetHandle(ctx, req.ID)
	err = schedule.Update(ctx, client.ScheduleUpdateOptions{
		DoUpdate: func(in client.ScheduleUpdateInput) (*client.ScheduleUpdate, error) {
			in.Description.Schedule.Spec, in.Description.Schedule.Action = &spec, action
			return &client.ScheduleUpdate{Schedule: &in.Description.Schedule}, nil
		},
	})
	if err != nil {
		return err
	}
	return s.endStrays(ctx, schedule)
}

// endStrays terminates what a schedule has started on another queue, which is that of an earlier release. Without
// workers there it would never end, and the schedule would skip all later times. A fleet run that it has begun goes on.
func (s *server) endStrays(ctx context.Context, schedule client.ScheduleHandle) error {
	about, err := schedule.Describe(ctx)
	if err != nil {
		return err
	}
	for _, started := range about.Info.RunningWorkflows {
		w, err := s.DescribeWorkflowExecution(ctx, started.WorkflowID, "")
		if err == nil && w.WorkflowExecutionInfo.GetTaskQueue() != s.Queue {
			err = s.TerminateWorkflow(ctx, started.WorkflowID, "", "the schedule has moved to the queue "+s.Queue)
		}
		if err != nil && !isError[*serviceerror.NotFound](err) { // which means that it has ended
			return err
		}
	}
	return nil
}

// listSchedules returns the schedules of fleet runs. It leaves out what it cannot read in a few seconds: a
// server need not have schedules.
func (s *server) listSchedules(ctx context.Context) (found []fleet.Schedule) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	all, err := s.ScheduleClient().List(ctx, client.ScheduleListOptions{})
	for err == nil && all.HasNext() {
		var entry *client.ScheduleListEntry
		if entry, err = all.Next(); err != nil || entry.WorkflowType.Name != scheduledType {
			continue
		}
		about, err := s.ScheduleClient().GetHandle(ctx, entry.ID).Describe(ctx)
		if err != nil {
			continue
		}
		one := fleet.Schedule{ID: entry.ID, Paused: entry.Paused}
		if action, ok := about.Schedule.Action.(*client.ScheduleWorkflowAction); ok {
			one.Queue, one.Idle = action.TaskQueue, !s.hasWorker(ctx, action.TaskQueue)
		}
		if recent := about.Info.RecentActions; len(recent) > 0 {
			one.Last = recent[len(recent)-1].ActualTime
		}
		if next := about.Info.NextActionTimes; len(next) > 0 && !one.Paused {
			one.Next = next[0]
		}
		found = append(found, one)
	}
	return found
}

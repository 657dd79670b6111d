package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"go.temporal.io/api/enums/v1"
	"go.temporal.io/sdk/temporal"
	"go.temporal.io/sdk/workflow"

	"github.com/etcdplay/etcdplay/cmd/internal/fleet"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// Names at Temporal. The ID of a workflow is its type, a dash, and the fleet run's ID or the cluster.
const (
	fleetType       = "etcdplay-fleet"
	clusterType     = "etcdplay-cluster"
	scheduledType   = "etcdplay-scheduled"
	jobActivity     = "etcdplay-job"
	recheckActivity = "etcdplay-recheck"
	noticeActivity  = "etcdplay-notice"
	runFailed       = "RunFailed" // type of an error

	resumeSignal = "resume" // its argument is a resumption; the web interface sends none
	stopSignal   = "stop"
	idleSignal   = "rests" // tells runScheduled that its fleet run waits for a person

	// Memos can be read without a worker, which a query would need.
	eventMemo   = "event" // the last one; the history has all
	summaryMemo = "summary"
	heldMemo    = "held"
)

func fleetWorkflowID(id string) string { return fleetType + "-" + id }

// fleetState is the argument of a fleet run's workflow.
type fleetState struct {
	Fleet    *fleet.Fleet
	Inputs   fleet.Inputs
	Journals map[string][]byte // of runs that have stopped, by cluster: see store
	// IsCurrent is false if an earlier release has begun the fleet run. Its history then has to replay as it
	// was written, so it sends no notice, and the rules of limits.go do not apply.
	IsCurrent bool `json:",omitempty"`

	limits   limits
	isAtGate bool // a timer or a check is under way
}

func newFleetState(req fleet.Request) fleetState {
	return fleetState{Fleet: req.Fleet, Inputs: *req.Inputs, IsCurrent: true}
}

// resumption is the argument of resumeSignal.
type resumption struct {
	Decision *fleet.Decision
	Inputs   *fleet.Inputs // nil if they have not changed
}

// assignment is the argument of a cluster's workflow and of its activity. result is what both return.
type (
	assignment struct {
		Job     fleet.Job
		Journal []byte `json:",omitempty"`
	}
	result struct {
		Outcome fleet.Outcome
		Journal []byte `json:",omitempty"` // unless the run has ended for good
	}
)

// runFleet is the workflow of a fleet run. It stays open while it waits for a person: Temporal deletes
// closed workflows after some days, and would delete the journals with it.
func runFleet(cancellable workflow.Context, s fleetState) (fleet.Summary, error) {
	ctx, _ := workflow.NewDisconnectedContext(cancellable) // a cancellation must not cut off a run
	f, events := s.Fleet, workflow.NewSelector(ctx)
	if s.Journals == nil {
		s.Journals = map[string][]byte{}
	}
	events.AddReceive(workflow.GetSignalChannel(ctx, resumeSignal), func(c workflow.ReceiveChannel, _ bool) {
		var r resumption
		if c.ReceiveAsync(&r) {
			s.resume(ctx, r)
		}
	})
	events.AddReceive(workflow.GetSignalChannel(ctx, stopSignal), func(c workflow.ReceiveChannel, _ bool) {
		c.ReceiveAsync(nil)
		if f.State() == fleet.Running {
			s.record(ctx, fleet.Event{Stop: true})
		}
	})
	cancelled, set := workflow.NewFuture(ctx)
	workflow.Go(ctx, func(ctx workflow.Context) {
		cancellable.Done().Receive(ctx, nil)
		set.SetValue(nil)
	})
	events.AddFuture(cancelled, func(workflow.Future) { s.record(ctx, fleet.Event{Stop: true}) })

	parent := workflow.GetInfo(ctx).ParentWorkflowExecution // nil unless a schedule has started it
	noticed := -1                                           // Resumes at the last notice
	for {
		next, gate, isIdle, isLong := f.Next(), f.NextGate(), f.Count(fleet.Running) == 0, s.needsNewHistory(ctx)
		hasWork := next != nil || gate != nil && !s.isAtGate
		switch {
		case events.HasPending(): // learn of a failure before another cluster begins
			events.Select(ctx)
		case s.IsCurrent && len(s.Inputs.Shared) > 0 && noticed != f.Resumes && f.State() != fleet.Running:
			noticed = f.Resumes
			// If no worker can send it, fleet status still shows the state.
			_ = workflow.ExecuteActivity(withAsideOptions(ctx), noticeActivity, f.NewNoticeJob(s.Inputs)).Get(ctx, nil)
		case f.State().IsFinal():
			return f.Summarize(), nil
		case isIdle && cancellable.Err() != nil:
			return f.Summarize(), cancellable.Err()
		case hasWork && isLong && isIdle:
			if s.shrinkToFit() {
				return fleet.Summary{}, workflow.NewContinueAsNewError(ctx, fleetType, s)
			}
		case hasWork && isLong:
			events.Select(ctx)
		case hasWork && s.isHistoryFull(ctx):
			s.record(ctx, fleet.Event{Stop: true, Why: historyFull})
		case next != nil:
			s.beginCluster(ctx, events, next)
		case hasWork:
			s.beginGate(ctx, events, gate)
		case isIdle && gate == nil && parent != nil:
			workflow.SignalExternalWorkflow(ctx, parent.ID, parent.RunID, idleSignal, nil) // it may have ended
			parent = nil
		default:
			events.Select(ctx)
		}
	}
}

// beginGate begins what is next at a gate: the wait or, after that, the check.
func (s *fleetState) beginGate(ctx workflow.Context, events workflow.Selector, g *fleet.Gate) {
	if wait := g.Until.Sub(workflow.Now(ctx)); wait > 0 {
		s.isAtGate = true
		events.AddFuture(workflow.NewTimer(ctx, wait), func(workflow.Future) { s.isAtGate = false })
		return
	}
	passage := &fleet.Passage{Wave: g.Wave}
	if len(g.Serving) == 0 {
		s.record(ctx, fleet.Event{Passage: passage})
		return
	}
	s.isAtGate = true
	job, resumes := s.Fleet.NewRecheck(g, s.Inputs), s.Fleet.Resumes
	events.AddFuture(workflow.ExecuteActivity(withAsideOptions(ctx), recheckActivity, job), func(result workflow.Future) {
		s.isAtGate = false
		if err := result.Get(ctx, &passage.Unwell); err != nil {
			passage.Unwell = job.BlameFirst(err)
		}
		if !s.Fleet.IsStopped && s.Fleet.Resumes == resumes { // else it is out of date when the wave begins
			s.record(ctx, fleet.Event{Passage: passage})
		}
	})
}

// withAsideOptions is for activities that have no run. They are repeated only if a worker is lost.
func withAsideOptions(ctx workflow.Context) workflow.Context {
	return workflow.WithActivityOptions(ctx, workflow.ActivityOptions{
		StartToCloseTimeout: 24 * time.Hour, // the job has its own timeouts
		HeartbeatTimeout:    fleet.Patience,
		RetryPolicy:         &temporal.RetryPolicy{InitialInterval: time.Second, MaximumAttempts: 3},
	})
}

func (s *fleetState) record(ctx workflow.Context, e fleet.Event) {
	e.At = workflow.Now(ctx)
	s.Fleet.Apply(e)
	if err := workflow.UpsertMemo(ctx, map[string]any{eventMemo: e, summaryMemo: s.Fleet.Summarize(), heldMemo: s.Fleet.IsHeld()}); err != nil {
		panic(err) // all of it can be encoded
	}
}

func (s *fleetState) resume(ctx workflow.Context, r resumption) {
	f := s.Fleet
	if r.Decision == nil {
		r.Decision = &fleet.Decision{By: "a signal", Resumes: f.Resumes, Digest: f.Digest}
	}
	if f.State() == fleet.Running || r.Decision.Resumes != f.Resumes {
		return
	}
	if r.Inputs != nil {
		r.Inputs.Saved = s.Inputs.Saved
		s.Inputs = *r.Inputs
	}
	s.limits = limits{}
	s.record(ctx, fleet.Event{Decision: r.Decision})
	for _, c := range f.Clusters {
		if c.Run == "" || c.State.IsFinal() {
			delete(s.Journals, c.Name)
		}
	}
}

// clusterWorkflowID returns the ID of a cluster's workflow. Temporal runs only one workflow with an ID, so no
// two fleet runs change one cluster at the same time. A playbook that changes nothing, such as backup,
// excludes only itself. Clusters of different queues may have the same name.
func clusterWorkflowID(f *fleet.Fleet, cluster, queue string) string {
	if !f.Changes {
		cluster += "/" + f.Name
	}
	return clusterType + "-" + cluster + "@" + queue
}

func (s *fleetState) beginCluster(ctx workflow.Context, events workflow.Selector, c *fleet.Cluster) {
	s.record(ctx, c.Begin(time.Time{}))
	work := assignment{Job: s.Fleet.NewJob(c, s.Inputs), Journal: s.Journals[c.Name]}
	child := workflow.ExecuteChildWorkflow(workflow.WithChildOptions(ctx, workflow.ChildWorkflowOptions{
		WorkflowID:            clusterWorkflowID(s.Fleet, c.Name, workflow.GetInfo(ctx).TaskQueueName),
		WorkflowIDReusePolicy: enums.WORKFLOW_ID_REUSE_POLICY_ALLOW_DUPLICATE,
		ParentClosePolicy:     enums.PARENT_CLOSE_POLICY_ABANDON,
	}), clusterType, work)
	events.AddFuture(child, func(workflow.Future) {
		var r result
		switch err := r.readFromError(child.Get(ctx, &r)); {
		case isError[*temporal.ChildWorkflowExecutionAlreadyStartedError](err):
			r = result{fleet.Outcome{State: fleet.Failed, Run: c.Run, Exit: runs.ExitLocked, Note: "another fleet run is working on the cluster"}, work.Journal}
		case err != nil:
			r.Outcome = fleet.Outcome{State: fleet.Failed, Exit: runs.ExitState, Note: "its workflow was terminated, and its run journal is lost; check the cluster, since resume starts a new run: " + err.Error()}
		}
		s.Journals[c.Name] = r.Journal
		if r.Outcome.State.IsFinal() {
			delete(s.Journals, c.Name)
		}
		s.record(ctx, fleet.Event{Cluster: c.Name, Outcome: &r.Outcome})
		if !s.Fleet.NeedsFiles(*c) {
			delete(s.Inputs.Clusters, c.Name)
		}
	})
	s.limitMessage(ctx, work, child)
}

// runCluster is the workflow of one cluster. Temporal repeats its activity only if a worker is lost: a run
// that fails is a result.
func runCluster(ctx workflow.Context, work assignment) (r result, err error) {
	ctx, _ = workflow.NewDisconnectedContext(ctx)
	err = workflow.ExecuteActivity(workflow.WithActivityOptions(ctx, workflow.ActivityOptions{
		StartToCloseTimeout: 7 * 24 * time.Hour, // tasks have their own timeouts
		HeartbeatTimeout:    fleet.Patience,
		RetryPolicy:         &temporal.RetryPolicy{InitialInterval: time.Second, MaximumInterval: 5 * time.Second},
		// Spread the runs over all workers. By default, the worker that has the workflow takes the run too.
		DisableEagerExecution: true,
	}), jobActivity, work).Get(ctx, &r)
	if err == nil && r.Outcome.Exit != 0 { // so that the web interface shows it as failed
		err = temporal.NewNonRetryableApplicationError(r.Outcome.Note, runFailed, nil, r)
	}
	return r, err
}

// readFromError reads the result from the error of a cluster's workflow. It returns all other errors.
func (r *result) readFromError(err error) error {
	if failed, ok := errors.AsType[*temporal.ApplicationError](err); ok && failed.Type() == runFailed {
		return failed.Details(r)
	}
	return err
}

// catchUp is how late a schedule may begin a fleet run.
const catchUp = time.Hour

// runScheduled is what a schedule starts. It begins a fleet run, and ends when that ends or waits for a
// person. So a schedule skips a time while its last fleet run still works, but a failed fleet run
// does not block all later backups.
func runScheduled(ctx workflow.Context, s fleetState) (id string, err error) {
	f, sum := s.Fleet, sha256.Sum256([]byte(workflow.GetInfo(ctx).WorkflowExecution.ID))
	f.Created = workflow.Now(ctx).UTC()
	// A restart that was meant for the night must not begin at noon, when the workers are back.
	if late := f.Created.Sub(workflow.GetInfo(ctx).WorkflowStartTime); s.IsCurrent && f.Changes && late > catchUp {
		return "", fmt.Errorf("this scheduled run is skipped, since no worker took it for %s", late.Round(time.Minute))
	}
	f.ID = fmt.Sprintf("%s-%x", f.Created.Format(engine.IDTime), sum[:2])
	child := workflow.ExecuteChildWorkflow(workflow.WithChildOptions(ctx, workflow.ChildWorkflowOptions{
		WorkflowID: fleetWorkflowID(f.ID), ParentClosePolicy: enums.PARENT_CLOSE_POLICY_ABANDON, Memo: map[string]any{summaryMemo: f.Summarize()},
	}), fleetType, s)
	workflow.NewSelector(ctx).
		AddFuture(child, func(workflow.Future) { err = child.Get(ctx, nil) }).
		AddReceive(workflow.GetSignalChannel(ctx, idleSignal), func(c workflow.ReceiveChannel, _ bool) {
			c.ReceiveAsync(nil)
			err = fmt.Errorf("fleet run %s waits for etcdplay fleet resume", f.ID)
		}).Select(ctx)
	return f.ID, err
}

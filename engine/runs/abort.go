package runs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/next"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
)

// ErrCleanupSkipped says that Abort has closed the run without some of its rescue and always tasks.
var ErrCleanupSkipped = fmt.Errorf("%w: cleanup was skipped", ErrUnknownEffect)

// CloseText is the typed confirmation with which abort closes a run that this build cannot clean up after. It is typed
// because another build may still be able to roll the run back.
const CloseText = "close without cleanup"

// Abort runs the remaining rescue and always tasks of the open phase, removes the run's staged copies, then closes the
// run for good. The diagnostics of its events say what is left to be done by hand.
func Abort(ctx context.Context, p *engine.Program, env Env, r *Record, opts ResumeOptions) Outcome {
	m, release, o := reopenRun(ctx, p, env, r, opts, "abort")
	defer release()
	if o != nil {
		return *o
	}
	defer m.suspensions.startWatching()()
	m.emit(Event{Kind: RunStart, Message: p.Name})
	hooksErr, err := m.cleanUpForAbort(ctx) // after an error of a hook, the run is closed all the same
	if err != nil {
		return m.finish(nil, err)
	}
	onlyCloses := m.start.Action == next.OnlyClose
	discarded := m.discardAtAbort(ctx)
	m.endNote(ctx, string(RunAborted))
	now := m.env.now()
	exposed := m.watch.Exposure.End(now)
	noQuorum := m.state.Outage + m.watch.Exposure.Outage.End(now)
	out := Outcome{RunID: r.Identity.ID, Status: OK, Exposed: m.state.Exposed + exposed, sent: m.sent}
	if err := m.recordEnd(RunAborted, nil, exposed, now); err != nil {
		out.Status, out.Err, out.Failure = outcome.StatusOf(err), err, m.newFailure(err)
	} else if hooksErr != nil {
		out.Status, out.Err, out.Failure = outcome.StatusOf(hooksErr), hooksErr, m.newHookFailure(hooksErr)
	} else if err := m.explainSkippedCleanup(); err != nil {
		out.Status, out.Err, out.Failure = outcome.StatusOf(err), err, &Failure{Cause: err.Error()}
	}
	out.LeftHooks = m.hooks.Report(false, true)
	if len(m.joinedEndpoints()) > 0 {
		c := m.surveyQuietly(ctx)
		out.Voters = m.listMovedVoters(&c)
	}
	out.Outputs = m.findLiveIdentity(ctx)
	d := m.remainingWork(discarded)
	if onlyCloses {
		d = m.start.Warning()
	}
	if m.state.WayBack.State == history.WayBackDone {
		m.emit(Event{Kind: Finding, Message: "The run was rolled back and is closed. " + advice.Inline("report", r.Identity.ID) + " lists each change that it has made."})
	} else if len(d.Notes) > 0 || onlyCloses {
		m.warn(d)
	}
	m.reportParked()
	end := Event{Kind: Summary, Status: out.Status, Elapsed: now.Sub(m.began), Exposed: out.Exposed, NoQuorum: noQuorum, Blind: m.watch.Exposure.Blind, Failure: out.Failure}
	if owing := m.state.ListFailedCleanup(); end.Failure == nil && len(owing) > 0 { // the status stays: it says that the run is closed
		end.Failure = &Failure{Cause: "the run is closed, but its rescue tasks did not finish", Owing: owing}
	}
	if errors.Is(out.Err, ErrCleanupSkipped) {
		end.Diagnostics = engine.Diagnostics{{Severity: engine.Error, Code: outcome.CodeEffect, Summary: "Cleanup skipped", Detail: out.Failure.Cause}}
	}
	end.CarryOver, end.Message = m.listCarryOver(), m.describeServing(ctx)
	verifyState(m)
	m.emit(end)
	return out
}

// cleanUpForAbort walks to where the run has stopped, runs the cleanup there, and ends the hooks. It returns an err if
// the run stays open.
func (r *runner) cleanUpForAbort(ctx context.Context) (hooksErr, err error) {
	w := &runWalk{runner: r, program: r.program}
	err = r.surveyAtStart(ctx)
	hasBegun := err == nil
	switch {
	case !hasBegun:
	case r.start.Action == next.OnlyClose:
		err = errAborted
	default:
		err = w.runPhases(ctx, evaluate.NewScope(r.env.Identity))
	}
	d := next.EndAbort(r.state, r.causeOf(ctx, err))
	switch {
	case d.Action == next.GiveUp:
		w.giveUpCleanup(d.Reason, err)
		err = errAborted
	case d.Action == next.Stop && errors.Is(err, errAborted):
		err = ErrInterrupted
	}
	if hasBegun {
		hooksErr = r.endHooks(ctx, err)
	}
	if d.Action == next.StayOpen {
		r.warn(d.Warning())
	}
	if d.Action == next.Stop || d.Action == next.StayOpen {
		return nil, err
	}
	if r.start.Action != next.OnlyClose {
		r.noteForgottenCleanup()
	}
	return hooksErr, nil
}

// remainingWork says what the run has changed and rescue has not undone. The tasks in discarded have left nothing.
func (r *runner) remainingWork(discarded []string) engine.Diagnostic {
	d := engine.Diagnostic{
		Severity: engine.Warning, Code: CodeRemains, Summary: "Changes remain",
		Detail: "The run is closed. Its changes stay in place. To continue from there, start a new run.",
	}
	undone := r.state.ListUndone()
	skipped, _ := r.state.ListSkippedCleanup()
	d.Notes = r.state.DescribeChanges(slices.Concat(undone, discarded))
	for _, address := range slices.Sorted(maps.Keys(r.state.Open)) {
		d.Notes = append(d.Notes, address+": it is not known whether it took effect")
	}
	for _, address := range r.state.ListFailedCleanup() {
		d.Notes = append(d.Notes, address+": it failed, and the change that it should undo is still in place")
	}
	for _, address := range skipped {
		d.Notes = append(d.Notes, address+": this cleanup was skipped")
	}
	if r.state.Members != nil {
		for _, m := range r.state.Members.Members {
			live := r.world.Cluster.Member(m.ID)
			if r.state.Own[m.ID] != "" && m.Learner && (live == nil || live.Learner) {
				d.Detail += fmt.Sprintf("\n\nThe member %s at %s was added by this run and is still a learner; to remove it: %s",
					m.ID, strings.Join(m.PeerURLs, ", "), advice.Run("remove-member", "id="+m.ID))
			}
		}
	}
	for _, address := range undone {
		d.Notes = append(d.Notes, address+": run now, to clean up")
	}
	return d
}

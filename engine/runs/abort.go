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
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// ErrCleanupSkipped says that Abort has closed the run without some of its rescue and always tasks.
var ErrCleanupSkipped = fmt.Errorf("%w: cleanup was skipped", ErrUnknownEffect)

// Abort runs the remaining rescue and always tasks of the open phase, then closes the
// run for good. The diagnostics of its events say what is left to be done by hand.
func Abort(ctx context.Context, p *engine.Program, env Env, r *Record, opts ResumeOptions) Outcome {
	m, release, o := reopenRun(ctx, p, env, r, opts, "abort")
	defer release()
	if o != nil {
		return *o
	}
	m.aborting = true
	defer m.suspensions.startWatching()()
	m.emit(Event{Kind: RunStart, Message: p.Name})
	w := runWalk{runner: m, program: p}
	var hooksErr error // the run is closed all the same
	onlyCloses := m.state.WhyAbortOnlyCloses(opts.StateDir, m.takenOverBy)
	err := m.surveyAtStart(ctx)
	if err == nil {
		err = errAborted
		if onlyCloses == nil {
			err = w.runPhases(ctx, evaluate.NewScope(r.Identity))
			m.noteForgottenCleanup()
		}
		hooksErr = m.endHooks(ctx, err)
	}
	if !errors.Is(err, errAborted) && !w.closeDespite(ctx, err) {
		return m.finish(nil, err)
	}
	m.endNote(ctx, string(RunAborted))
	now := m.env.now()
	exposed := m.exposure.End(now)
	noQuorum := m.state.Outage + m.exposure.Outage.End(now)
	out := Outcome{RunID: r.Identity.ID, Status: OK, Exposed: m.state.Exposed + exposed, sent: m.sent}
	if err := m.recordEnd(RunAborted, nil, exposed, now); err != nil {
		out.Status, out.Err, out.Failure = outcome.StatusOf(err), err, m.newFailure(err)
	} else if hooksErr != nil {
		out.Status, out.Err, out.Failure = outcome.StatusOf(hooksErr), hooksErr, m.newHookFailure(hooksErr)
	} else if err := m.explainSkippedCleanup(); err != nil {
		out.Status, out.Err, out.Failure = outcome.StatusOf(err), err, &Failure{Cause: err.Error()}
	}
	out.LeftHooks = m.reportHooks(nil, true)
	if len(m.joinedEndpoints()) > 0 {
		c := m.surveyQuietly(ctx)
		out.Voters = m.listMovedVoters(&c)
	}
	out.Outputs = m.findLiveIdentity(ctx)
	d := m.remainingWork()
	if onlyCloses != nil {
		d = *onlyCloses
	}
	if m.state.WayBack.State == history.WayBackDone {
		m.emit(Event{Kind: Finding, Message: "The run was rolled back and is closed. " + advice.Inline("report", r.Identity.ID) + " lists each change that it has made."})
	} else if len(d.Notes) > 0 || onlyCloses != nil {
		m.warn(d)
	}
	m.reportParked()
	end := Event{Kind: Summary, Status: out.Status, Elapsed: now.Sub(m.began), Exposed: out.Exposed, NoQuorum: noQuorum, Blind: m.exposure.Blind, Failure: out.Failure}
	if end.Failure == nil && len(m.owing) > 0 { // the status stays: it says that the run is closed
		end.Failure = &Failure{Cause: "the run is closed, but its rescue tasks did not finish", Owing: m.owing}
	}
	if errors.Is(out.Err, ErrCleanupSkipped) {
		end.Diagnostics = engine.Diagnostics{{Severity: engine.Error, Code: outcome.CodeEffect, Summary: "Cleanup skipped", Detail: out.Failure.Cause}}
	}
	end.CarryOver = m.listCarryOver()
	verifyState(m)
	m.emit(end)
	return out
}

// remainingWork says what the run has changed and rescue has not undone.
func (r *runner) remainingWork() engine.Diagnostic {
	d := engine.Diagnostic{
		Severity: engine.Warning, Code: CodeRemains, Summary: "Changes remain",
		Detail: "The run is closed. Its changes stay in place. To continue from there, start a new run.",
	}
	d.Notes = r.state.DescribeChanges(r.undone)
	for _, address := range slices.Sorted(maps.Keys(r.state.Open)) {
		d.Notes = append(d.Notes, address+": it is not known whether it took effect")
	}
	for _, address := range lists.Without(r.owing, r.skipped...) {
		d.Notes = append(d.Notes, address+": it failed, and the change that it should undo is still in place")
	}
	for _, address := range r.skipped {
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
	for _, address := range r.undone {
		d.Notes = append(d.Notes, address+": run now, to clean up")
	}
	return d
}

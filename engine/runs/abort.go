package runs

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
)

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
	err := m.surveyAtStart(ctx)
	if err == nil {
		err = w.runPhases(ctx, newScope(r.Identity))
	}
	if !errors.Is(err, errAborted) {
		return m.finish(nil, err)
	}
	now := m.env.now()
	exposed := m.exposure.end(now)
	out := Outcome{RunID: r.Identity.ID, Status: OK, Exposed: m.past.exposed + exposed, sent: m.sent}
	if err := m.recordEnd(RunAborted, nil, exposed, now); err != nil {
		out.Status, out.Err, out.Failure = statusOf(err), err, m.newFailure(err)
	}
	if d := m.remainingWork(); len(d.Notes) > 0 {
		m.emit(Event{Kind: Finding, Message: d.Summary, Diagnostics: engine.Diagnostics{d}})
	}
	m.emit(Event{Kind: Summary, Status: out.Status, Elapsed: now.Sub(m.began), Exposed: out.Exposed, NoQuorum: m.past.outage + m.exposure.outage.end(now), Blind: m.exposure.blind, Failure: out.Failure})
	return out
}

// remainingWork says what the run has changed and rescue has not undone.
func (r *runner) remainingWork() engine.Diagnostic {
	d := engine.Diagnostic{
		Severity: engine.Warning, Code: CodeRemains, Summary: "Changes remain",
		Detail: "The run is closed. Its changes stay in place. To continue from there, begin a new run.",
	}
	for _, address := range r.past.order {
		if l := r.past.done[address]; l.Changed {
			d.Notes = append(d.Notes, l.describe())
		}
	}
	told := map[string]bool{}
	for _, h := range r.past.history {
		if h.done == nil {
			continue
		}
		l := h.done
		if _, kept := r.past.done[l.Task]; !kept && l.Changed && l.Place == engine.InPhase && !told[l.Task] {
			told[l.Task] = true
			d.Notes = append(d.Notes, l.describe()+", unless the cleaning up of its phase took it back")
		}
	}
	for _, address := range sortedNames(r.past.open) {
		d.Notes = append(d.Notes, address+": it is not known whether it took effect")
	}
	for _, address := range r.owing {
		d.Notes = append(d.Notes, address+": it failed, and what it was to take back is still there")
	}
	if r.past.members != nil {
		for _, m := range r.past.members.Members {
			if r.past.own[m.ID] != "" && m.Learner {
				d.Notes = append(d.Notes, fmt.Sprintf("member %s at %s was added by this run and is still a learner; to remove it: etcdplay run remove-member --var id=%[1]s", m.ID, strings.Join(m.PeerURLs, ", ")))
			}
		}
	}
	for _, address := range r.undone {
		d.Notes = append(d.Notes, address+": run now, to clean up")
	}
	return d
}

func (l doneLine) describe() string {
	text := fmt.Sprintf("%s (%s)", l.Task, l.Type)
	if l.Host != "" {
		text += " on " + l.Host
	}
	return text
}

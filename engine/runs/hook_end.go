package runs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
)

// servesWithin is how long the end of a process waits for a member that it has started. A playbook that
// needs more has to wait itself.
const servesWithin = 15 * time.Second

// endHooks ends all pairs that can end, after the last task of this process. cause is why the walk has
// ended. It returns the first error of an after task; reportHooks names what is left.
func (r *runner) endHooks(ctx context.Context, cause error) (err error) {
	r.hooks.mu.Lock()
	defer r.hooks.mu.Unlock()
	if len(r.state.Pairs.ListOpen()) == 0 || ctx.Err() != nil || errors.Is(cause, ErrState) || r.lostLease(ctx, cause) {
		return r.checkHooksInterrupted(ctx)
	}
	status := string(outcome.StatusOf(cause))
	if errors.Is(cause, errAborted) || (r.state.End != nil && r.state.End.State == RunAborted) {
		status = string(RunAborted)
	}
	if !errors.Is(cause, ErrUnknownEffect) || r.aborting { // else a member that serves may be about to stop
		r.awaitStarted(ctx)
		err = r.endServed(ctx, func(l history.HookLine) bool { return r.aborting || r.state.End != nil || r.mayEnd(l) })
	}
	if cause == nil {
		if err = cmp.Or(err, r.dropRemoved(ctx), r.checkHooksExist()); err != nil {
			status = string(Failed)
		}
	}
	for _, l := range r.state.Pairs.ListOpen() {
		if l.Host == "" && history.FindHook(r.program, l) != nil && ctx.Err() == nil {
			err = cmp.Or(err, r.endPair(ctx, l, status))
		}
	}
	if err != nil && ctx.Err() != nil {
		return fmt.Errorf("%w: %w", ErrInterrupted, err)
	}
	return cmp.Or(err, r.checkHooksInterrupted(ctx))
}

// checkHooksInterrupted returns ErrInterrupted if the run was stopped at once, and after tasks are left.
func (r *runner) checkHooksInterrupted(ctx context.Context) error {
	if ctx.Err() != nil && len(r.state.Pairs.ListLeft()) > 0 {
		return ErrInterrupted
	}
	return nil
}

// checkHooksExist fails if an open pair has after tasks, and the inventory no longer has its hook.
func (r *runner) checkHooksExist() error {
	for _, l := range r.state.Pairs.ListOpen() {
		if l.Owes && !r.skipsHooks && history.FindHook(r.program, l) == nil {
			return fmt.Errorf("%s is unfinished, and the inventory no longer has it. %s", l.Use(), r.adviseOnLostHook())
		}
	}
	return nil
}

// awaitStarted waits a while for the members of open pairs that this process has started.
func (r *runner) awaitStarted(ctx context.Context) {
	pairs := r.listMemberPairs(func(l history.HookLine) bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		h := r.world.Hosts[l.Host]
		return h != nil && strings.HasPrefix(h.Units[r.program.Cluster.On(l.Host).Unit], "start")
	})
	for until := time.Now().Add(servesWithin); len(pairs) > 0 && time.Now().Before(until); {
		c := r.surveyQuietly(ctx)
		pairs = slices.DeleteFunc(pairs, func(l history.HookLine) bool { return r.servesClients(&c, l.Host) })
		if len(pairs) > 0 && !engine.Sleep(ctx, 200*time.Millisecond) {
			return
		}
	}
}

// dropRemoved closes the pairs of hosts that have no member any more.
func (r *runner) dropRemoved(ctx context.Context) error {
	pairs := r.listMemberPairs(func(history.HookLine) bool { return true })
	if len(pairs) == 0 {
		return nil
	}
	c := r.surveyQuietly(ctx)
	if _, agreed := history.SeenMembers(&c); !agreed {
		return nil
	}
	for _, l := range pairs {
		if c.OnHost(l.Host) != nil {
			continue
		}
		if l.Owes { // first, since no later process would say it
			r.emit(Event{Kind: Finding, Host: l.Host, Message: fmt.Sprintf("%s is no longer a member, so the after tasks of hook %q are not run for it.", l.Host, l.Hook)})
		}
		if err := r.dropPair(l, "the host has no member"); err != nil {
			return err
		}
	}
	return nil
}

// reportHooks warns of the after tasks that this process leaves. closed says that the run is over.
func (r *runner) reportHooks(cause error, closed bool) []LeftHook {
	r.hooks.mu.Lock()
	defer r.hooks.mu.Unlock()
	var lines []string
	for _, l := range r.state.Pairs {
		if l.IsOpen() && l.Owes {
			lines = append(lines, fmt.Sprintf("The after tasks of %s are not done: %s.", l.Use(), r.whyLeft(l, cause)))
		}
	}
	if len(lines) == 0 {
		return nil
	}
	d := engine.Diagnostic{
		Severity: engine.Warning, Summary: "Hooks are unfinished",
		Detail: strings.Join(lines, "\n") + "\n\n" + history.AdviseOnHooks(r.env.Identity.ID, closed),
	}
	r.warn(d)
	return r.state.Pairs.ListLeft()
}

func (r *runner) whyLeft(l history.HookLine, cause error) string {
	switch progress := r.hooks.progressOf(l, r.env.Identity); {
	case r.skipsHooks:
		return "hooks are skipped"
	case history.FindHook(r.program, l) == nil:
		return "the inventory no longer has this hook"
	case progress.unserved != "":
		return progress.unserved
	case progress.err != nil && l.State == history.PairEnding:
		return "one of them has failed"
	case errors.Is(cause, ErrUnknownEffect):
		return "it is not known whether the last change took effect"
	}
	return "the run has stopped before them"
}

// describeUnserved says why the member on a host serves no clients.
func describeUnserved(c *world.Cluster, host string) string {
	switch m := c.OnHost(host); {
	case !c.Known:
		return "the cluster does not answer"
	case m == nil:
		return "the host has no member"
	case m.Learner:
		return "the member is a learner"
	}
	return "the member does not serve clients"
}

// noteSkippedHooks records that this process runs no hooks.
func (r *runner) noteSkippedHooks(inv Invocation) error {
	if r.skipsHooks = inv.SkipHooks; !r.skipsHooks {
		return nil
	}
	return r.recordOverride("hooks are skipped")
}

// finishClosedRun runs the after tasks that a run has left when it ended, or gives them up if hooks are
// skipped. The run then ends again as it did before.
func (r *runner) finishClosedRun(ctx context.Context) Outcome {
	r.emit(Event{Kind: RunStart, Message: r.program.Name})
	r.resurvey(ctx, engine.SkipSilentIfQuorum)
	var err error
	if r.skipsHooks {
		for _, l := range r.state.Pairs.ListOpen() {
			err = cmp.Or(err, r.dropPair(l, "hooks are skipped"))
		}
	} else {
		err = r.endHooks(ctx, nil)
	}
	end := *r.state.End
	end.Exposed, end.Outage, end.At = 0, 0, r.env.now()
	err = cmp.Or(err, r.record(end))
	o := Outcome{RunID: r.env.Identity.ID, LeftHooks: r.reportHooks(err, true)}
	if err == nil && len(o.LeftHooks) > 0 {
		err = fmt.Errorf("the after tasks of %s are not done", o.LeftHooks[0])
	}
	o.Status, o.Err = outcome.StatusOf(err), err
	if err != nil {
		o.Failure = r.newHookFailure(err)
	}
	r.emit(Event{Kind: Summary, Status: o.Status, Elapsed: end.At.Sub(r.began), Exposed: r.exposure.End(end.At), Blind: r.exposure.Blind, Failure: o.Failure})
	return o
}

// newHookFailure is for a run that is closed, but for its hooks.
func (r *runner) newHookFailure(err error) *Failure {
	return &Failure{Cause: r.scrub.String(prose.OneLine(err.Error())), GoOn: advice.Command("resume", r.env.Identity.ID)}
}

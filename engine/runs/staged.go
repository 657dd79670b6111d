package runs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/next"
	"github.com/etcdplay/etcdplay/engine/internal/staging"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// A staged copy has all keys in plain text, so it stays no longer than a resume needs it:
//
//   - A run that stops, and has done nothing but staging since its first copy, removes all copies. It goes back to the
//     task that has made the first one, so that a resume makes them again.
//   - A run that stops later keeps the copies on which its remaining tasks rely.
//   - A run that cannot be resumed removes them: at its abort, or when it was rolled back.
//
// In each case a copy stays unless what it was made from is seen to exist. A run with such a copy does not go back.
//
// A run goes back in its run journal before it removes anything. If the removal is not recorded as complete, a resume
// completes it first, because a host could otherwise keep half of a copy, or one of an older snapshot.

// stagedTimeout limits the search for staged copies and their removal.
const stagedTimeout = 5 * time.Minute

// ListStaged returns the paths of the staged copies that the hosts of p have of a run, by host. The run must have been
// aborted. It leaves out rollback data, and changes nothing. It uses Host and Types of env.
func ListStaged(ctx context.Context, p *engine.Program, env Env, id string) (map[string][]string, error) {
	payloads, err := journal.Read(Folder(env.StateDir, id))
	if err != nil {
		return nil, history.ExplainUnreadable(Folder(env.StateDir, id), id, err)
	}
	env.Identity = engine.Identity{ID: id}
	r := newRunner(p, env, nil, nil)
	if r.state, err = history.Replay(payloads); err != nil {
		return nil, err
	}
	found := r.findStaged(ctx)
	return groupByHost(found.ListAtClose(true)), joinByHost(found.Unread)
}

func (r *runner) findStaged(ctx context.Context) staging.Found {
	look := func(ctx context.Context, name string) (engine.Look, error) {
		host, err := r.connectByName(ctx, name)
		if err != nil {
			return engine.Look{}, err
		}
		return r.env.access().NewLook(r.program, host), nil
	}
	return staging.Find(conn.Afresh(ctx), staging.Run{Sent: readState(r, (*history.State).ListSent), Types: r.env.Types, Look: look})
}

func (r *runner) connectByName(ctx context.Context, name string) (conn.Host, error) {
	spec, isKnown := evaluate.FindHost(r.program, name)
	if !isKnown || r.env.Host == nil {
		return nil, staging.ErrNoHost
	}
	return r.env.Host(ctx, spec)
}

// discardAtStop removes the staged copies of a run that has stopped with cause, as far as a resume can do without them.
func (r *runner) discardAtStop(ctx context.Context, cause error) error {
	mayStillArrive := len(r.state.Open) > 0 // and a resume has to find out whether it did
	if ctx.Err() != nil || errors.Is(cause, ErrState) || ExitCode(cause) == ExitLocked || mayStillArrive {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, stagedTimeout)
	defer cancel()
	found := r.findStaged(ctx)
	if len(found.Copies) == 0 || r.lostLease(ctx, nil) {
		return nil
	}
	if r.state.WayBack.State == history.WayBackDone {
		spare, kept := found.Divide(ctx, found.ListAtClose(true))
		r.warnOfKept(kept, true)
		r.warnOfStaged(r.removeStaged(ctx, found, spare), advice.Inline("abort", r.env.Identity.ID))
		return nil
	}
	unneeded := found.ListRests()
	if _, isAllStaging := found.FindStart(); isAllStaging {
		unneeded = found.Copies
	}
	spare, kept := found.Divide(ctx, unneeded)
	r.warnOfKept(kept, true)
	hasGoneBack := false
	if len(kept) == 0 {
		var err error
		if hasGoneBack, err = r.goBackBeforeStaging(found); err != nil {
			return err
		}
	}
	orAbort := advice.Inline("resume", r.env.Identity.ID) + " or " + advice.Inline("abort", r.env.Identity.ID)
	if !hasGoneBack {
		r.warnOfStaged(r.removeStaged(ctx, staging.Found{}, lists.Filter(spare, staging.Copy.IsRest)), orAbort)
		return nil
	}
	if err := r.removeStaged(ctx, found, spare); err != nil {
		r.warnOfStaged(err, orAbort)
		return nil
	}
	return r.record(history.DiscardedLine{T: "discarded", At: r.env.now()})
}

// goBackBeforeStaging makes the tasks since the first staged copy count as not run. It returns false, and records
// nothing, if that would repeat any other change, or hide cleanup that is due.
func (r *runner) goBackBeforeStaging(found staging.Found) (hasGoneBack bool, err error) {
	first, isAllStaging := found.FindStart()
	isCleanupDue := r.state.IsRescuing() || len(r.state.ListFailedCleanup()) > 0 || r.state.WayBack.State != history.WayBackUnused
	if !isAllStaging || isCleanupDue || history.FindUser(r.env.StateDir, r.env.Identity.ID) != "" {
		return false, nil
	}
	for _, p := range r.phaseOf {
		if p.hasCleanup() && p.phaseState() == history.PhaseBegun {
			return false, nil
		}
	}
	line := history.GoneLine{T: "gone", Discards: true, At: r.env.now()}
	var reopened []*runPhase
	for _, done := range r.state.ListDoneSince(first) {
		if done.Place != engine.InPhase || evaluate.IsHook(done.Task) {
			continue
		}
		p := r.phaseOf[done.Task]
		if p == nil || (p.hasCleanup() && p.phaseState() == history.PhaseOK) { // an abort would run that cleanup
			return false, nil
		}
		if p.phaseState() == history.PhaseOK {
			reopened = lists.AppendNew(reopened, p)
		}
		line.Tasks = append(line.Tasks, done.Task)
	}
	for _, p := range reopened {
		if err := p.recordState(history.PhaseBegun, nil); err != nil {
			return false, err
		}
	}
	return true, r.record(line)
}

func (p *runPhase) hasCleanup() bool { return len(p.ph.Rescue)+len(p.ph.Always) > 0 }

// finishDiscard completes a removal that an earlier process has begun.
func (r *runner) finishDiscard(ctx context.Context) error {
	if !r.state.IsDiscarding {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, stagedTimeout)
	defer cancel()
	found := r.findStaged(ctx)
	spare, kept := found.Divide(ctx, found.Copies)
	if len(kept) > 0 {
		r.warnOfKept(kept, true)
		return fmt.Errorf("the run has to stage its copies again, but %w. Make the source available and resume, or abort the run and restore from a kept copy", kept[0].WhyKept)
	}
	if err := r.removeStaged(ctx, found, spare); err != nil {
		return fmt.Errorf("the copies that the run had staged have to be removed before it makes them again: %w", err)
	}
	return r.record(history.DiscardedLine{T: "discarded", At: r.env.now()})
}

// discardAtAbort removes the staged copies of a run that is being closed. It returns the tasks that have left no change then.
func (r *runner) discardAtAbort(ctx context.Context) (undone []string) {
	ctx, cancel := context.WithTimeout(ctx, stagedTimeout)
	defer cancel()
	found := r.findStaged(ctx)
	spare, kept := found.Divide(ctx, found.ListAtClose(r.start.Action == next.OnlyClose))
	r.warnOfKept(kept, false)
	err := r.removeStaged(ctx, found, spare)
	r.warnOfStaged(err, advice.Inline("purge", r.env.Identity.ID))
	if first, isAllStaging := found.FindStart(); err == nil && len(kept) == 0 && isAllStaging && r.start.Action != next.OnlyClose {
		return lists.Map(r.state.ListDoneSince(first), func(l history.DoneLine) string { return l.Task })
	}
	return nil
}

// noteStagedInPlan adds to the plan of an abort what discardAtAbort would remove now, and what it would keep.
func (r *runner) noteStagedInPlan(ctx context.Context, plan *Plan) {
	onlyCloses := next.Start(r.state, true, r.outside).Action == next.OnlyClose
	ctx, cancel := context.WithTimeout(ctx, stagedTimeout)
	defer cancel()
	found := r.findStaged(ctx)
	spare, kept := found.Divide(ctx, found.ListAtClose(onlyCloses))
	if len(kept) > 0 {
		plan.Notes = append(plan.Notes, r.describeKept(kept, false))
	}
	if len(spare) > 0 {
		plan.Notes = append(plan.Notes, engine.Diagnostic{
			Severity: engine.Warning, Summary: "Staged copies are removed", Notes: describeCopies(spare),
			Detail: "The abort permanently removes these copies of the data, which no member has used. Old data of members stays.",
		})
	}
}

// removeStaged removes copies and says so. The error also has the hosts that could not be searched.
func (r *runner) removeStaged(ctx context.Context, found staging.Found, copies []staging.Copy) error {
	if len(copies) > 0 {
		if user := history.FindUser(r.env.StateDir, r.env.Identity.ID); user != "" {
			return fmt.Errorf("the unfinished run %s may use them", user)
		}
		killPoint("discard before")
	}
	removed, failed := staging.Remove(ctx, r.env.Identity.ID, copies, r.connectByName)
	for _, line := range describeCopies(removed) {
		r.say("removed staged copies on " + line)
	}
	maps.Copy(failed, found.Unread)
	return joinByHost(failed)
}

// warnOfStaged reports the error of a removal, with the command that tries it again.
func (r *runner) warnOfStaged(err error, command string) {
	if err != nil {
		r.warn(engine.Diagnostic{
			Severity: engine.Warning, Summary: "Staged copies may remain",
			Detail: "Hosts may still have unencrypted copies of the data that this run has made: " + prose.OneLine(err.Error()) + ". To remove them later, run " + command + ".",
		})
	}
}

func (r *runner) warnOfKept(kept []staging.Copy, staysOpen bool) {
	if len(kept) > 0 {
		r.warn(r.describeKept(kept, staysOpen))
	}
}

// describeKept names the copies whose source is not seen, and the commands that remove them.
func (r *runner) describeKept(kept []staging.Copy, staysOpen bool) engine.Diagnostic {
	d := engine.Diagnostic{
		Severity: engine.Warning, Summary: "Staged copies are kept",
		Detail: "These may be the last copies of their data. They are not encrypted. When the cluster is healthy and you no longer need them, run ",
	}
	if staysOpen {
		d.Detail += advice.Inline("abort", r.env.Identity.ID) + " if the run is still open, and then "
	}
	d.Detail += advice.Inline("purge", r.env.Identity.ID) + "."
	var snapshots []string
	for _, c := range kept {
		d.Notes = append(d.Notes, c.Host+": "+c.Path+": "+prose.OneLine(c.WhyKept.Error()))
		if c.IsRollbackData {
			snapshots = append(snapshots, c.Host+":"+c.Path)
		}
	}
	if len(snapshots) > 0 {
		d.Detail += " That command keeps the newest snapshot. To remove the snapshot too, run " + advice.Run("purge", "old="+strings.Join(snapshots, ",")) + "."
	}
	return d
}

func groupByHost(copies []staging.Copy) map[string][]string {
	paths := map[string][]string{}
	for _, c := range copies {
		paths[c.Host] = append(paths[c.Host], c.Path)
	}
	return paths
}

// describeCopies returns a line for each host.
func describeCopies(copies []staging.Copy) []string {
	paths := groupByHost(copies)
	return lists.Map(slices.Sorted(maps.Keys(paths)), func(host string) string { return host + ": " + strings.Join(paths[host], ", ") })
}

func joinByHost(errs map[string]error) error {
	return errors.Join(lists.Map(slices.Sorted(maps.Keys(errs)), func(host string) error { return fmt.Errorf("%s: %w", host, errs[host]) })...)
}

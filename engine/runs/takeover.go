package runs

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/lease"
	"github.com/etcdplay/etcdplay/engine/internal/next"
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/internal/runnote"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// A run takes over the runs that RunOptions.TakesOver names. It also takes over an unfinished run of another state
// directory in three cases, because that run's resume or abort would undo its work:
//
//   - Its variable "run" or "left_by" has the ID of that run, as in undo-restore and start-member.
//   - It does the same job: the same playbook, with the same given values.
//   - It changes a unit that the other run has masked.
//
// No other job takes a run over. Both runs read and write the notes under the run lock, so a takeover and a resume
// cannot pass each other.

// changesCluster reports whether the task makes a change of which other machines have to know.
func (x *taskRun) changesCluster() bool { return x.isChange() && !x.t.Type.Independent }

// listTakeovers returns the runs that this change takes over, and whose takeover is not recorded yet.
func (x *taskRun) listTakeovers(ctx context.Context, look engine.Look) ([]string, error) {
	if !x.changesCluster() || x.outside.TakenOverBy != nil {
		return nil, nil
	}
	notes := x.notes.List()
	ids := slices.Concat(x.state.Head.TakesOver, x.listRunsInVariable())
	unfinished := lists.Filter(notes, func(n Note) bool { return n.IsUnfinished() && x.isForeign(n.RunID) })
	if len(unfinished) > 0 && !x.aborting && x.state.End == nil {
		maskers, err := x.listMaskers(ctx, look)
		if err != nil {
			return nil, err
		}
		for _, n := range unfinished {
			if n.Job == runnote.DigestJob(x.runner.program) || slices.Contains(maskers, n.RunID) {
				ids = append(ids, n.RunID)
			}
		}
	}
	return runnote.KeepResumable(ids, notes), nil
}

// takeOverWithoutChange is for a run that has succeeded and found nothing to change. If the other run was killed after
// its last change and its machine is lost, nothing else can end its note.
func (r *runner) takeOverWithoutChange(ctx context.Context) {
	if len(r.state.Head.TakesOver) == 0 {
		return
	}
	ids := runnote.KeepResumable(r.state.Head.TakesOver, r.notes.List())
	if len(ids) == 0 {
		return
	}
	if busy := lease.ListBusy(ctx, r.env.Lease); len(busy) > 0 {
		r.warn(engine.Diagnostic{
			Severity: engine.Warning, Summary: "No run was taken over",
			Detail: "Run the playbook again later, because " + describeBusy(busy) + ".",
		})
		return
	}
	r.notes.Leave(ctx, ids)
}

func describeBusy(hosts []string) string {
	return "a command of an earlier run is still running on " + prose.List(hosts)
}

// isForeign reports whether the state directory lacks a run, or has only an outdated run journal of it.
func (r *runner) isForeign(runID string) bool {
	dir := filepath.Join(filepath.Dir(r.dir), runID)
	_, err := os.Lstat(dir)
	return err != nil || history.ReadTakeover(dir) != nil
}

// listRunsInVariable returns the foreign runs that the variable "run" or "left_by" names. They need no note.
func (r *runner) listRunsInVariable() []string {
	in := lists.Find(r.program.Inputs, func(in engine.Input) bool { return in.Name == "run" || in.Name == "left_by" })
	if in == nil || in.Value.ContainsMarked() {
		return nil
	}
	return lists.Filter(evaluate.ListKnownTexts(in.Value), func(id string) bool { return engine.IsRunID(id) && r.isForeign(id) })
}

// listMaskers returns the runs that have masked the units which the task names.
func (x *taskRun) listMaskers(ctx context.Context, look engine.Look) (ids []string, err error) {
	if x.env.MaskedBy == nil || look.Host == nil {
		return nil, nil
	}
	units, _ := evaluate.ListTargets(x.t.Type, x.plain, look.Cluster, engine.Planned{})
	for _, unit := range units {
		id, err := x.env.MaskedBy(ctx, look.Host, unit)
		if err != nil {
			return nil, fmt.Errorf("cannot check whether an unfinished run has masked %s: %w", unit, err)
		}
		ids = append(ids, id)
	}
	return ids, nil
}

// awaitCommands waits, before a takeover, until no host runs a command any more. A command outlives the process that
// has started it. isOutdated says that the task has to observe again: a command may have ended since its observation.
func (x *taskRun) awaitCommands(ctx context.Context, takesOver []string) (isOutdated bool, err error) {
	if len(takesOver) == 0 || x.hasAwaitedCommands {
		return false, nil
	}
	x.notes.BeforeTakeover(takesOver, func() {
		err = x.awaitIdleHosts(ctx)
		x.hasAwaitedCommands, isOutdated = err == nil, err == nil
	})
	return isOutdated, err
}

func (x *taskRun) awaitIdleHosts(ctx context.Context) error {
	for isFirst := true; ; isFirst = false {
		busy := lease.ListBusy(ctx, x.env.Lease)
		if len(busy) == 0 {
			return ctx.Err()
		}
		what := describeBusy(busy)
		if isFirst {
			x.emit(x.newEvent(TaskProgress, func(e *Event) { e.Message = what + "; waiting until it ends" }))
		}
		if err := x.waitUnlessStopped(ctx, 500*time.Millisecond); err != nil {
			return fmt.Errorf("%s; wait until the command has ended, or stop it on the host: %w", what, err)
		}
	}
}

// checkTakeovers refuses to take over a run that has been finished since the operator saw it.
func (r *runner) checkTakeovers(ids []string) error {
	for _, id := range ids {
		if !engine.IsRunID(id) || id == r.env.Identity.ID {
			return outcome.Errorf(ErrInput, "cannot take over %q: that is not the full ID of another run", id)
		}
		n, _ := runnote.Find(r.notes.List(), id)
		if n.End == string(RunOK) {
			return outcome.Errorf(ErrDrift, "run %s has succeeded, so there is nothing to take over. Nothing was changed. To see the present state, run %s",
				id, advice.Inline("check"))
		}
	}
	return nil
}

// learnOfOthers sets r.outside from the notes and from the state directory.
func (r *runner) learnOfOthers(record *Record, notes []Note, stateDir string) {
	if r.aborting {
		r.outside.RepeatedBy = r.state.FindRepetition(stateDir)
	}
	if r.state.Head.Apart {
		return
	}
	r.outside.TakenOverBy = runnote.FindTakeover(record.Dir, notes)
	n, _ := runnote.Find(notes, record.Identity.ID)
	hasLastLine := r.state.Stop != nil && r.state.ProcessCount == n.Process // the note's own process has recorded its end, as after a failed output
	if lease.IsClosed(n) && !hasLastLine {
		r.outside.NotedEnd = n.End
	}
}

// checkNotes decides under the run lock whether a run may be resumed or aborted, and sets r.start.
func (r *runner) checkNotes(ctx context.Context, record *Record, stateDir string) error {
	r.learnOfOthers(record, r.notes.List(), stateDir)
	r.start = next.Start(r.state, r.aborting, r.outside)
	if err := r.start.Err(); err != nil {
		return err
	}
	runsOnlyHooks := r.state.End != nil || r.outside.TakenOverBy != nil
	unread := r.notes.WhyUnread()
	switch {
	case runsOnlyHooks:
		r.notes.Freeze()
		return nil
	case r.state.Head.Apart:
		return nil
	case unread != nil && ctx.Err() != nil:
		return ErrInterrupted
	case unread != nil:
		return outcome.Errorf(ErrDrift, "cannot tell whether run %s was taken over, because the run notes cannot be read on any host: %v. "+
			"Nothing was changed. Fix that error on one host, and try again", record.Identity.ID, unread)
	case r.aborting:
		return nil
	}
	return r.checkTakeovers(r.state.Head.TakesOver)
}

package runs

import (
	"cmp"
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
	"github.com/etcdplay/etcdplay/engine/internal/outcome"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// A run takes over the runs that RunOptions.TakesOver names. It also takes over an unfinished run of another state
// directory in three cases, because that run's resume or abort would undo its work:
//
//   - Its variable "run" has the ID of that run, as in undo-restore.
//   - It does the same job: the same playbook, with the same given values.
//   - It changes a unit that the other run has masked.
//
// No other job takes a run over. Both runs read and write the notes under the run lock, so a takeover and a resume
// cannot pass each other.

// changesCluster reports whether the task makes a change of which other machines have to know.
func (x *taskRun) changesCluster() bool { return x.isChange() && !x.t.Type.Independent }

// listTakeovers returns the runs that this change takes over, and whose takeover is not recorded yet.
func (x *taskRun) listTakeovers(ctx context.Context, look engine.Look) ([]string, error) {
	if !x.changesCluster() || x.past.TakenOverBy != nil {
		return nil, nil
	}
	notes := x.listNotes()
	ids := slices.Concat(x.past.Head.TakesOver, x.listRunsInVariable())
	unfinished := lists.Filter(notes, func(n Note) bool { return n.IsUnfinished() && x.isForeign(n.RunID) })
	if len(unfinished) > 0 && !x.aborting && x.past.End == nil {
		maskers, err := x.listMaskers(ctx, look)
		if err != nil {
			return nil, err
		}
		for _, n := range unfinished {
			if n.Job == digestJob(x.runner.program) || slices.Contains(maskers, n.RunID) {
				ids = append(ids, n.RunID)
			}
		}
	}
	return lists.Filter(lists.Union(ids), func(id string) bool {
		n, _ := findNote(notes, id)
		return n.TakenOverBy == nil && !lease.IsClosed(n)
	}), nil
}

// isForeign reports whether the state directory lacks a run.
func (r *runner) isForeign(runID string) bool {
	_, err := os.Lstat(filepath.Join(filepath.Dir(r.dir), runID))
	return err != nil
}

// listRunsInVariable returns the foreign runs that the variable "run" names. They need no note.
func (r *runner) listRunsInVariable() []string {
	in := lists.Find(r.program.Inputs, func(in engine.Input) bool { return in.Name == "run" })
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
	x.notes.mu.Lock()
	defer x.notes.mu.Unlock()
	if x.notes.book == nil || len(lists.Without(takesOver, x.notes.taken...)) == 0 {
		return false, nil
	}
	for isFirst := true; ; isFirst = false {
		busy := lease.ListBusy(ctx, x.env.Lease)
		if len(busy) == 0 {
			x.hasAwaitedCommands = ctx.Err() == nil
			return true, ctx.Err()
		}
		what := "a command of an earlier run is still running on " + prose.List(busy)
		if isFirst {
			x.emit(x.newEvent(TaskProgress, func(e *Event) { e.Message = what + "; waiting until it ends" }))
		}
		if err := x.waitUnlessStopped(ctx, 500*time.Millisecond); err != nil {
			return false, fmt.Errorf("%s; wait until the command has ended, or stop it on the host: %w", what, err)
		}
	}
}

// checkTakeovers refuses to take over a run that has been finished since the operator saw it.
func (r *runner) checkTakeovers(ids []string) error {
	for _, id := range ids {
		if !engine.IsRunID(id) || id == r.env.Identity.ID {
			return outcome.Errorf(ErrInput, "cannot take over %q: that is not the full ID of another run", id)
		}
		n, _ := findNote(r.listNotes(), id)
		if n.End == string(RunOK) {
			return outcome.Errorf(ErrDrift, "run %s has succeeded, so there is nothing to take over. Nothing was changed. To see the present state, run %s",
				id, advice.Inline("check"))
		}
	}
	return nil
}

// learnTakeover sets r.past.TakenOverBy from the notes and from the run's directory. Unless the run is to be closed,
// a takeover is an error.
func (r *runner) learnTakeover(record *Record, notes []Note, closes bool) error {
	id := record.Identity.ID
	if r.past.Head.Apart {
		return nil
	}
	by := cmp.Or(history.ReadTakeover(record.Dir), lease.FindTakeover(notes, id))
	r.past.TakenOverBy = by
	history.RememberTakeover(record.Dir, by)
	if by == nil || closes || r.past.End != nil { // of a closed run, resume only runs hooks
		return nil
	}
	return outcome.Errorf(ErrDrift, "run %s %s, so it cannot be resumed. Close it with %s, which undoes nothing and runs the open after tasks of its hooks",
		id, by, advice.Inline("abort", id))
}

// rememberTakeovers marks those runs of the state directory that were taken over.
func rememberTakeovers(stateDir string, notes []Note) {
	if stateDir == "" {
		return
	}
	for _, n := range notes {
		history.RememberTakeover(Folder(stateDir, n.RunID), n.TakenOverBy)
	}
}

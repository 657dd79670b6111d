package runs

import (
	"context"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/lease"
	"github.com/etcdplay/etcdplay/engine/internal/runnote"
	"github.com/etcdplay/etcdplay/engine/world"
)

// Note is what the hosts know of a run, which may be that of another machine.
type Note = lease.Note

// Takeover names the run that has taken another run over.
type Takeover = history.Takeover

// ReadNotes returns the notes that runs have left on the hosts of the members of p, newest first. It takes one round
// trip, and changes no host. A missing note proves nothing: its hosts may be down, or the run has written none.
// It uses env.Lease, and marks the runs of env.StateDir that were taken over: see Record.TakenOverBy.
func ReadNotes(ctx context.Context, p *engine.Program, env Env) []Note {
	notes := lease.ReadNotes(ctx, env.Lease, p, env.Identity)
	runnote.RememberTakeovers(env.StateDir, notes)
	return notes
}

// ListWitnesses returns what the notes have recorded of serving clusters.
func ListWitnesses(notes []Note) []world.Witness { return lease.ListWitnesses(notes) }

// openNotes begins to read the notes. plan is nil for a run that has none.
func (r *runner) openNotes(ctx context.Context, plan *Plan) {
	describe := func() Note {
		return readState(r, func(s *history.State) Note { return runnote.Describe(r.program, plan, s, &r.world.Cluster) })
	}
	r.notes = runnote.Open(ctx, runnote.Run{
		ID: r.env.Identity.ID, User: r.by, Began: r.began, StateDir: r.env.StateDir, Cluster: r.program.Cluster, Lease: r.env.Lease,
		Now: r.now, Describe: describe, Witness: r.findWitness, Say: r.say, Warn: r.warn,
	})
}

// findWitness is runnote.Run.Witness.
func (r *runner) findWitness(isEnd bool) *world.Witness {
	w := readState(r, func(s *history.State) *world.Witness {
		isTrusted := s.Replaced || (isEnd && !r.world.Cluster.MayBeRemoved())
		if !isTrusted {
			return nil
		}
		return r.world.Cluster.AsWitness()
	})
	if w != nil {
		w.Time = r.now().UTC()
	}
	return w
}

// refuseRemovedMembers keeps a run from beginning its changes on members that a recovery has removed.
func (c *change) refuseRemovedMembers(context.Context) (stageEnd, error) {
	needsCheck := func(s *history.State) bool { return !s.WasAnySent() && c.world.Cluster.MayBeRemoved() }
	if !c.changesCluster() || !readState(c.runner, needsCheck) {
		return nextStage, nil
	}
	return nextStage, c.notes.CheckNotRemoved(readState(c.runner, func(*history.State) world.Cluster { return c.world.Clone().Cluster }))
}

// endNote tells the hosts that the run has ended. end is a value of Note.End.
func (r *runner) endNote(ctx context.Context, end string) {
	r.notes.End(ctx, end, readState(r, (*history.State).WasAnySent))
}

// endNoteAfterFailure ends the note of a run that has stopped without leaving anything for others to finish.
func (r *runner) endNoteAfterFailure(ctx context.Context) {
	switch {
	case lease.Lost(r.env.Lease) != nil:
	case r.state.WayBack.State == history.WayBackDone:
		r.endNote(ctx, lease.RolledBack)
	case r.leavesNoChange():
		r.endNote(ctx, lease.Undone)
	}
}

// leavesNoChange reports whether the run has changed nothing, or rescues have followed all its changes. A rescue need
// not undo everything, so the cluster must then also have as many voters as before, all of them healthy.
func (r *runner) leavesNoChange() bool {
	own, hasNote := runnote.Find(r.notes.List(), r.env.Identity.ID)
	if !hasNote {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	hasChanged, mayRemain := r.state.SumUpChanges(func(name string) bool {
		return slices.ContainsFunc(r.env.Types, func(t *engine.Type) bool { return t.Name == name && t.Independent })
	})
	b := r.world.Cluster.Budget()
	isAsBefore := b.Voters == len(own.Voters) && b.Healthy == b.Voters && b.Learners == 0
	isRescueComplete := len(r.state.ListFailedCleanup())+len(r.state.ListSpared()) == 0 && !r.state.IsRescuing()
	return !hasChanged || (!mayRemain && isRescueComplete && isAsBefore)
}

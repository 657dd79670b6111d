package gather

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
	"github.com/etcdplay/etcdplay/tasks/internal/host/installed"
	"github.com/etcdplay/etcdplay/tasks/internal/host/keptsettings"
)

// forceDropIn is the file that force-new-cluster-v2 writes, and that start-member can remove.
const forceDropIn = "/98-force-new-cluster.conf"

// readNotes keeps the notes that say more than the run journals of this machine.
func (g *Reading) readNotes(ctx context.Context) {
	all := g.options.ReadNotes(ctx)
	g.witnesses = runs.ListWitnesses(all)
	g.notes = lists.Filter(all, func(n runs.Note) bool {
		if n.TakenOverBy != nil || g.look.StateDir == "" {
			return true
		}
		return n.End != "" || !g.hasJournal(n.RunID)
	})
}

// refreshNotes reads the notes again if a run seems to be left, since it may have ended during the wait for its run lock.
// It also does so for the mask of an unknown run, since the first reading does not wait for a slow login.
func (g *Reading) refreshNotes(ctx context.Context, working *runs.Holder) {
	hasUnknownMask := slices.ContainsFunc(g.Facts.Hosts, func(h *facts.Host) bool {
		hasNote := slices.ContainsFunc(g.notes, func(n runs.Note) bool { return n.RunID == h.HeldBy })
		return h.HeldBy != "" && !hasNote && g.Facts.FindRun(h.HeldBy) == nil
	})
	mayBeLeft := hasUnknownMask || slices.ContainsFunc(g.notes, runs.Note.IsUnfinished)
	if working == nil && mayBeLeft && g.options.ReadNotes != nil {
		g.readNotes(ctx)
	}
}

// hasJournal reports whether this machine has the current run journal of a run.
func (g *Reading) hasJournal(run string) bool {
	r, err := runs.OpenRun(g.look.StateDir, run)
	return err == nil && r.TakenOverBy == nil
}

// noteDamagedJournals marks the LeftRuns that were started on this machine, and cannot be resumed here.
func (g *Reading) noteDamagedJournals() {
	for i, left := range g.Facts.LeftRuns {
		_, err := runs.OpenRun(g.look.StateDir, left.ID)
		_, g.Facts.LeftRuns[i].IsDamaged = errors.AsType[*runs.DamagedError](err)
	}
}

// addNotes completes the runs of this machine with those that only the hosts know.
func addNotes(f *facts.Facts, notes []runs.Note) {
	for _, n := range notes {
		known := f.FindRun(n.RunID)
		hasMasked := slices.ContainsFunc(f.Hosts, func(h *facts.Host) bool { return h.HeldBy == n.RunID })
		run := facts.Run{ID: n.RunID, Playbook: n.Playbook, Succeeded: n.End == string(runs.RunOK), Rejoins: slices.Contains(n.TrueVars, "rejoin")}
		run.Intent = readIntent(n)
		switch {
		case known != nil && known.Going:
			known.Playbook = cmp.Or(known.Playbook, n.Playbook)
		case n.End == "" || n.TakenOverBy != nil:
			f.Runs = append(lists.Filter(f.Runs, func(r facts.Run) bool { return r.ID != n.RunID }), run)
			f.LeftRuns = append(f.LeftRuns, newLeftRun(n))
		case known == nil && hasMasked:
			f.Runs = append(f.Runs, run)
			f.EndedElsewhere = append(f.EndedElsewhere, n.RunID)
		}
	}
}

func newLeftRun(n runs.Note) facts.LeftRun {
	return facts.LeftRun{
		ID: n.RunID, Playbook: n.Playbook, User: n.User, Machine: n.Machine, Began: n.Started, Hosts: n.Members,
		HasHooks: n.HasHooks, HasSiteSteps: n.HasSiteSteps, IsTakenOver: n.TakenOverBy != nil, NewMembers: listNewMembers(n),
	}
}

// readIntent uses the name of the playbook only for what the note does not say.
func readIntent(n runs.Note) facts.Intent {
	planned := n.Intent
	guessed := facts.GuessIntent(n.Playbook, n.Members)
	if planned == nil {
		return guessed
	}
	in := facts.Intent{
		MasksForNow: planned.Restores || planned.UndoesRestore || planned.Forces, Starts: planned.Starts, Stops: planned.Stops,
		UndoesRestore: planned.UndoesRestore, Forces: planned.Forces, ChangesOnlyFiles: planned.ChangesOnlyFiles, Temporary: planned.Temporary,
	}
	if planned.IsPartial {
		in.MasksForNow = in.MasksForNow || guessed.MasksForNow
		in.ChangesOnlyFiles = guessed.ChangesOnlyFiles
		in.Temporary = lists.Union(in.Temporary, guessed.Temporary)
	}
	return in
}

// listNewMembers returns LeftRun.NewMembers.
func listNewMembers(n runs.Note) []string {
	if planned := n.Intent; planned != nil && !planned.IsPartial {
		buildsCluster := planned.Restores || planned.Forces
		if buildsCluster && len(planned.Stops) > 0 {
			return planned.Starts
		}
		return nil
	}
	switch n.Playbook {
	case "restore-v3", "recover-quorum-v3":
		return n.HostVars["hosts"]
	case "force-new-cluster-v2":
		return slices.Concat(n.HostVars["survivor"], n.HostVars["rejoin"])
	}
	return nil
}

// readLeftovers reads what the left runs have on each host. The notes of takeovers stay for long, so those runs cost
// a plain check of a healthy cluster nothing.
func (g *Reading) readLeftovers(ctx context.Context, lacksMembers bool) {
	f := &g.Facts
	matters := func(run facts.LeftRun) bool { return !run.IsTakenOver || lacksMembers || g.options.Hash }
	if !slices.ContainsFunc(f.LeftRuns, matters) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, stretch(suspectTimeout, g.options.Repetition))
	defer cancel()
	var all sync.WaitGroup
	for _, h := range g.hosts {
		if !h.WasRead() || !h.Start.Known || h.Manager != "" {
			continue
		}
		l := g.look
		l.Host, l.Cluster = h.reader, l.Cluster.On(h.Name)
		h.HasForceDropIn = strings.Contains(h.ForcesNew, forceDropIn) && strings.Contains(h.ForcesNew, "/run/systemd/")
		all.Go(func() { h.noteNotRead(ctx, facts.HostProbes, h.readKeptFiles(ctx, l)) })
		all.Go(func() {
			h.RestorePoints = lists.Filter([]string{h.HeldBy, h.RestoredBy}, func(run string) bool {
				return run != "" && provenance.MayHaveRestorePoint(ctx, l.Host, h.DataDir, run)
			})
		})
	}
	all.Wait()
}

func (h *hostReader) readKeptFiles(ctx context.Context, l engine.Look) error {
	ofFiles, settings, err := keptsettings.FindUnfinished(ctx, l)
	if err != nil {
		return err
	}
	ofBinary, err := installed.FindUnfinished(ctx, l)
	switch {
	case err != nil:
		return err
	case ofFiles != "":
		h.Leftovers = facts.Leftovers{Run: ofFiles, Settings: settings, HasBinary: ofBinary == ofFiles}
	case ofBinary != "":
		h.Leftovers = facts.Leftovers{Run: ofBinary, HasBinary: true}
	}
	return nil
}

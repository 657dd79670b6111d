package runnote

import (
	"cmp"
	"path/filepath"
	"slices"

	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/internal/lease"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// Find returns the note of a run.
func Find(notes []lease.Note, runID string) (lease.Note, bool) {
	i := slices.IndexFunc(notes, func(n lease.Note) bool { return n.RunID == runID })
	if i < 0 {
		return lease.Note{}, false
	}
	return notes[i], true
}

// FindTakeover returns the run that has taken over the run in dir, and marks that directory; nil if there is none.
func FindTakeover(dir string, notes []lease.Note) *history.Takeover {
	by := cmp.Or(history.ReadTakeover(dir), lease.FindTakeover(notes, filepath.Base(dir)), findLaterCopy(dir, notes))
	history.RememberTakeover(dir, by)
	return by
}

// KeepResumable leaves out the runs that the notes show as closed or taken over.
func KeepResumable(ids []string, notes []lease.Note) []string {
	return lists.Filter(lists.Union(ids), func(id string) bool {
		n, _ := Find(notes, id)
		return n.TakenOverBy == nil && !lease.IsClosed(n)
	})
}

// findLaterCopy returns a takeover if the hosts know of a later process of the open run in dir than its run journal does.
// A process records itself before it writes a note, so the run journal must be read after the notes.
func findLaterCopy(dir string, notes []lease.Note) *history.Takeover {
	n, _ := Find(notes, filepath.Base(dir))
	if n.Process < 2 {
		return nil
	}
	record, err := history.ReadBriefly(filepath.Dir(filepath.Dir(dir)), n.RunID)
	if err != nil {
		return nil
	}
	if isClosed(record) || record.Mirrored || len(record.Processes) >= n.Process { // fleet workers pass a mirrored journal on
		return nil
	}
	return &history.Takeover{RunID: n.RunID, User: n.User, Machine: n.Machine, Playbook: n.Playbook, IsCopy: true}
}

// RememberTakeovers marks those runs of the state directory that were taken over.
func RememberTakeovers(stateDir string, notes []lease.Note) {
	if stateDir == "" {
		return
	}
	for _, n := range notes {
		dir := history.Folder(stateDir, n.RunID)
		history.RememberTakeover(dir, cmp.Or(n.TakenOverBy, findLaterCopy(dir, notes)))
	}
}

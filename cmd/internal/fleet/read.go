package fleet

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// Summary is a fleet run in a list.
type Summary struct {
	ID       string    `json:"id"`
	Created  time.Time `json:"created"`
	Playbook string    `json:"playbook"`
	State    State     `json:"state"`
	Clusters string    `json:"clusters"` // see Tally
}

// Summarize returns the fleet run for a list.
func (f *Fleet) Summarize() Summary {
	return Summary{ID: f.ID, Created: f.Created, Playbook: f.Name, State: f.State(), Clusters: Tally(f.Clusters)}
}

// MostListed is how many fleet runs a list has.
const MostListed = 50

// List returns the newest fleet runs on this machine, without dry runs.
func List(stateDir string) (list []Summary, err error) {
	entries, err := os.ReadDir(Folder(stateDir, ""))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, engine.Tag(err, runs.ErrState)
	}
	for i := len(entries) - 1; i >= 0 && len(list) < MostListed; i-- {
		id := entries[i].Name()
		switch f, err := Read(stateDir, id); {
		case errors.Is(err, runs.ErrInput): // the folder has only the logs of a worker
		case err != nil:
			created := engine.TimeOfID(id) // the zero time sorts last
			list = append(list, Summary{ID: id, Created: created, State: State(runs.RunUnreadable)})
		case !f.Dry:
			list = append(list, f.Summarize())
		}
	}
	SortNewestFirst(list)
	return list, nil
}

// SortNewestFirst sorts a list.
func SortNewestFirst(list []Summary) {
	slices.SortFunc(list, func(a, b Summary) int { return b.Created.Compare(a.Created) })
}

// Read returns a fleet run on this machine. The state of an unfinished cluster comes from the journal of
// its run. The error wraps runs.ErrInput if there is no such fleet run.
func Read(stateDir, id string) (*Fleet, error) {
	dir := Folder(stateDir, id)
	isAttended := journal.InUse(dir) // first, since its process may end meanwhile
	payloads, err := journal.Read(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, engine.Tag(fmt.Errorf("fleet run %s: %w", id, err), runs.ErrState)
	}
	f, err := replayJournal(id, payloads)
	if err != nil {
		return nil, err
	}
	f.IsUnattended = !isAttended
	if f.IsUnattended {
		f.Pause = f.State() == Paused // else the pause is still to come
		for i, c := range f.Clusters {
			f.Clusters[i].Outcome, f.Clusters[i].Ended = readOutcome(stateDir, c)
		}
	}
	f.AddProgress(stateDir)
	return f, nil
}

func replayJournal(id string, payloads []json.RawMessage) (*Fleet, error) {
	var first firstLine
	if len(payloads) == 0 || json.Unmarshal(payloads[0], &first) != nil || first.Fleet == nil {
		return nil, engine.Tag(fmt.Errorf("there is no fleet run %s on this machine; for a fleet run on Temporal workers, pass --temporal ADDRESS", id), runs.ErrInput)
	}
	for _, payload := range payloads[1:] {
		var e Event
		if err := json.Unmarshal(payload, &e); err != nil {
			return nil, engine.Tag(fmt.Errorf("fleet run %s: %w", id, err), runs.ErrState)
		}
		first.Fleet.Apply(e)
	}
	return first.Fleet, nil
}

// readOutcome returns the state of a cluster while no process drives the fleet run. The cluster's run may
// have outlived that process, or a person may have resumed it with etcdplay resume.
func readOutcome(stateDir string, c Cluster) (o Outcome, ended time.Time) {
	if c.State.IsFinal() || c.IsUnwell {
		return c.Outcome, c.Ended
	}
	r := &runs.Record{}
	if c.Run != "" {
		found, _ := runs.OpenRun(stateDir, c.Run) // the next attempt reports why it cannot be read
		r = cmp.Or(found, r)
	}
	switch {
	case r.State == runs.RunOK:
		o = Outcome{State: OK, Run: c.Run}
		o.AddBaseline(r)
		return o, r.Ended
	case r.State == runs.RunGoing:
		return Outcome{State: Running, Run: c.Run}, r.Ended
	case c.State != Running:
		return c.Outcome, c.Ended
	case r.State == runs.RunFailed, r.State == runs.RunRefused:
		return RecordedFailure(r), r.Ended
	}
	return Outcome{State: Interrupted, Run: c.Run, Exit: runs.ExitInterrupted, Note: "its process died"}, r.Ended
}

// RecordedFailure returns the outcome of a run that has failed or was refused.
func RecordedFailure(r *runs.Record) Outcome {
	o := Outcome{State: Failed, Run: r.Identity.ID, Exit: runs.ExitFailed, Note: strings.TrimPrefix(r.Failure.Address+": "+r.Failure.Message, ": ")}
	if r.State == runs.RunRefused {
		o.Exit = runs.ExitRefused
	}
	return o
}

// Planning is the note of a cluster before its first task.
const Planning = "planning"

// AddProgress sets the note of each running cluster to the task that its run is at.
func (f *Fleet) AddProgress(stateDir string) {
	for i, c := range f.Clusters {
		if c.State == Running {
			payloads, _ := journal.Read(runs.Folder(stateDir, c.Run)) // there may be none yet
			f.Clusters[i].Note = cmp.Or(DescribeProgress(payloads...), Planning)
		}
	}
}

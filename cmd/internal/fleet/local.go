package fleet

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/journal"
	"github.com/etcdplay/etcdplay/engine/runs"
)

// Local is a fleet run that this process drives, without Temporal. Its journal has the initial Fleet and
// the events. These say which run belongs to which cluster. Each run has a journal of its own.
type Local struct {
	stateDir string
	journal  *journal.Journal

	mu    sync.Mutex
	fleet *Fleet
}

// firstLine is the first line of the journal. All other lines are events.
type firstLine struct {
	V     int    `json:"v"`
	Fleet *Fleet `json:"fleet"`
}

// stopName is the file that another process creates in the fleet run's folder to stop it.
const stopName = "stop"

// Create records a new fleet run. The caller closes it.
func Create(stateDir string, f *Fleet) (*Local, error) {
	j, err := journal.Create(Folder(stateDir, f.ID))
	if err != nil {
		return nil, engine.Tag(err, runs.ErrState)
	}
	if err := j.Append(firstLine{journal.Version, f}); err != nil {
		return nil, engine.Tag(errors.Join(err, j.Close()), runs.ErrState)
	}
	return &Local{stateDir: stateDir, journal: j, fleet: f.Clone()}, nil
}

// ErrMoved means that somebody else has resumed the fleet run first.
var ErrMoved = engine.Tag(errors.New("somebody else has resumed the fleet run meanwhile; etcdplay fleet status shows its state"), runs.ErrDrift)

// Resume records a decision about a fleet run. The caller closes it.
func Resume(stateDir, id string, d Decision) (*Local, error) {
	j, payloads, _, err := journal.Open(Folder(stateDir, id))
	if errors.Is(err, journal.ErrLocked) {
		return nil, ErrMoved
	}
	if err != nil {
		return nil, engine.Tag(err, runs.ErrState)
	}
	l := &Local{stateDir: stateDir, journal: j}
	l.fleet, err = replayJournal(id, payloads)
	if err == nil && l.fleet.Resumes != d.Resumes {
		err = ErrMoved
	}
	if err == nil {
		err = l.recordDecision(d)
	}
	if err != nil {
		return nil, errors.Join(err, j.Close())
	}
	return l, nil
}

func (l *Local) recordDecision(d Decision) error {
	if err := os.Remove(filepath.Join(Folder(l.stateDir, l.fleet.ID), stopName)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return engine.Tag(err, runs.ErrState)
	}
	// Record the decision first, and then the runs that succeeded while no process drove the fleet run.
	// In the other order, the decision could approve a pause after the canary that nobody has seen.
	before := l.Fleet()
	err := l.record(Event{At: time.Now(), Decision: &d})
	for _, c := range before.Clusters {
		if o, ended := readOutcome(l.stateDir, c); o.State == OK && c.State != OK {
			err = l.record(Event{At: ended, Cluster: c.Name, Outcome: &o})
		}
	}
	return err
}

// Stop asks the process that drives a fleet run to begin no further cluster.
func Stop(stateDir, id string) error {
	return os.WriteFile(filepath.Join(Folder(stateDir, id), stopName), nil, 0o600)
}

// record applies an event and writes it to the journal. After an error no cluster may be begun, and every
// later call fails too.
func (l *Local) record(e Event) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.fleet.Apply(e)
	if err := l.journal.Append(e); err != nil {
		return engine.Tag(fmt.Errorf("fleet run %s: %w", l.fleet.ID, err), runs.ErrState)
	}
	return nil
}

// Fleet returns a copy of the present state. It may be called during Run.
func (l *Local) Fleet() *Fleet {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.fleet.Clone()
}

// Run goes through the waves until all is done or a person is needed. After the end of ctx it begins no
// further cluster, and waits for the others. changed is called after each event.
func (l *Local) Run(ctx context.Context, r *Runner, in Inputs, changed func()) (err error) {
	ended := make(chan Event)
	running, stopFile := 0, filepath.Join(Folder(l.stateDir, l.Fleet().ID), stopName)
	mustStop := func() bool {
		_, err := os.Stat(stopFile)
		return err == nil || ctx.Err() != nil
	}
	for {
		f := l.Fleet()
		next, gate := f.Next(), f.NextGate()
		switch {
		case mustStop() && !f.IsStopped:
			err = l.record(Event{At: time.Now(), Stop: true})
		case next != nil && err == nil:
			err = l.record(next.Begin(time.Now()))
			if err == nil {
				running++
				go func() { ended <- l.runJob(ctx, r, f.NewJob(next, in)) }()
			}
		case gate != nil && err == nil && time.Now().Before(gate.Until):
			engine.Sleep(ctx, min(time.Until(gate.Until), 250*time.Millisecond)) // then look for the file that stops it
			continue
		case gate != nil && err == nil:
			if unwell := r.Recheck(ctx, f.NewRecheck(gate, in)); !mustStop() { // else it is out of date when the wave begins
				err = l.record(Event{At: time.Now(), Passage: &Passage{Wave: gate.Wave, Unwell: unwell}})
			}
		case running > 0:
			running--
			err = l.record(<-ended)
		default:
			return err
		}
		changed()
	}
}

func (l *Local) runJob(ctx context.Context, r *Runner, job Job) Event {
	o := r.Run(ctx, job, Keeper{Begin: func(run string) error {
		return l.record(Event{At: time.Now(), Cluster: job.Cluster, Outcome: &Outcome{State: Running, Run: run}})
	}})
	return Event{At: time.Now(), Cluster: job.Cluster, Outcome: &o}
}

// Close releases the fleet run.
func (l *Local) Close() {
	if l.fleet.State().IsFinal() {
		_ = l.journal.Append(map[string]string{"t": "end"}) // it only gives up the journal's reserve
	}
	_ = l.journal.Close() // every event is on disk already
}

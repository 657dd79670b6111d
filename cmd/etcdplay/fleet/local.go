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

// Local is a fleet run whose waves this process goes through. Its journal has the beginning and the
// events. It says which run belongs to which cluster; what a run has done is in the run's own.
type Local struct {
	stateDir string
	journal  *journal.Journal

	mu    sync.Mutex
	fleet *Fleet
}

// firstLine is that of the journal. All others are events.
type firstLine struct {
	V     int    `json:"v"`
	Fleet *Fleet `json:"fleet"`
}

// stopName is a file in the folder by which another process stops the fleet run.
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

// ErrMoved says that a fleet run is no longer as the person who resumes it has seen it.
var ErrMoved = engine.Tag(errors.New("somebody else has resumed the fleet run meanwhile; etcdplay fleet status shows how it stands"), runs.ErrDrift)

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
	if l.fleet, err = foldJournal(id, payloads); err == nil && l.fleet.Resumes != d.Resumes {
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
	// Runs that have ended well by themselves come after the decision: it must not approve a pause that
	// nobody has seen.
	before := l.Fleet()
	err := l.record(Event{At: time.Now(), Decision: &d})
	for _, c := range before.Clusters {
		if o, ended := readOutcome(l.stateDir, c); o.State == OK && c.State != OK {
			err = l.record(Event{At: ended, Cluster: c.Name, Outcome: &o})
		}
	}
	return err
}

// Stop has the process of a fleet run begin no further cluster.
func Stop(stateDir, id string) error {
	return os.WriteFile(filepath.Join(Folder(stateDir, id), stopName), nil, 0o600)
}

// record applies an event. After an error, which every later call returns too, nothing more may be begun.
func (l *Local) record(e Event) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.fleet.Apply(e)
	if err := l.journal.Append(e); err != nil {
		return engine.Tag(fmt.Errorf("fleet run %s: %w", l.fleet.ID, err), runs.ErrState)
	}
	return nil
}

// Fleet returns how it stands. It may be called during Run.
func (l *Local) Fleet() *Fleet {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.fleet.Clone()
}

// Run goes through the waves until all is done or a person is needed. After the end of ctx it begins no
// further cluster, and waits for the others. changed is called after each event.
func (l *Local) Run(ctx context.Context, r *Runner, in Inputs, changed func()) (err error) {
	ended := make(chan Event)
	for running := 0; ; changed() {
		f := l.Fleet()
		next := f.Next()
		_, noStop := os.Stat(filepath.Join(Folder(l.stateDir, f.ID), stopName))
		switch {
		case !f.IsStopped && (ctx.Err() != nil || noStop == nil):
			err = l.record(Event{At: time.Now(), Stop: true})
		case next != nil && err == nil:
			if err = l.record(next.Begin(time.Now())); err == nil {
				running++
				go func() { ended <- l.runJob(ctx, r, f.NewJob(next, in)) }()
			}
		case running > 0:
			running--
			err = l.record(<-ended)
		default:
			return err
		}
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

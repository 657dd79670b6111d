// Package recorder records every revision of a cluster as segments, for a continuous backup. It must not know how
// destinations store files, nor how a backup is taken. Begin reading at Run, then follow.go.
//
// A chain never has a wrong history, for these reasons:
//
//   - Each revision of etcd has at least one event, so a revision that the watch leaves out is noticed.
//   - After each break, the watch begins at the last recorded revision, whose events must be the same again.
//   - A part is stored before the position that includes it, and is sent only after that. So a crash repeats work,
//     but no destination ever gets two different parts with one number.
//
// Whatever cannot be proved ends the chain. The next one needs a new backup, and the time between them is a gap.
package recorder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"filippo.io/age"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// Options say what to record, and where.
type Options struct {
	// Dir is the recorder's own directory, with its position and the parts that are not stored or merged yet.
	Dir     string
	Version string // of etcdplay
	// Look returns the access to the cluster for one connection, and the function that ends it.
	Look         func(ctx context.Context) (l engine.Look, release func(), err error)
	Destinations []Destination
	// TakeBackup stores a backup in the destinations. The recording goes on meanwhile.
	TakeBackup func(ctx context.Context) error
	// Report gets what an operator should know, from several goroutines.
	Report func(Event)

	Pace Pace             // the zero value means the usual one
	Now  func() time.Time // the wall clock; nil means time.Now
}

// Destination keeps segments.
type Destination struct {
	Name       string
	Recipients []age.Recipient // none if it is not encrypted
	Store      func(ctx context.Context, n segment.Name, content []byte) error
	Remove     func(ctx context.Context, n segment.Name) error
	List       func(ctx context.Context) ([]segment.Name, []segment.Base, error)
	// ReadWitnesses returns those of its backups, as far as they can be read. It may be nil.
	ReadWitnesses func(ctx context.Context) []world.Witness
	// Verify reads a backup and the chain's segments with later revisions, and describes the damage; "" if it finds none.
	// The error is for files that could not be read. It may pass over unchanged files that it has read within maxAge.
	// If Verify is nil, only the names of files are checked.
	Verify func(ctx context.Context, c segment.Chain, b segment.Base, maxAge time.Duration) (damage string, err error)
}

// Pace says how often the recorder does what.
type Pace struct {
	Seal  time.Duration // stores the revisions that have arrived
	Idle  time.Duration // stores a part without revisions, which proves that there were none
	Probe time.Duration // asks for the cluster's revision; also the pause before another attempt
	Users time.Duration // looks for changes of users and members
	Audit time.Duration // checks that the destinations can restore the chain
	// Patience is how long something has to fail until that is reported. Elections and restarts take less.
	Patience time.Duration
	// Merge is how many parts become one segment, so that a destination has few files.
	Merge int
}

// usualPace loses at most 15 seconds, and stores less than one object a minute while nothing is written.
var usualPace = Pace{
	Seal: 10 * time.Second, Idle: 61 * time.Second, Probe: time.Second, Users: 30 * time.Second, Audit: time.Hour,
	Patience: time.Minute, Merge: 360,
}

// Event is something that has happened.
type Event struct {
	Level Level
	Text  string // a sentence without its full stop
}

// Level says who needs an Event.
type Level int

const (
	Detail    Level = iota // for the log
	Problem                // writes are not protected, or a gap has opened: somebody should be notified
	Recovered              // a Problem has ended
	Working                // each destination has its first segment since the start
)

// recorder has what lasts longer than one connection.
type recorder struct {
	Options
	spool     *spool
	clock     clock
	uploaders []*uploader
	backups   *backups

	hasSealed atomic.Bool  // a part, since the start
	working   atomic.Int64 // how many destinations have got that part

	sealed    time.Time // when the last part was; zero at the start, so that the first is due at once
	endpoints []string  // of the members that were seen last
	watched   string    // the ID of the member that was watched last
	avoided   string    // the ID of the member whose watch has failed last
	diverged  []string  // the IDs of the members that have not continued the chain, since the last one that has
	nextHash  time.Time
	isSparing bool // the last hash was left out, because clients would have noticed it
	leases    leases
	obstacle  obstacle // zero while revisions arrive
	dissent   string   // the members whose hash was reported as wrong last
	breach    *breach  // why the next connection has to begin a new chain; nil if nothing is known
}

// Run records until ctx ends, and then stores what it has. It returns an error only if it cannot begin.
func Run(ctx context.Context, o Options) error {
	o.Pace = cmp.Or(o.Pace, choosePace())
	if o.Now == nil {
		o.Now = time.Now
	}
	s, err := openSpool(o.Dir, o.Destinations)
	if err != nil {
		return err
	}
	defer s.close()
	r := &recorder{Options: o, spool: s, clock: newClock(o.Now), leases: newLeases()}
	r.backups = newBackups(r)
	var helpers sync.WaitGroup
	for _, d := range o.Destinations {
		u := newUploader(r, d)
		r.uploaders = append(r.uploaders, u)
		helpers.Go(func() { u.run(ctx) })
	}
	helpers.Go(func() { r.backups.run(ctx) })
	trouble := r.watchTrouble("the cluster is not being recorded", "the cluster is being recorded again")
	for ctx.Err() == nil {
		err := r.connectAndFollow(ctx, trouble.end)
		if !errors.Is(err, errMoved) && ctx.Err() == nil {
			trouble.note(err)
			engine.Sleep(ctx, o.Pace.Probe)
		}
	}
	helpers.Wait()
	r.storeRest(ctx)
	return nil
}

// storeRest gives the destinations a moment to take the last part. What they do not take is sent after the next start.
func (r *recorder) storeRest(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
	defer cancel()
	var all sync.WaitGroup
	for _, u := range r.uploaders {
		all.Go(func() {
			if err := u.storePending(ctx); err != nil {
				r.report(Problem, "the last segments were not stored in %s, and wait in %s: %v", u.Name, r.Dir, err)
			}
		})
	}
	all.Wait()
}

func (r *recorder) report(level Level, format string, args ...any) {
	r.Report(Event{level, fmt.Sprintf(format, args...)})
}

// trouble reports a failure that lasts, once, and then its end. It is for one goroutine.
type trouble struct {
	*recorder
	failing, working string
	since            time.Time // zero while nothing fails
	last             string
	isReported       bool
}

func (r *recorder) watchTrouble(failing, working string) *trouble {
	return &trouble{recorder: r, failing: failing, working: working}
}

func (t *trouble) note(err error) {
	if t.since.IsZero() {
		t.since = time.Now()
	}
	switch {
	case !t.isReported && time.Since(t.since) >= t.Pace.Patience:
		t.isReported = true
		t.report(Problem, "%s, for %s now: %v", t.failing, time.Since(t.since).Round(time.Second), err)
	case err.Error() != t.last:
		t.report(Detail, "%s: %v; trying again", t.failing, err)
	}
	t.last = err.Error()
}

func (t *trouble) end() {
	switch {
	case t.isReported:
		t.report(Recovered, "%s", t.working)
	case !t.since.IsZero():
		t.report(Detail, "%s", t.working)
	}
	t.since, t.last, t.isReported = time.Time{}, "", false
}

// wake lets the goroutine that waits on a channel with room for one value go on.
func wake(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

package recorder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// mostPartBytes is the compressed size at which a part is stored before its time.
const mostPartBytes = 2 << 20

// following records one watch. Only the goroutine of run touches its fields. The others send it what they have read.
type following struct {
	*recorder
	member      member
	survey      *examine.Session // the newest
	watch       *watch
	onRecording func()

	stored position // as the spool has it
	next   position // with what has arrived since
	part   *segment.Writer
	// hasRecords says that the part has a revision or a lease. Other records can wait for the next part that is due.
	hasRecords bool
	isAudited  bool // the destinations were asked for the backup of this chain

	resumed  probe   // the first of this watch
	isProven bool    // the revision stored.Last has come again, with the same events
	probes   []probe // that have seen a revision which has not arrived
	stalled  int     // how many of them came without progress
	events   int64   // of the watch, at the last probe
	// The first and the last revision of the part that the member has read from its database for the watch, and not sent as
	// they were written; zero if there is none.
	firstLate, lastLate int64

	results chan func() error
	tasks   sync.WaitGroup
	hashing hashing
}

// follow returns why it cannot go on. What has arrived by then is stored.
func (r *recorder) follow(ctx context.Context, l engine.Look, m member, now probe, onRecording func()) error {
	f := &following{
		recorder: r, member: m, survey: m.session, onRecording: onRecording, stored: r.spool.read(), part: segment.NewWriter(),
		resumed: now, results: make(chan func() error),
	}
	f.next = f.stored
	clear(r.leases.asked)                                     // their records may have been in a part that was given up
	if began := r.clock.now(); began.Before(f.stored.Until) { // the clock was set back while the recorder was stopped
		f.moveClock(began)
	}
	watching, stop := context.WithCancel(ctx)
	f.startWatch(watching)
	f.tasks.Go(func() { f.probeRegularly(watching) })
	f.tasks.Go(func() { f.watchUsers(watching, l) })
	f.tasks.Go(func() { f.watchForRecovery(watching, l) })
	f.tasks.Go(func() { f.readLeases(watching) })
	err := f.run(watching)
	stop()
	f.tasks.Wait()
	f.noteInterruptedHash()
	err = f.judgeEnd(ctx, err)
	if errors.Is(err, errUnsealed) || !f.hasRecords {
		return err
	}
	return errors.Join(f.seal(context.WithoutCancel(ctx)), err)
}

// judgeEnd returns a breach if the error of a watch means that its chain cannot go on, and else that error.
func (f *following) judgeEnd(ctx context.Context, err error) error {
	wasWaiting := f.watch.isCreated.Load() && len(f.probes) > 0
	switch {
	case errors.Is(err, rpctypes.ErrCompacted):
		return breach{segment.Compacted, "the watch was overtaken"}
	case !wasWaiting, errors.As(err, new(breach)), errors.Is(err, errMoved):
		return err
	}
	return f.obstacle.note(f.next.Last+1, err, errors.Is(err, errWatch) && f.member.isServing(ctx))
}

// errWatch is in an error of the watch itself, unlike one of a probe or of the recorder's disk.
var errWatch = errors.New("the watch has failed")

// errUnsealed is in the error of a part that was given up. The next watch reads its revisions again, if it can.
var errUnsealed = errors.New("the part was not stored")

func (f *following) run(ctx context.Context) error {
	tick := time.NewTicker(f.Pace.Probe / 4)
	defer tick.Stop()
	err := f.noteProbe(f.resumed)
	for err == nil {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case apply := <-f.results:
			err = apply()
		case <-tick.C:
		}
		if err == nil && f.isDue() {
			err = f.seal(ctx)
			f.startHash(ctx)
		}
	}
	return err
}

// hand has the goroutine of run call apply. It reports false if that has ended.
func (f *following) hand(ctx context.Context, apply func() error) bool {
	select {
	case f.results <- apply:
		return true
	case <-ctx.Done():
		return false
	}
}

func (f *following) fail(ctx context.Context, err error) { f.hand(ctx, func() error { return err }) }

func (f *following) startWatch(ctx context.Context) {
	f.watch = &watch{member: f.member, from: f.stored.Last, isFragmented: f.obstacle.needsFragments}
	mayBeginAtObstacle := f.stored.Cause == segment.Unrecordable && f.stored.Events == (fingerprint{})
	if mayBeginAtObstacle { // the chain has no revision yet, so there is nothing to compare
		f.watch.from++
		f.isProven = true
	}
	f.watch.take = func(r *revision) error {
		f.hand(ctx, func() error { return f.takeRevision(r) })
		return ctx.Err()
	}
	f.tasks.Go(func() { f.fail(ctx, engine.Tag(f.watch.run(ctx), errWatch)) })
}

func (f *following) takeRevision(r *revision) error {
	if !f.isProven {
		if err := f.proveHistory(r); err != nil {
			return err
		}
	}
	switch {
	case r.number <= f.next.Last: // older releases of etcd may send a revision twice
	case r.number > f.next.Last+1:
		return breach{segment.Compacted, fmt.Sprintf("the watch went from revision %d to %d", f.next.Last, r.number)}
	case r.isTooLarge:
		return breach{segment.Unrecordable, fmt.Sprintf("revision %d is larger than %s even when compressed", r.number, size.Format(mostRevisionBytes))}
	default:
		f.addRevision(r)
	}
	return nil
}

// proveHistory compares the first revision of a watch with the last one that is recorded.
func (f *following) proveHistory(first *revision) error {
	recorded, again := f.stored.Events, fingerprint{}
	if first.number == f.stored.Last {
		again = first.fingerprint()
	}
	mayLackDeletions := f.resumed.oldest == f.stored.Last
	switch {
	case recorded == (fingerprint{}): // the chain begins here
		f.next.Events = again
	case again == recorded, mayLackDeletions && again.Puts == recorded.Puts:
	default:
		return breach{segment.OtherHistory, fmt.Sprintf("revision %d has other changes than were recorded", f.stored.Last)}
	}
	f.isProven = true
	f.settleProbes()
	return nil
}

func (f *following) addRevision(r *revision) {
	arrived := f.clock.now()
	times := segment.Revision{Number: r.number, NotBefore: f.next.Seen.UnixNano(), Arrived: arrived.UnixNano()}
	f.part.Add(segment.AppendNumbers(nil, segment.RevisionKind, times))
	r.moveTo(f.part)
	f.obstacle = obstacle{}
	isBehind := len(f.probes) > 1 // it has not reached a revision that the cluster had a whole pause ago
	if isBehind || r.number <= f.resumed.revision {
		f.firstLate, f.lastLate = cmp.Or(f.firstLate, r.number), r.number
	}
	f.next.Last, f.next.Until, f.next.Events, f.hasRecords, f.stalled = r.number, arrived, r.fingerprint(), true, 0
	f.leases.want(r.leases)
	f.settleProbes()
}

// settleProbes takes in the probes whose revision has arrived.
func (f *following) settleProbes() {
	for len(f.probes) > 0 && f.probes[0].revision <= f.next.Last {
		p := f.probes[0]
		f.probes = slices.Delete(f.probes, 0, 1)
		if at := f.clock.at(p.at); at.After(f.next.Seen) {
			f.next.Seen = at
		}
		if f.next.Seen.After(f.next.Until) {
			f.next.Until = f.next.Seen
		}
		if p.oldest > max(f.next.Compacted, 1) {
			f.next.Compacted = p.oldest
			f.part.Add(segment.AppendNumbers(nil, segment.CompactionKind, segment.Compaction{Revision: p.oldest, Since: p.since}))
		}
		f.diverged = nil
		f.onRecording()
	}
}

func (f *following) isDue() bool {
	since := time.Since(f.sealed)
	switch {
	case f.awaitsProof():
		return false
	case f.stored.Part == 0, f.part.Size() >= mostPartBytes, f.clock.findJump() != 0:
		return true
	case f.hasRecords:
		return since >= f.Pace.Seal
	}
	return since >= f.Pace.Idle && f.next.Until.After(f.stored.Until)
}

// awaitsProof reports whether the watch has yet to send the revision at which it began. It never will if that has no
// events: it is the first, or a compaction has removed them.
func (f *following) awaitsProof() bool {
	hasEvents := f.resumed.oldest < f.stored.Last || f.stored.Events.Puts != ""
	return !f.isProven && hasEvents
}

// seal stores the part in the spool, and begins the next one.
func (f *following) seal(ctx context.Context) error {
	if err := f.checkLateRevisions(ctx); err != nil {
		return errors.Join(err, errUnsealed)
	}
	h := segment.Header{
		Etcdplay: f.Version, Chain: f.stored.Chain, Number: f.stored.Part + 1,
		After: f.stored.Last, Last: f.next.Last, From: f.stored.Until, Until: f.next.Until,
	}
	f.next.Part = h.Number
	compressed, parts := f.part.Finish(), map[string][]byte{}
	for _, d := range f.Destinations {
		content, err := segment.Seal(h, compressed, d.Recipients)
		if err != nil {
			return engine.Tag(err, errUnsealed)
		}
		parts[filepath.Join(f.spool.locate(d.Name), h.Name().String())] = content
	}
	err := f.spool.update(parts, func(p *position) {
		f.next.Users, f.next.OwesBackup = p.Users, p.OwesBackup // other goroutines set these
		*p = f.next
	})
	if err != nil {
		return engine.Tag(err, errUnsealed)
	}
	f.stored, f.hasRecords, f.sealed, f.firstLate = f.next, false, time.Now(), 0
	f.hasSealed.Store(true)
	for _, u := range f.uploaders {
		wake(u.hasPart)
	}
	f.backups.noteRevision(f.stored.Last)
	if !f.isAudited {
		f.isAudited = true
		wake(f.backups.audit)
	}
	if jump := f.clock.findJump(); jump != 0 {
		f.report(Problem, "the clock of this machine has jumped by %s after revision %d. Restoring to a revision is not affected, but a time near the jump is ambiguous",
			jump.Round(time.Second), f.next.Last)
		f.clock = newClock(f.Now)
		f.moveClock(f.clock.now())
	}
	return nil
}

// moveClock lets the next part begin at another time than the last one has ended, which is how a jump is stored.
func (f *following) moveClock(now time.Time) {
	f.next.Seen = now.Add(f.next.Seen.Sub(f.stored.Until))
	f.stored.Until, f.next.Until = now, now
}

// checkLateRevisions refuses revisions that a compaction may have met while the watch caught up. Before 3.4.36 and 3.5.18,
// etcd then sends the compaction's revision without its deletions, and no error.
func (f *following) checkLateRevisions(ctx context.Context) error {
	if f.firstLate == 0 || !f.member.mayDropDeletions() {
		return nil
	}
	oldest, err := f.member.findOldest(ctx, f.firstLate-1, f.lastLate)
	wasMet := err == nil && oldest >= f.firstLate
	if wasMet {
		return breach{segment.Compacted, "the cluster was compacted while the watch caught up, and this version of etcd may then leave out deletions"}
	}
	return nil // a member that does not answer may be lost, and these revisions with it. A restore checks them again
}

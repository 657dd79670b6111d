package heavy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"google.golang.org/grpc/status"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/progress"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
)

// This file compares members without HashKV: each host sums up the snapshot of its member, all at the same time. That
// delays no write. Reading the keys by ranges would not either, but etcd exits at a row that it cannot decode. Reading
// the database into the page cache before a hash needs the host, and does not help a member with millions of keys or a
// starved processor.

// ErrNoHarmlessWay says that a hash would pause the members for long, and that their snapshots could not be compared.
var ErrNoHarmlessWay = errors.New("the members cannot be compared without a pause")

// A comparison judges the time that it needs after a tenth of the time that it has, but within these limits.
const (
	sampleTime    = 2 * time.Second
	longestSample = 30 * time.Second
)

const sayInterval = 2 * time.Second

// snapshotComparison is the state of compareSnapshots.
type snapshotComparison struct {
	*comparer
	result *Comparison
	sound  map[string]*dbrows.Digest // by member ID; they are intact, and have the revision

	downloads   turn // the next fields belong to the download whose turn it is
	begun, said time.Time
	done, total int64 // bytes of the downloads; done has the finished ones
}

// compareSnapshots begins again if a compaction has overtaken it. The second try has all the time until the next one.
func (k *comparer) compareSnapshots(ctx context.Context) (*Comparison, error) {
	h, err := k.compareNewMembers(ctx, k.recallDigests())
	if errors.Is(err, errCompactedMeanwhile) {
		k.Saved = nil
		return k.compareSnapshotsOnce(ctx, nil)
	}
	return h, err
}

// compareNewMembers spares the members that an earlier comparison has found equal. It reads one of them again as a
// witness if they have no digests, or if clients have written since: a digest says nothing about later rows.
func (k *comparer) compareNewMembers(ctx context.Context, known map[string]*dbrows.Digest) (*Comparison, error) {
	wasCompared := func(m world.Member) bool { _, isKnown := known[m.ID]; return isKnown }
	witness := lists.Find(k.readable, wasCompared)
	hasAllRows := func(d *dbrows.Digest) bool { return d != nil && d.Revision >= k.newComparison().Revision }
	if witness == nil || hasAllRows(known[witness.ID]) {
		return k.compareSnapshotsOnce(ctx, known)
	}
	few := *k
	few.readable = lists.Filter(k.readable, func(m world.Member) bool { return !wasCompared(m) || m.ID == witness.ID })
	h, err := few.compareSnapshotsOnce(ctx, nil)
	if !h.AreAnswersEqual() { // only all members can tell which one is wrong
		return k.compareSnapshotsOnce(ctx, nil)
	}
	if sum, wasRead := h.By[witness.ID]; wasRead {
		for id := range known {
			h.add(id, sum)
			h.Digests[id] = h.Digests[witness.ID]
		}
	}
	return h, err
}

// compareSnapshotsOnce takes the digests that are known, which have one revision.
func (k *comparer) compareSnapshotsOnce(ctx context.Context, known map[string]*dbrows.Digest) (*Comparison, error) {
	c := &snapshotComparison{comparer: k, result: k.newComparison(), sound: map[string]*dbrows.Digest{}, downloads: newTurn()}
	c.result.Method, c.result.Digests = OfSnapshots, map[string]*dbrows.Digest{}
	for id, d := range known {
		c.sound[id], c.result.Digests[id], c.result.Revision = d, d, d.Revision
	}
	defer k.say("")
	err := c.run(ctx, lists.Filter(k.readable, func(m world.Member) bool { return known[m.ID] == nil }))
	var compacted int64
	for _, d := range c.sound {
		compacted = max(compacted, d.Report.Compacted)
	}
	for id, d := range c.sound {
		c.result.add(id, Sum{Hash: d.Sum(compacted)})
	}
	err = cmp.Or(err, c.judgeDamage())
	return c.result, k.explainUnfinished(c.result, err)
}

// judgeDamage makes outliers of the damaged members. Without an intact database beside them, nothing was compared.
func (c *snapshotComparison) judgeDamage() error {
	for _, m := range c.readable {
		var damage *dbrows.Damage
		if d := c.result.Digests[m.ID]; d != nil {
			damage = d.Damage
		}
		switch {
		case damage == nil:
		case len(c.sound) == 0:
			return fmt.Errorf("the database of %s is damaged (%s), and no member has an intact one", c.cluster.UniqueLabel(m), describeDamage(damage))
		default:
			c.result.add(m.ID, Sum{Damage: describeDamage(damage)})
		}
	}
	return nil
}

func describeDamage(d *dbrows.Damage) string { return cmp.Or(d.Reason, "it "+string(d.Verdict)) }

// reading is the result of one member.
type reading struct {
	*dbrows.Digest
	err error
}

// run goes on without a member that fails, unless the cause concerns all members.
func (c *snapshotComparison) run(ctx context.Context, members []world.Member) (failed error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	for _, m := range members {
		c.extend(progress.AtSlowRate(2 * m.Size))
		if !c.prefersHost(m) {
			c.total += m.Size
		}
	}
	switch {
	case len(c.sound) > 0 || len(members) == 0:
	case c.Saved != nil:
		c.result.Revision = c.Saved.Revision
	default: // the later the revision, the later a compaction reaches it
		revision, _ := c.ReadRevision(ctx, members[0]) // the next request reports the error
		c.result.Revision = max(c.result.Revision, revision)
	}
	sayWork := func(context.Context) {
		c.say("comparing the members by their snapshots of %s", size.Format(LargestInUse(members)))
	}
	sayWork(ctx)
	all := make([]reading, len(members))
	var onHosts sync.WaitGroup
	for i, m := range members {
		if c.prefersHost(m) {
			onHosts.Go(func() { all[i] = c.readMember(ctx, m, cancel) })
		}
	}
	for i, m := range members {
		if !c.prefersHost(m) {
			all[i] = c.readMember(ctx, m, cancel)
		}
	}
	stopSaying := progress.CallEvery(ctx, sayInterval, sayWork) // a host reports no progress
	onHosts.Wait()
	stopSaying()
	for i, got := range all {
		if err := cmp.Or(got.err, c.take(members[i], got)); err != nil {
			failed = cmp.Or(failed, engine.Tag(errors.New(status.Convert(err).Message()), err))
			if errors.Is(err, errCompactedMeanwhile) {
				cancel(engine.Tag(err, ErrNoHarmlessWay))
			}
		}
	}
	if failed != nil {
		return cmp.Or(context.Cause(ctx), failed)
	}
	return nil
}

var errCompactedMeanwhile = errors.New("the history was compacted beyond the revision of the comparison meanwhile")

// readMember calls giveUp if the other members need not be read either.
func (c *snapshotComparison) readMember(ctx context.Context, m world.Member, giveUp context.CancelCauseFunc) (got reading) {
	if s := c.Saved; s != nil && s.MemberID == m.ID && s.Revision == c.result.Revision {
		if got.Digest, got.err = s.readDigest(ctx); got.err == nil { // a resumed run may no longer have the file
			return got
		}
	}
	if _, got.err = c.ReadRevision(ctx, m); got.err == nil { // the member then has all that the others had before
		got.Digest, got.err = c.readDigest(ctx, m, c.result.Revision, c.downloads.queue(c.downloadInTime(m, giveUp)))
	}
	switch {
	case errors.Is(got.err, conn.ErrNotPermitted):
		giveUp(got.err)
	case IsSnapshotRefused(got.err):
		giveUp(engine.Tag(got.err, ErrNoHarmlessWay))
	}
	return got
}

// downloadInTime calls giveUp if the downloads cannot end in the time that is left.
func (c *snapshotComparison) downloadInTime(m world.Member, giveUp context.CancelCauseFunc) download {
	return func(ctx context.Context, transfer func(context.Context, Progress) error) error {
		if c.prefersHost(m) { // its host has failed
			c.total += m.Size
		}
		if c.begun.IsZero() {
			c.begun = time.Now()
		}
		defer func() { c.done += m.Size }()
		return transfer(ctx, func(done, _ int64) {
			if err := c.noteProgress(ctx, m, done); err != nil {
				giveUp(err)
			}
		})
	}
}

// take adds the digest of a member that was read.
func (c *snapshotComparison) take(m world.Member, got reading) error {
	switch {
	case got.err != nil:
		return nil
	case got.Damage != nil: // see judgeDamage
	case got.Report.Last < c.result.Revision:
		c.result.add(m.ID, Sum{Behind: true})
	case got.Report.Compacted > c.result.Revision:
		return errCompactedMeanwhile
	default:
		c.sound[m.ID] = got.Digest
	}
	c.result.Digests[m.ID] = got.Digest
	return nil
}

// noteProgress takes how many bytes of a member's snapshot have arrived. It returns an error if the rest cannot be read
// in the time that is left, since it would only load the members.
func (c *snapshotComparison) noteProgress(ctx context.Context, m world.Member, received int64) error {
	done, took := min(c.done+received, c.total), time.Since(c.begun)
	if c.Look.Progress != nil {
		c.Look.Progress(done, c.total)
	}
	if time.Since(c.said) >= time.Second {
		c.said = time.Now()
		c.say("comparing the members by their snapshots: reading %s of %s", size.Format(m.Size), c.cluster.UniqueLabel(m))
		c.extend(progress.AtSlowRate(m.Size))
	}
	deadline, isLimited := ctx.Deadline()
	if !isLimited || c.Look.Extend != nil {
		return nil
	}
	needed := time.Duration(float64(took) * float64(c.total-done) / float64(max(done, 1)))
	isSampled := took > min(max(deadline.Sub(c.begun)/10, sampleTime), longestSample)
	if isSampled && needed > time.Until(deadline) {
		return fmt.Errorf("that takes about %s more, and the time is too short", prose.Duration(needed.Round(time.Second)))
	}
	return nil
}

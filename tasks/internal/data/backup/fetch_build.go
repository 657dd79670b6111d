package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/scratch"
	"github.com/etcdplay/etcdplay/tasks/internal/data/fetchdir"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rebuild"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
	"github.com/etcdplay/etcdplay/tasks/internal/step/memo"
)

// This file builds the snapshot of a moment: it follows the routes of fetch_target.go until one works.

// built describes a snapshot that was built from a backup and its segments. With these, it can be built again.
type built struct {
	Chain    segment.Chain `json:"chain"`
	LastPart int64         `json:"last_part"`
	Revision int64         `json:"revision"`
	Time     time.Time     `json:"time"` // at which the recorder got that revision

	Snapshot      Sum   `json:"snapshot"`
	Keys          int64 `json:"keys"`
	Verified      int64 `json:"verified"` // as in rebuild.Answer
	UnknownLeases int   `json:"unknown_leases"`
	// Mismatch is the warning for keys that do not have a recorded hash. It is among the doubts too.
	Mismatch string `json:"mismatch,omitempty"`
	// At is the value of at that chooses this moment again.
	At string `json:"at,omitempty"`
}

// fetchMoment returns the snapshot that the argument at asks for.
func (s fetchSources) fetchMoment(ctx context.Context) (f Fetched, err error) {
	m, err := ParseMoment(s.args.At)
	if err != nil {
		return f, err
	}
	unlisted := cmp.Or(s.unlistedSegments, s.unlisted)
	t, err := s.chooseTarget(m)
	switch {
	case err != nil:
		s.unlisted = unlisted
		return f, s.explain(ctx, err)
	case len(t.routes) == 0:
		f, err = s.fetchChosen(ctx, t.backup)
	default:
		f, err = s.build(ctx, t)
	}
	switch {
	case err != nil && unlisted != nil:
		return f, fmt.Errorf("%w. Not searched: %s", err, OneLine(unlisted))
	case err != nil:
		return f, err
	case m.isLatest() && f.Built == nil && s.unlistedSegments != nil:
		f.Doubts = append(f.Doubts, "later revisions may be recorded in a destination that was not searched: "+OneLine(unlisted))
	case unlisted != nil:
		f.Notes = append(f.Notes, "not searched: "+OneLine(unlisted))
	}
	if len(f.Doubts) > 0 && !s.args.AllowDoubts {
		return f, fmt.Errorf("%s would be revision %d, but %s. Set allow_doubts, and have the operator confirm the result doubts",
			s.args.At, f.AsSnapshot().Revision, strings.Join(f.Doubts, "; "))
	}
	return f, nil
}

// buildAgain builds the snapshot of a plan, whose file is gone.
func (s fetchSources) buildAgain(ctx context.Context, planned Fetched) (Fetched, error) {
	end := goal{Revision: planned.Built.Revision, lastPart: planned.Built.LastPart}
	way := route{chain: planned.Built.Chain, bases: []segment.Base{planned.AsBase()}, goal: end, allowsMismatch: planned.Built.Mismatch != ""}
	f, err := s.build(ctx, target{routes: []route{way}})
	if err != nil {
		return Fetched{}, err
	}
	if f.Built.Snapshot != planned.Built.Snapshot {
		_ = os.Remove(f.Path) // or Tidy does it
		return Fetched{}, fmt.Errorf("the snapshot of revision %d differs from the one in the plan, because backup %s or its segments have changed; start a new run", end.Revision, f.Name)
	}
	return planned, nil
}

// build returns the snapshot of the first route that works. One that contradicts a recorded hash is the last resort.
func (s fetchSources) build(ctx context.Context, t target) (Fetched, error) {
	var failures []error
	for _, way := range t.routes {
		f, failed := s.follow(ctx, way)
		failures = append(failures, failed...)
		if f != nil {
			f.Notes = append(f.Notes, lists.Map(failures, func(err error) string { return "not used: " + OneLine(err) })...)
			return *f, nil
		}
	}
	if best := findBestMismatch(failures); best != nil {
		best.way.allowsMismatch = true
		return s.buildFrom(ctx, best.way, best.base)
	}
	lastGood := s.findLastGood(ctx, failures, t.shorter)
	text := OneLine(errors.Join(failures[:min(len(failures), mostFailuresShown)]...))
	switch {
	case ctx.Err() != nil:
		return Fetched{}, ctx.Err()
	case lastGood.Revision == 0:
		return Fetched{}, fmt.Errorf("%s. %s lists the backups, which can be restored by their names", text, advice.Inline("backups"))
	}
	return Fetched{}, fmt.Errorf("%s. The last good moment is %s", text, s.offer(lastGood))
}

const mostFailuresShown = 3

// mostMismatches is how many backups are tried that turn out to be of another history than the segments. Each costs a
// download and a build, and after several the fault is that of the segments.
const mostMismatches = 3

// follow returns the snapshot from the first base that works, or nil, and the errors of the others that were tried.
func (s fetchSources) follow(ctx context.Context, way route) (_ *Fetched, failures []error) {
	mismatches := 0
	for _, base := range way.bases {
		f, err := s.buildFrom(ctx, way, base)
		if err == nil {
			return &f, failures
		}
		failures = append(failures, err)
		failed, ok := errors.AsType[*onhost.Error](err)
		isOtherHistory := ok && failed.Code == rebuild.CodeOtherHistory
		if isOtherHistory || errors.As(err, new(*hashMismatch)) {
			mismatches++
		}
		_, isBroken := errors.AsType[*brokenChain](err) // an earlier backup needs the same segments
		if isBroken || mismatches == mostMismatches || ctx.Err() != nil {
			break
		}
	}
	return nil, failures
}

// findLastGood returns the highest revision that the failed attempts or a shorter route reach; zero if none does.
func (s fetchSources) findLastGood(ctx context.Context, failures []error, shorter []route) (last edge) {
	noteBreaks := func(failures []error) {
		for _, err := range failures {
			if broken, ok := errors.AsType[*brokenChain](err); ok && broken.lastGood.Revision > last.Revision {
				last = broken.lastGood
			}
		}
	}
	noteBreaks(failures)
	for _, way := range shorter {
		if way.goal.Revision <= last.Revision {
			continue
		}
		f, failed := s.follow(ctx, way)
		noteBreaks(failed)
		if f != nil {
			_ = os.Remove(f.Path) // or Tidy does it
			last = edge{Moment{f.Built.Revision, f.Built.Time}, f.Name}
		}
	}
	return last
}

// brokenChain is the error for segments that cannot be read up to the goal.
type brokenChain struct {
	lastGood edge
	why      string
}

func (e *brokenChain) Error() string {
	return fmt.Sprintf("the recording cannot be read after revision %d: %s", e.lastGood.Revision, e.why)
}

// buildFrom leaves only the snapshot. The decrypted backup and records are removed.
func (s fetchSources) buildFrom(ctx context.Context, way route, base segment.Base) (Fetched, error) {
	work, err := scratch.New(string(s.dir), "building")
	if err != nil {
		return Fetched{}, err
	}
	defer work.Close() // or Tidy does it
	f, err := s.fetchBase(ctx, base, fetchDir(work.Path))
	if err != nil {
		return Fetched{}, err
	}
	f.Notes = slices.Concat(way.notes, f.Notes)
	f.Doubts = slices.Clone(way.doubts)
	q := rebuild.Request{Snapshot: f.Path, Records: filepath.Join(work.Path, "records"), To: filepath.Join(work.Path, "built.db")}
	ends, err := s.fetchRecords(ctx, way, &f, q.Records)
	if err != nil {
		return Fetched{}, err
	}
	if err := s.dir.CheckSpace(s.look, f.Snapshot.Size); err != nil {
		return Fetched{}, err
	}
	q.Revision = f.Built.Revision
	s.look.Say("building the snapshot of revision %d", q.Revision)
	var a rebuild.Answer
	if err := onhost.Here(ctx, rebuild.Verb, q, &a); err != nil {
		return Fetched{}, fmt.Errorf("revision %d cannot be built from backup %s: %w", q.Revision, base.Name, err)
	}
	if a.Mismatch != 0 {
		mismatch := &hashMismatch{way: way, base: base, revision: a.Mismatch, verified: Moment{a.Verified, ends[a.Verified]}}
		if !way.allowsMismatch {
			return Fetched{}, mismatch
		}
		f.Built.Mismatch = s.describeMismatch(mismatch)
		f.Doubts = append(f.Doubts, f.Built.Mismatch)
	}
	f.Built.Snapshot = Sum{Size: a.Size, SHA256: a.SHA256}
	f.Built.Keys, f.Built.Verified, f.Built.UnknownLeases = a.Keys, a.Verified, a.UnknownLeases
	f.Path = filepath.Join(string(s.dir), fmt.Sprintf("%s.%d.db", base.Name, q.Revision))
	if err := fetchdir.Hold(s.look.Kept, f.Path); err != nil {
		return f, err
	}
	if err := os.Rename(q.To, f.Path); err != nil {
		return f, err
	}
	memo.Put(s.look.Kept, memo.Stamp(ctx, nil, f.Path), memo.SHA256(a.SHA256))
	return f, nil
}

// fetchBase loads a backup into work, unless another task has fetched it.
func (s fetchSources) fetchBase(ctx context.Context, base segment.Base, work fetchDir) (Fetched, error) {
	c, err := chooseNamed(s.backups, base.Name)
	if err != nil {
		return Fetched{}, err
	}
	if s.dir.has(ctx, s.look, c.Copies[0]) {
		return s.dir.fetch(ctx, s.look, s.places, c)
	}
	return work.fetch(ctx, s.look, s.places, c)
}

// fetchRecords writes the records that follow the backup of f to a new file, and adds what it has found to f.
// It returns the ends of the collector.
func (s fetchSources) fetchRecords(ctx context.Context, way route, f *Fetched, path string) (ends map[int64]time.Time, err error) {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return nil, err
	}
	s.look.Say("loading the segments after revision %d", f.Revision)
	c := newCollector(way.goal, f.AsBase(), file)
	r := partReader{look: s.look, places: s.places, copies: s.copies, chain: way.chain, take: c.take, reached: f.Revision}
	defer r.close()
	err = r.read(ctx)
	if err = cmp.Or(err, file.Close()); err != nil {
		return nil, fmt.Errorf("backup %s cannot be continued: %w", f.Name, err)
	}
	problems := lists.Map(r.problems, OneLine)
	if !c.isReached {
		why := cmp.Or(strings.Join(problems, "; "), fmt.Sprintf("the next segment of chain %s is missing", way.chain.ID))
		return nil, &brokenChain{edge{c.found, f.Name}, why}
	}
	for _, problem := range problems {
		f.Notes = append(f.Notes, "not needed, or read from another copy: "+problem)
	}
	if isOnlyWaiting(r.copies, way.chain, c.found.Revision) {
		f.Notes = append(f.Notes, "the last segments are in no destination yet, and were read from the recorder's directory on this machine")
	}
	if doubt := c.describeUnsure(); doubt != "" {
		f.Doubts = append(f.Doubts, doubt)
	}
	f.Built = &built{Chain: way.chain, LastPart: r.lastPart, Revision: c.found.Revision, Time: c.found.Time}
	f.Built.At = s.pinMoment(way, c.found.Revision)
	return c.ends, nil
}

// ListFacts returns what a built snapshot is made of, how far it is proved, and what it lacks.
func (f Fetched) ListFacts() []engine.Detail {
	facts := []engine.Detail{
		{Name: "base", Value: "backup " + f.Describe() + ", from " + f.Place},
		{Name: "verified", Value: f.Built.describeProof()},
		{Name: "not recorded", Value: "users, roles and alarms are those of the base backup, taken " + ShowTime(f.Taken)},
	}
	if f.Built.UnknownLeases > 0 {
		text := fmt.Sprintf("the TTL of %s was not recorded, and is set to %d seconds", prose.Count(f.Built.UnknownLeases, "lease"), rebuild.UnknownTTL)
		facts = append(facts, engine.Detail{Name: "leases", Value: text})
	}
	return facts
}

func (b built) describeProof() string {
	proof := fmt.Sprintf("the keys have the HashKV that the cluster had at revision %d", b.Verified)
	switch {
	case b.Mismatch != "":
		return "the keys do not have the recorded HashKV"
	case b.Verified == 0:
		return "no recorded HashKV could be compared; only the order of revisions and versions was checked"
	case b.Verified < b.Revision:
		return proof + "; after that, the order of revisions and versions was checked"
	}
	return proof
}

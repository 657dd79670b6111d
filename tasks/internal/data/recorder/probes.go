package recorder

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// This file reads what a watch does not carry: times, compactions, the TTLs of leases, users and members.

// probe is what the cluster had at one moment. Any later revision was written after that moment.
type probe struct {
	at       time.Time // with a monotonic reading
	revision int64
	oldest   int64 // the revision of the last compaction; 1 without one
	since    int64 // the revision of the probe before it, which had not seen that compaction
}

func (f *following) probeRegularly(ctx context.Context) {
	for last := f.resumed; engine.Sleep(ctx, f.Pace.Probe); {
		p, err := f.readProbe(ctx, last)
		switch {
		case err == nil, errors.Is(err, errCompactedAhead):
			last = p
			f.hand(ctx, func() error { return f.noteProbe(p) })
		case time.Since(p.at) < requestTimeout, !f.isClusterBusy(ctx, last):
			f.fail(ctx, err)
			return
		}
	}
}

func (f *following) readProbe(ctx context.Context, last probe) (p probe, err error) {
	p = probe{at: time.Now(), since: last.revision}
	p.revision, err = f.member.readRevision(ctx)
	switch {
	case err != nil:
		return p, err
	case p.revision < last.revision: // the watch has its own connection, which may not have noticed a restore
		return p, fmt.Errorf("its revision went back from %d to %d", last.revision, p.revision)
	}
	p.oldest, err = f.member.findOldest(ctx, last.oldest, p.revision)
	return p, err
}

// isClusterBusy reports whether the watch is kept although a probe has timed out. While the members apply a large
// deletion, none of them answers. Afterwards the watch gets it from memory, and a new one would need the database.
func (f *following) isClusterBusy(ctx context.Context, last probe) bool {
	if time.Since(last.at) > f.Pace.Patience/2 {
		return false
	}
	others := lists.Filter(rankMembers(f.member.session, ""), func(m member) bool { return m.ID != f.member.ID })
	serving := lists.MapParallel(others, func(m member) bool { return m.isServing(ctx) })
	return !slices.Contains(serving, true)
}

// noteProbe ends a watch that lags or hangs. The next connection decides whether the chain can go on.
func (f *following) noteProbe(p probe) error {
	f.probes = append(f.probes, p)
	if !f.awaitsProof() {
		f.settleProbes()
	}
	if events := f.watch.events.Load(); events > f.events {
		f.events, f.stalled = events, 0
	}
	if len(f.probes) == 0 {
		f.stalled, f.obstacle = 0, obstacle{}
		if f.watch.isFragmented { // it has caught up, and must not meet a large deletion
			return errMoved
		}
		return nil
	}
	f.stalled++
	switch {
	case p.revision-f.next.Last > mostBehind:
		return fmt.Errorf("the watch is at revision %d, and the cluster at %d", f.next.Last, p.revision)
	case f.stalled <= f.obstacle.patience() || time.Since(f.probes[0].at) < requestTimeout:
		return nil
	case f.awaitsProof() && f.resumed.oldest == f.stored.Last && p.revision == f.stored.Last:
		return breach{segment.OtherHistory, fmt.Sprintf("revision %d has no changes any more", f.stored.Last)}
	}
	return engine.Tag(fmt.Errorf("the watch has sent nothing after revision %d, and the cluster is at %d", f.next.Last, p.revision), errWatch)
}

// mostLeases is how many leases wait for a question, and how many are remembered as asked.
const mostLeases = 50000

// leases has the leases whose TTL is to be recorded.
type leases struct {
	waiting chan int64
	asked   map[int64]bool
}

func newLeases() leases { return leases{make(chan int64, mostLeases), map[int64]bool{}} }

// want never blocks. A restore gives a lease that was not asked for a short TTL.
func (l leases) want(ids []int64) {
	for _, id := range ids {
		if len(l.asked) == mostLeases {
			clear(l.asked)
		}
		if !l.asked[id] {
			l.asked[id] = l.enqueue(id)
		}
	}
}

// enqueue reports false if too many leases wait.
func (l leases) enqueue(id int64) bool {
	select {
	case l.waiting <- id:
		return true
	default:
		return false
	}
}

func (f *following) readLeases(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case id := <-f.leases.waiting:
			if !f.recordLease(ctx, id) {
				f.leases.enqueue(id) // for the next watch
				return
			}
		}
	}
}

// recordLease reports false if the watch has ended first. The leader answers the question, so an election delays it.
func (f *following) recordLease(ctx context.Context, id int64) bool {
	ttl, err := f.member.readTTL(ctx, id)
	for err != nil {
		if !engine.Sleep(ctx, f.Pace.Probe) {
			return false
		}
		ttl, err = f.member.readTTL(ctx, id)
	}
	return ttl <= 0 || f.hand(ctx, func() error {
		f.part.Add(segment.AppendNumbers(nil, segment.LeaseKind, segment.Lease{ID: id, TTL: ttl}))
		f.hasRecords = true
		return nil
	})
}

// watchUsers has a backup taken when users or roles change. Its survey also shows changes of the members.
func (f *following) watchUsers(ctx context.Context, l engine.Look) {
	for current := f.member; ; {
		if users, err := current.readUsers(ctx); err == nil { // a failure that lasts also ends the watch
			f.hand(ctx, func() error { return f.noteUsers(users) })
		}
		for isNew := false; !isNew; {
			if !engine.Sleep(ctx, f.Pace.Users) {
				return
			}
			l.Cluster.Endpoints = listEndpoints(current.session)
			session, err := examine.OpenSession(ctx, l)
			if isNew = err == nil && session.Cluster.ID == f.member.session.Cluster.ID; isNew {
				current.session = session
			}
		}
		f.hand(ctx, func() error { return f.noteMembers(current.session) })
	}
}

func (f *following) noteUsers(users string) error {
	if f.spool.read().Users == users {
		return nil
	}
	defer wake(f.backups.audit)
	return f.spool.update(nil, func(p *position) { p.OwesBackup, p.Users = p.OwesBackup || p.Users != "", users })
}

// noteMembers moves the watch away from a member that has become the leader.
func (f *following) noteMembers(s *examine.Session) error {
	f.survey, f.endpoints, f.avoided = s, listEndpoints(s), ""
	f.backups.noteRelease(&s.Cluster)
	better, err := chooseMember(s, "")
	if err == nil && s.Cluster.Leader == f.member.ID && better.ID != f.member.ID {
		return errMoved
	}
	return nil
}

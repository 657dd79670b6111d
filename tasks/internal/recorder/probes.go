package recorder

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/etcd"
	"github.com/etcdplay/etcdplay/tasks/internal/segment"
)

// This file reads what a watch does not carry: times, compactions, the TTLs of leases, hashes, users and members.

// probe is what the cluster had at one moment. Any later revision was written after that moment.
type probe struct {
	at       time.Time // with a monotonic reading
	revision int64
	oldest   int64 // the revision of the last compaction; 1 without one
	since    int64 // the revision of the probe before it, which had not seen that compaction
}

func (f *following) probeRegularly(ctx context.Context) {
	for last := f.resumed; engine.Sleep(ctx, f.Pace.Probe); {
		p := probe{at: time.Now(), since: last.revision}
		var err error
		if p.revision, err = f.member.readRevision(ctx); err == nil {
			p.oldest, err = f.member.findOldest(ctx, last.oldest, p.revision)
		}
		if err != nil && !errors.Is(err, errCompactedAhead) {
			f.fail(ctx, err)
			return
		}
		last = p
		f.hand(ctx, func() error { return f.noteProbe(p) })
	}
}

// noteProbe ends a watch that lags or hangs. The next connection decides whether the chain can go on.
func (f *following) noteProbe(p probe) error {
	f.probes = append(f.probes, p)
	if !f.awaitsProof() {
		f.settleProbes()
	}
	if len(f.probes) == 0 {
		f.stalled = 0
		return nil
	}
	f.stalled++
	switch {
	case p.revision-f.next.Last > mostBehind:
		return fmt.Errorf("the watch is at revision %d, and the cluster at %d", f.next.Last, p.revision)
	case f.stalled <= stallPatience || time.Since(f.probes[0].at) < requestTimeout:
		return nil
	case f.awaitsProof() && f.resumed.oldest == f.stored.Last:
		return breach{segment.OtherHistory, fmt.Sprintf("revision %d has no changes any more", f.stored.Last)}
	}
	return fmt.Errorf("the watch has sent nothing after revision %d, and the cluster is at %d", f.next.Last, p.revision)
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

// hashing is the state of the last hash of a watch.
type hashing struct {
	revision  int64
	isRunning bool
}

// A hash makes the member read all keys. So the pause after it is a thousand times as long as it took, within these limits.
const (
	hashPauseFactor  = 1000
	longestHashPause = time.Hour
)

// startHash asks for the hash of the last stored revision, if one is due.
func (f *following) startHash(ctx context.Context) {
	revision := f.stored.Last
	if f.hashing.isRunning || revision == f.hashing.revision || time.Now().Before(f.nextHash) {
		return
	}
	f.hashing.isRunning = true
	f.tasks.Go(func() {
		began := time.Now()
		hash, err := f.member.readHash(ctx, revision)
		pause := min(hashPauseFactor*time.Since(began), longestHashPause)
		f.hand(ctx, func() error {
			f.hashing, f.nextHash = hashing{revision: revision}, time.Now().Add(pause)
			if err == nil { // else it was compacted, or the member has failed, which a probe notices
				f.part.Add(segment.AppendNumbers(nil, segment.HashKind, hash))
			}
			return nil
		})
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
			session, err := etcd.OpenSession(ctx, l)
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
func (f *following) noteMembers(s *etcd.Session) error {
	f.endpoints, f.avoided = listEndpoints(s), ""
	better, err := chooseMember(s, "")
	if err == nil && s.Cluster.Leader == f.member.ID && better.ID != f.member.ID {
		return errMoved
	}
	return nil
}

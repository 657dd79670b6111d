package recorder

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/heavy"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// hashing is the state of the last hash of a watch.
type hashing struct {
	revision int64
	began    time.Time // zero unless it is running
}

// A hash makes a member read all keys. So the pause after it is a thousand times as long as it took, within this limit.
const (
	hashPauseFactor  = 1000
	longestHashPause = time.Hour
	sparingPause     = 10 * time.Minute // after a hash was left out
)

// startHash asks for the hash of the last stored revision, if one is due.
func (f *following) startHash(ctx context.Context) {
	revision, survey := f.stored.Last, f.survey
	isRunning := !f.hashing.began.IsZero()
	if isRunning || revision == f.hashing.revision || time.Now().Before(f.nextHash) {
		return
	}
	f.hashing = hashing{revision, time.Now()}
	f.tasks.Go(func() {
		v := collectHashes(ctx, survey, revision)
		f.hand(ctx, func() error {
			f.noteVote(v)
			return nil
		})
	})
}

func (f *following) noteVote(v vote) {
	f.pauseHashes(v.longest)
	hash, isAgreed := v.findAgreed()
	if isAgreed { // else it was compacted, or members have failed or were spared
		f.part.Add(segment.AppendNumbers(nil, segment.HashKind, hash))
	}
	f.noteSparing(v.hasSpared && !isAgreed)
	dissent := strings.Join(v.listDissenting(), " and ")
	if dissent != "" && dissent != f.dissent {
		f.dissent = dissent
		f.report(Problem, "no other member has the HashKV of %s at revision %d, so a member's data may be corrupt. Run %s",
			dissent, f.hashing.revision, advice.Inline("check", "--hash"))
	}
}

// noteSparing takes whether a hash was left out for the sake of the members' clients, and reports when that begins.
func (f *following) noteSparing(isSparing bool) {
	if isSparing {
		f.nextHash = time.Now().Add(sparingPause)
	}
	if isSparing && !f.isSparing {
		f.report(Detail, "no HashKV is recorded, because computing it would delay the members' clients. "+
			"The recording continues, but a restore cannot verify the revisions from %d on against a hash", f.hashing.revision)
	}
	f.isSparing = isSparing
}

// noteInterruptedHash keeps the next watch from beginning the same work again at once.
func (f *following) noteInterruptedHash() {
	if !f.hashing.began.IsZero() {
		f.pauseHashes(time.Since(f.hashing.began))
	}
}

func (f *following) pauseHashes(took time.Duration) {
	f.hashing.began = time.Time{}
	f.nextHash = time.Now().Add(min(hashPauseFactor*took, longestHashPause))
}

// vote has the hashes that members have reported for one revision.
type vote struct {
	needed  int // how many must be equal
	ballots []ballot
	longest time.Duration // that one member took
	// hasSpared says that a member was not asked, because its clients would notice the hash.
	hasSpared bool
}

type ballot struct {
	member
	hash segment.Hash
}

// collectHashes asks one member after another until two agree, since a corrupt member's hash would make an intact
// recording look wrong. The leader is asked last.
func collectHashes(ctx context.Context, s *examine.Session, revision int64) vote {
	voters := lists.Count(s.Cluster.Members, func(m world.Member) bool { return !m.Learner })
	v := vote{needed: min(voters, 2)}
	members := rankMembers(s, "")
	if len(members) < v.needed {
		return v
	}
	for _, m := range members {
		if !m.isServing(ctx) { // this also waits until it has the revision
			continue
		}
		began := time.Now()
		hash, err := m.readHash(ctx, revision)
		v.longest = max(v.longest, time.Since(began))
		switch {
		case err == nil:
			v.ballots = append(v.ballots, ballot{m, hash})
		case errors.Is(err, heavy.ErrLongPause):
			v.hasSpared = true
		}
		if _, isAgreed := v.findAgreed(); isAgreed {
			break
		}
	}
	return v
}

func (v vote) count(hash segment.Hash) int {
	return lists.Count(v.ballots, func(b ballot) bool { return b.hash == hash })
}

func (v vote) findAgreed() (hash segment.Hash, isAgreed bool) {
	for _, b := range v.ballots {
		if v.count(b.hash) >= v.needed {
			return b.hash, true
		}
	}
	return hash, false
}

// listDissenting names the members whose hash no other confirms, and another contradicts. Hashes can be compared only
// after the same compaction, and some releases of etcd hash deletions differently.
func (v vote) listDissenting() (labels []string) {
	for _, b := range v.ballots {
		isContradicted := slices.ContainsFunc(v.ballots, func(other ballot) bool {
			isComparable := other.hash.Compacted == b.hash.Compacted && other.Version == b.Version
			return isComparable && other.hash != b.hash
		})
		if isContradicted && v.count(b.hash) == 1 {
			labels = append(labels, b.Label())
		}
	}
	return labels
}

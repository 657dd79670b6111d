//go:build !companion

package assemble

import (
	"fmt"
	"maps"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/entries"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage/internal/pages"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
)

// unknownTTL is the TTL in seconds of a lease whose entry is lost. It leaves the lease's owner time to come back.
const unknownTTL = 3600

// buckets is all of a database but its rows.
type buckets map[string]pages.Bucket

func hasAuth(root *pages.Root) bool {
	auth, _ := root.Read(dbrows.AuthBucket) // it is empty then
	return dbrows.IsEnabled(auth[dbrows.EnabledEntry])
}

// readAuth returns empty buckets unless all three are intact.
func readAuth(root *pages.Root) (all buckets, isIntact bool) {
	all = buckets{}
	for _, name := range []string{dbrows.AuthBucket, dbrows.UserBucket, dbrows.RoleBucket} {
		if all[name], isIntact = root.Read(name); !isIntact {
			return buckets{dbrows.AuthBucket: {}, dbrows.UserBucket: {}, dbrows.RoleBucket: {}}, false
		}
	}
	return all, true
}

// chooseRoot returns the newest root whose users are not newer than an index, and the index of their last change. With
// newer users, etcd would silently refuse the earlier requests. The root is nil if there is none.
func (j *job) chooseRoot(span *entries.Span, index uint64) (root *pages.Root, changed uint64) {
	for _, r := range j.file.Roots {
		if r.Index+1 < span.First {
			break
		}
		applied := r.Index
		for r.Term == 0 && span.Has(applied+1) && span.At(applied+1).Kind&entries.Writes == 0 {
			applied++ // etcd 3.4 may store its index only with the next row
		}
		changed = 0
		for _, s := range j.wal.Spans {
			for i := range s.Select(entries.Auth, span.First-1, applied) {
				changed = i
			}
		}
		if changed > index {
			continue
		}
		if _, isIntact := readAuth(r); isIntact {
			return r, changed
		}
	}
	return nil, 0
}

func nameLease(id int64) string { return string(dbrows.EncodeNumber(uint64(id))) }

// encodeLease returns a leasepb.Lease.
func encodeLease(id, ttl int64) (b []byte) {
	for i, number := range []int64{id, ttl} {
		b = protowire.AppendTag(b, protowire.Number(1+i), protowire.VarintType)
		b = protowire.AppendVarint(b, uint64(number))
	}
	return b
}

// leaseSet is the leases at the moment of a base. A put fails without its lease, and a revocation then deletes nothing.
type leaseSet struct {
	bucket  pages.Bucket
	guessed []int64 // they have unknownTTL
	// isUncertain says that a replayed put has a lease of which nothing shows whether it existed.
	isUncertain bool
}

// findLeases corrects the leases of the base's root, which may be of another moment, by the WAL and by the rows.
func (j *job) findLeases(b *base) leaseSet {
	bucket, isIntact := b.root.Read(dbrows.LeaseBucket)
	s := leaseSet{bucket: bucket}
	if b.kind != FromDatabase {
		s.isUncertain = b.root != nil && !isIntact
		return s
	}
	needed, decided := s.followWAL(b)
	for r := range j.file.Rows(j.file.Nodes...) {
		if r.Lease != 0 && r.Revision > b.revision && !decided[r.Lease] {
			needed[r.Lease] = true
		}
	}
	maps.Copy(needed, b.leases)
	for id := range needed {
		if bucket[nameLease(id)] != nil {
			continue
		}
		isIntact = isIntact && decided[id]
		bucket[nameLease(id)] = j.file.Leases[id]
		if j.file.Leases[id] == nil {
			bucket[nameLease(id)] = encodeLease(id, unknownTTL)
			s.guessed = append(s.guessed, id)
		}
	}
	if isIntact && !b.hasLaterRoot() { // a lost entry may have revoked a lease
		return s
	}
	for _, e := range b.span.Select(entries.Keys, b.index, b.span.Last()) {
		puts, _ := e.Decode().ListWrites()
		for _, p := range puts {
			isKnown := p.Lease == 0 || decided[p.Lease] || bucket[nameLease(p.Lease)] != nil
			s.isUncertain = s.isUncertain || !isKnown
		}
	}
	return s
}

// hasLaterRoot reports whether the users and leases of a base are from after the end of its replay.
func (b *base) hasLaterRoot() bool {
	return b.root != nil && b.root.Index > max(b.index, b.span.Last())
}

// followWAL lets a lease's last entry before the join decide whether it exists, or else its first entry after the join.
func (s leaseSet) followWAL(b *base) (needed, decided map[int64]bool) {
	needed, decided = map[int64]bool{}, map[int64]bool{}
	for index, e := range b.span.Select(entries.Grant|entries.Revocation, 0, b.span.Last()) {
		r := e.Decode()
		id := r.LeaseGrant.GetID() | r.LeaseRevoke.GetID()
		isApplied, isGrant := index <= b.index, e.Kind == entries.Grant
		isInRoot := b.root != nil && index <= b.root.Index
		switch {
		case b.index > b.span.Last(): // the WAL lacks the last entries, so the root knows better
			continue
		case isApplied && isGrant:
			if s.bucket[nameLease(id)] == nil {
				s.bucket[nameLease(id)] = encodeLease(id, r.LeaseGrant.TTL)
			}
		case isApplied:
			delete(s.bucket, nameLease(id))
		case decided[id]:
		case !isGrant:
			needed[id] = true
		case isInRoot:
			delete(s.bucket, nameLease(id))
		}
		decided[id] = true
	}
	return needed, decided
}

// describeCompaction returns a bucket "meta" for a database that is compacted at a revision, unless that is zero.
func describeCompaction(revision int64) pages.Bucket {
	if revision == 0 {
		return pages.Bucket{}
	}
	name := dbrows.AppendRowName(nil, revision, 0)
	return pages.Bucket{dbrows.ScheduledCompaction: name, dbrows.FinishedCompaction: name}
}

// describeCluster returns the buckets that name the member's cluster and version, instead of those of the private etcd.
func (j *job) describeCluster(b *base, compacted int64) buckets {
	root := b.root
	if len(j.file.Roots) > 0 && (root == nil || root.Index < j.findApplied()) {
		root = j.file.Roots[0]
	}
	all := buckets{dbrows.AlarmBucket: {}}
	for _, name := range []string{dbrows.MetaBucket, dbrows.ClusterBucket, dbrows.MemberBucket, dbrows.RemovedBucket} {
		all[name], _ = root.Read(name) // a restore needs none of them
	}
	meta := all[dbrows.MetaBucket]
	delete(meta, dbrows.ScheduledCompaction)
	delete(meta, dbrows.FinishedCompaction)
	maps.Copy(meta, describeCompaction(compacted))
	index := max(b.index, b.span.Last())
	meta[dbrows.IndexEntry] = dbrows.EncodeNumber(index)
	if meta["term"] != nil && b.span.Has(index) {
		meta["term"] = dbrows.EncodeNumber(b.span.At(index).Term)
	}
	if len(all[dbrows.MemberBucket]) == 0 && j.wal.Member != 0 { // restore-v3 recognizes a history by its members
		all[dbrows.MemberBucket][strconv.FormatUint(j.wal.Member, 16)] = fmt.Appendf(nil, `{"id":%d}`, j.wal.Member)
	}
	return all
}

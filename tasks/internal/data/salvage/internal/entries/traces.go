package entries

import (
	"iter"
	"slices"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
)

// openEnd is the end of a range that has all later keys.
const openEnd = "\x00"

// Traces is what the entries up to an index show about the keys at that moment. It serves only to find faults in a
// database, never to produce a row.
type Traces struct {
	span    *Span
	keys    map[string]trace
	revoked map[int64]deletion
	bounds  []string   // of all deleted ranges, sorted
	ranges  []deletion // for the keys from each bound to the next
}

// deletion has the last entries that may have deleted something, and that must have; zero if there is none.
type deletion struct{ possible, certain uint64 }

func (d *deletion) note(index uint64, isCertain bool) {
	d.possible = index
	if isCertain {
		d.certain = index
	}
}

type trace struct {
	deletion
	lastPut, certainPut uint64
	existed             uint64 // the key existed at this index
	deletedRevision     int64  // the key was deleted if it had this mod_revision
	lease               int64
	hadSeveralLeases    bool
}

type deletedRange struct {
	from, end string
	index     uint64
	isCertain bool
}

// isAllowed reports whether neither a missing permission nor an alarm can have stopped a request.
func (s *Span) isAllowed(r Request) bool {
	return !s.HasAlarm && (!s.HasAuth || r.GetHeader().GetUsername() == "root")
}

// MustRaiseRevision reports whether a request has written a row, whatever the keys were.
func (s *Span) MustRaiseRevision(r Request) bool {
	puts, _ := r.ListWrites()
	return len(puts) > 0 && s.isAllowed(r) && r.isUnconditional()
}

// Trace reads the entries up to an index.
func (s *Span) Trace(last uint64) *Traces {
	t := &Traces{span: s, keys: map[string]trace{}, revoked: map[int64]deletion{}}
	var ranges []deletedRange
	for index, e := range s.Select(Writes|Grant, 0, last) {
		r := e.Decode()
		t.addLease(index, r)
		puts, deletions := r.ListWrites()
		for _, p := range puts {
			t.addPut(index, r, p)
		}
		for _, d := range deletions {
			if len(d.RangeEnd) == 0 {
				t.addDeletion(index, r, d.Key)
			} else {
				ranges = append(ranges, deletedRange{string(d.Key), string(d.RangeEnd), index, s.isAllowed(r) && r.isUnconditional()})
			}
		}
	}
	t.addRanges(ranges)
	return t
}

func (t *Traces) addLease(index uint64, r Request) {
	if r.LeaseRevoke != nil {
		d := t.revoked[r.LeaseRevoke.ID]
		d.note(index, t.span.isAllowed(r))
		t.revoked[r.LeaseRevoke.ID] = d
	}
	if d, wasRevoked := t.revoked[r.LeaseGrant.GetID()]; wasRevoked { // a client may use an ID again
		t.revoked[r.LeaseGrant.GetID()] = deletion{possible: d.possible}
	}
}

func (t *Traces) addPut(index uint64, r Request, p *etcdserverpb.PutRequest) {
	k := t.keys[string(p.Key)]
	k.lastPut, k.deletedRevision = index, 0
	if p.Lease != 0 {
		k.hadSeveralLeases = k.hadSeveralLeases || (k.lease != 0 && k.lease != p.Lease)
		k.lease = p.Lease
	}
	expected, isGuarded := r.findExpected(p.Key)
	switch {
	case !t.span.isAllowed(r):
	case r.isUnconditional():
		k.certainPut, k.existed = index, index
	case isGuarded && expected == 0:
		k.existed = index
	case isGuarded: // the client has read the key at some earlier time
		k.existed = max(k.existed, t.span.First)
	}
	t.keys[string(p.Key)] = k
}

func (t *Traces) addDeletion(index uint64, r Request, key []byte) {
	k := t.keys[string(key)]
	k.note(index, t.span.isAllowed(r) && r.isUnconditional())
	expected, isGuarded := r.findExpected(key)
	if isGuarded && t.span.isAllowed(r) {
		k.deletedRevision = expected
	}
	t.keys[string(key)] = k
}

func (t *Traces) addRanges(ranges []deletedRange) {
	for _, r := range ranges {
		t.bounds = append(t.bounds, r.from, r.end)
	}
	slices.Sort(t.bounds)
	t.bounds = slices.Compact(t.bounds)
	t.ranges = make([]deletion, len(t.bounds))
	for _, r := range ranges {
		i, _ := slices.BinarySearch(t.bounds, r.from)
		for ; i < len(t.bounds) && (r.end == openEnd || t.bounds[i] < r.end); i++ {
			t.ranges[i].note(r.index, r.isCertain)
		}
	}
}

// find returns the trace of a key, with the deletions of the ranges that have the key.
func (t *Traces) find(key string) trace {
	k := t.keys[key]
	i, isBound := slices.BinarySearch(t.bounds, key)
	if !isBound {
		i--
	}
	if i >= 0 {
		k.deletion = deletion{max(k.possible, t.ranges[i].possible), max(k.certain, t.ranges[i].certain)}
	}
	return k
}

// MayDelete reports whether an entry may have deleted a key after it got this value and lease.
func (t *Traces) MayDelete(key, value []byte, lease int64) bool {
	last := max(t.find(string(key)).possible, t.revoked[lease].possible)
	return last > 0 && last >= t.span.FindPut(key, value, 0)
}

// MayExpire reports whether a key may have had a lease that an entry revokes.
func (t *Traces) MayExpire(key []byte) bool {
	k := t.keys[string(key)]
	return k.hadSeveralLeases || (k.lease != 0 && t.revoked[k.lease].possible > 0)
}

// Outdates reports whether an entry has deleted or replaced this version of a key.
func (t *Traces) Outdates(key, value []byte, revision, lease int64) bool {
	k := t.find(string(key))
	isDeleted := k.certain > k.lastPut || k.deletedRevision == revision || (lease != 0 && t.revoked[lease].certain > 0)
	return isDeleted || (k.certainPut > 0 && t.span.FindPut(key, value, k.certainPut) == 0)
}

// ListExisting yields keys that existed, and that no entry can have deleted since.
func (t *Traces) ListExisting() iter.Seq[string] {
	return func(yield func(string) bool) {
		for key := range t.keys {
			k := t.find(key)
			if k.existed > k.possible && !t.MayExpire([]byte(key)) && !yield(key) {
				return
			}
		}
	}
}

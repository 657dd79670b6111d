package entries

import (
	"cmp"
	"hash/maphash"
	"iter"
	"slices"
)

// Span is entries with consecutive indexes. It may be empty.
type Span struct {
	First uint64
	// HasAuth says that authentication may have been on, and HasAlarm that an alarm may have been active.
	HasAuth, HasAlarm bool
	// Commit is the highest index that the member knew to be committed before the span ended.
	Commit uint64
	// IsFragment says that the span comes after WAL.BeforeTear.
	IsFragment bool

	endsInZeros bool // and more records follow them

	entries []Entry
	seed    maphash.Seed
	puts    []put // sorted; each put is there with its value, and with its size
}

type put struct{ sum, index uint64 }

func (p put) compare(q put) int {
	return cmp.Or(cmp.Compare(p.sum, q.sum), cmp.Compare(p.index, q.index))
}

// Last returns the index of the last entry; First-1 if there is none.
func (s *Span) Last() uint64 { return s.First + uint64(len(s.entries)) - 1 }

// Has reports whether the span has the entry with an index.
func (s *Span) Has(index uint64) bool { return s.First <= index && index <= s.Last() }

// Continues reports whether the span has all that follows a database which has applied an index.
func (s *Span) Continues(index uint64) bool { return s.First <= index+1 && index <= s.Last() }

func (s *Span) countBytes() (n int) {
	for _, e := range s.entries {
		n += len(e.Data)
	}
	return n
}

// At returns an entry that the span has.
func (s *Span) At(index uint64) Entry { return s.entries[index-s.First] }

// Select yields the entries of some kinds, with an index above after and up to last.
func (s *Span) Select(kinds Kind, after, last uint64) iter.Seq2[uint64, Entry] {
	return func(yield func(uint64, Entry) bool) {
		for index := max(after+1, s.First); index <= min(last, s.Last()); index++ {
			e := s.At(index)
			if e.Kind&kinds != 0 && !yield(index, e) {
				return
			}
		}
	}
}

// HasUsers reports whether the entries show that there are users or roles, even if authentication is off.
func (s *Span) HasUsers() bool { return s.HasAuth || s.Count(Auth, 0, s.Last()) > 0 }

// Count returns how many entries Select yields.
func (s *Span) Count(kinds Kind, after, last uint64) (n int) {
	for range s.Select(kinds, after, last) {
		n++
	}
	return n
}

// keptValue stands for the size of a put that keeps the key's value.
const keptValue = -1

func (s *Span) index() {
	s.seed = maphash.MakeSeed()
	for i := range s.entries {
		e, index := &s.entries[i], s.First+uint64(i)
		if e.Kind == Membership {
			continue
		}
		r := e.Decode()
		e.Kind = r.classify()
		// A client certificate gives a request a user even without authentication. Adding root raises the revision.
		s.HasAuth = s.HasAuth || r.AuthEnable != nil || r.GetHeader().GetAuthRevision() > 1
		s.HasAlarm = s.HasAlarm || e.Kind == Alarm
		puts, _ := r.ListWrites()
		for _, p := range puts {
			if p.IgnoreValue {
				s.puts = append(s.puts, put{s.sumSize(p.Key, keptValue), index})
			} else {
				s.puts = append(s.puts, put{s.sumValue(p.Key, p.Value), index}, put{s.sumSize(p.Key, len(p.Value)), index})
			}
		}
	}
	slices.SortFunc(s.puts, put.compare)
	s.puts = slices.Compact(s.puts)
}

func (s *Span) sumValue(key, value []byte) uint64 {
	return maphash.Comparable(s.seed, [2]uint64{maphash.Bytes(s.seed, key), maphash.Bytes(s.seed, value)})
}

func (s *Span) sumSize(key []byte, size int) uint64 {
	return maphash.Comparable(s.seed, [2]uint64{maphash.Bytes(s.seed, key), uint64(size)})
}

func (s *Span) find(sum, from uint64) uint64 {
	i, _ := slices.BinarySearchFunc(s.puts, put{sum, from}, put.compare)
	if i == len(s.puts) || s.puts[i].sum != sum {
		return 0
	}
	return s.puts[i].index
}

// FindPut returns the first entry from an index on that asks to put this value; zero if there is none.
func (s *Span) FindPut(key, value []byte, from uint64) uint64 {
	if len(s.puts) == 0 {
		return 0
	}
	return s.find(s.sumValue(key, value), from)
}

// FindSize is FindPut for any value of a size.
func (s *Span) FindSize(key []byte, size int, from uint64) uint64 {
	if len(s.puts) == 0 {
		return 0
	}
	return s.find(s.sumSize(key, size), from)
}

// KeepsValue reports whether an entry asks to put a key with the value that it already has.
func (s *Span) KeepsValue(key []byte) bool { return s.FindSize(key, keptValue, 0) != 0 }

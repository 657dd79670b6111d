package heavy

import (
	"fmt"
	"maps"
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
)

// Comparison has a hash of the data of each voter.
type Comparison struct {
	Revision int64
	Method   Method
	By       map[string]Sum // by member ID
	Missing  []string       // IDs of the voters that have no hash, sorted
	// Digests has what these snapshots have shown, by member ID.
	Digests map[string]*dbrows.Digest
}

// Method is where the hashes of a comparison come from.
type Method int

const (
	OfHashKV Method = iota
	OfSnapshots
	OfRestore // the digests of the restored data, and the number of keys afterwards
)

func (m Method) String() string {
	return [...]string{"HashKV", "snapshots", "restored data and number of keys"}[m]
}

// Sum is the hash of one voter.
type Sum struct {
	Hash    uint32
	Compact int64 // the compacted revision; only hashes with the same one are comparable
	Behind  bool  // the member lacks the revision although it served a linearizable read
	// Damage says why the member's snapshot could not be read to its end. It is set only if that of another member could.
	Damage string
}

// isFaulty reports whether the data is wrong, however many members have the same.
func (s Sum) isFaulty() bool { return s.Behind || s.Damage != "" }

// listSound returns the IDs of the voters that have a hash of their data, sorted.
func (h *Comparison) listSound() []string {
	return lists.Filter(h.ListAnswered(), func(id string) bool { return !h.By[id].isFaulty() })
}

// DescribeMethod says in a few words what was compared.
func (h *Comparison) DescribeMethod() string {
	return fmt.Sprintf("%s at revision %d", h.Method, h.Revision)
}

// AreAnswersEqual reports whether the voters that have a hash all have the same. That holds also if none has one.
func (h *Comparison) AreAnswersEqual() bool {
	return len(slices.Compact(slices.Collect(maps.Values(h.By)))) <= 1
}

// AllEqual reports whether the comparison includes all voters, and all have the same data.
func (h *Comparison) AllEqual() bool {
	return len(h.Missing) == 0 && len(h.By) > 0 && h.AreAnswersEqual()
}

// ListAnswered returns the IDs of the voters that gave a hash, sorted.
func (h *Comparison) ListAnswered() []string { return slices.Sorted(maps.Keys(h.By)) }

// IsComparable reports whether all hashes begin at the same compacted revision.
func (h *Comparison) IsComparable() bool {
	compacted := map[int64]bool{}
	for _, got := range h.By {
		if !got.isFaulty() {
			compacted[got.Compact] = true
		}
	}
	return len(compacted) <= 1
}

// Outliers is the IDs of the voters with wrong data: those that are damaged or have lost writes, however many they
// are, and those that differ from a majority of all voters.
func (h *Comparison) Outliers() []string {
	right := h.Agreeing()
	if hasMajority := 2*len(right) > len(h.By)+len(h.Missing); !hasMajority {
		right = h.listSound()
	}
	return lists.Filter(h.ListAnswered(), func(id string) bool { return !slices.Contains(right, id) })
}

// Agreeing is the IDs of the voters with the hash that most have; nil if there is no such hash. Unlike for
// outliers, voters that gave none, are damaged or have lost writes do not count.
func (h *Comparison) Agreeing() []string {
	sound := h.listSound()
	for _, id := range sound {
		same := lists.Filter(sound, func(other string) bool { return h.By[other] == h.By[id] })
		if 2*len(same) > len(sound) {
			return same
		}
	}
	return nil
}

// KeepComparable returns the largest group of hashes with the same compaction. The other voters count as missing.
func (h *Comparison) KeepComparable() *Comparison {
	if h.IsComparable() {
		return h
	}
	hashed := h.listSound()
	var largest []string
	for _, id := range hashed {
		group := lists.Filter(hashed, func(other string) bool { return h.By[other].Compact == h.By[id].Compact })
		if len(group) > max(len(largest), 1) {
			largest = group
		}
	}
	kept := &Comparison{Revision: h.Revision, Method: h.Method, By: map[string]Sum{}, Missing: lists.Union(h.Missing, lists.Without(hashed, largest...))}
	for id, got := range h.By {
		if !slices.Contains(kept.Missing, id) {
			kept.By[id] = got
		}
	}
	return kept
}

// HasEqual reports whether another voter is known to have the same data as this one, and neither is damaged or has lost writes.
func (h *Comparison) HasEqual(id string) bool {
	own, hasAnswered := h.By[id]
	isEqual := func(other string) bool { return other != id && h.By[other] == own }
	return hasAnswered && !own.isFaulty() && slices.ContainsFunc(h.ListAnswered(), isEqual)
}

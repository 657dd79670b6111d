package sources

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
)

// Conflict is a source that has, or may have, writes that the best source lacks.
type Conflict struct {
	Index      int // among the candidates
	Comparison     // of the best source with this source: Diverged or Unknown
}

// IsDiverged reports whether only a person can choose between the two sources.
func (c Conflict) IsDiverged() bool { return c.Relation == Diverged }

// Pick returns the index of the first candidate that no other candidate contains, so the order of the candidates decides
// only where the evidence does not. There must be a candidate. Without conflicts, the best one has the writes of all.
// Of conflicting sources that contain each other, only the most complete one is listed.
func (l List) Pick(candidates []Source) (best int, conflicts []Conflict) {
	t := l.compareAll(candidates)
	var all []int
	for i := range candidates {
		all = append(all, i)
	}
	best = t.findBest(all)
	left := lists.Filter(all, func(i int) bool { return !t[best][i].Covers() || t.isContradicted(best, i) })
	for len(left) > 0 {
		next := t.findBest(left)
		c := t[best][next]
		if c.IsOrdered() {
			c = unknown("the members' data has diverged, and nothing shows which side the other source is from")
		}
		conflicts = append(conflicts, Conflict{Index: next, Comparison: c})
		left = slices.DeleteFunc(left, func(i int) bool { return t[next][i].Covers() })
	}
	return best, conflicts
}

// Sort returns the sources so that none comes after a source that it contains.
func (l List) Sort(all []Source) (sorted []Source) {
	left := slices.Clone(all)
	for len(left) > 0 {
		best, _ := l.Pick(left)
		sorted = append(sorted, left[best])
		left = slices.Delete(left, best, best+1)
	}
	return sorted
}

// table has the comparison of each candidate with each candidate.
type table [][]Comparison

func (l List) compareAll(candidates []Source) table {
	t := make(table, len(candidates))
	for i, a := range candidates {
		t[i] = make([]Comparison, len(candidates))
		t[i][i].Relation = Equal
		for k, b := range candidates[:i] {
			c := Compare(a, b, Evidence{History: l})
			differsOnlyInKeys := c.Relation == Diverged && c.OnlyFirst.Requests == 0
			if differsOnlyInKeys && mayBeOutvoted(a, b, candidates) {
				c = unknown(c.Why)
			}
			if replayed := compareReplayed(a, b); c.Relation != Diverged && replayed.Relation == Diverged {
				c = replayed
			}
			t[i][k], t[k][i] = c, c.mirror()
		}
	}
	return t
}

// compareReplayed compares two members as a recovery would continue them.
func compareReplayed(a, b Source) Comparison {
	if a.WAL == nil || b.WAL == nil || (!a.KeepsWAL && !b.KeepsWAL) {
		return unknown("no WAL would be applied")
	}
	replay := func(s Source) Source {
		if s.KeepsWAL {
			return s.WithWholeWAL()
		}
		return s
	}
	return Compare(replay(a), replay(b), Evidence{})
}

// mayBeOutvoted reports whether more members agree with one of two databases of the same revision than with the other,
// or may do so once their keys are read. The odd database is then probably corrupt.
func mayBeOutvoted(a, b Source, all []Source) bool {
	if a.Kind != Members || b.Kind != Members || a.Revision != b.Revision {
		return false
	}
	count := func(hash string) int {
		return lists.Count(all, func(s Source) bool {
			return s.Kind == Members && s.KeysHash == hash && cmp.Or(s.Revision, a.Revision) == a.Revision
		})
	}
	return count(a.KeysHash) != count(b.KeysHash) || count("") > 0
}

func (t table) findBest(among []int) int {
	for _, i := range among {
		if !slices.ContainsFunc(among, func(k int) bool { return t[k][i].Relation == Contains }) {
			return i
		}
	}
	return among[0]
}

// isContradicted reports whether the best source seems to contain both the source i and one that has diverged from it.
func (t table) isContradicted(best, i int) bool {
	for k := range t {
		if t[i][k].Relation == Diverged && t[best][k].Covers() {
			return true
		}
	}
	return false
}

// ListCandidates returns the sources that are worth comparing with the members of the cluster with this ID: the result of
// Choose, the stored end of each history, and the salvages.
func (l List) ListCandidates(id string) []Source {
	first := l.Choose(id)
	if first == nil {
		return nil
	}
	candidates := []Source{*first}
	own := l.preferSound().Filter(func(s Source) bool { return s.ClusterID == first.ClusterID })
	stored := own.Filter(Source.isStored)
	var seen []History
	for _, s := range own.Sources {
		if s.isStored() {
			history := l.HistoryOf(s)
			if slices.Contains(seen, history) {
				continue
			}
			seen = append(seen, history)
			s = *stored.Within(history).FindEnd()
		}
		if !s.is(*first) {
			candidates = append(candidates, s)
		}
	}
	return candidates
}

// ListPassedOver returns the sources that may have writes which the best source lacks, and which ListCandidates leaves out
// because they are not trusted. Each Index is one of l.Sources.
func (l List) ListPassedOver(id string, best Source) (all []Conflict) {
	candidates := l.ListCandidates(id)
	furthest := l.Filter(func(s Source) bool { return !s.isSound() && s.MayBeOf(id) }).FindEnd()
	for i, s := range l.Sources {
		isFurthest := furthest != nil && s.is(*furthest)
		isAhead := s.ClusterID != best.ClusterID || s.Revision > best.Revision
		switch {
		case slices.ContainsFunc(candidates, s.is):
		case s.Kind == Salvage:
			all = append(all, Conflict{i, unknown("nothing shows which cluster the salvaged data is from")})
		case isFurthest && isAhead:
			all = append(all, Conflict{i, unknown("the second is later, but is not proposed, because its member had damaged or different data")})
		}
	}
	return all
}

func (s Source) is(other Source) bool {
	return s.Kind == other.Kind && s.Name == other.Name && s.Revision == other.Revision
}

// Describe says what only the source s has, such as "revisions 14 to 51".
func (w Writes) Describe(s Source) string {
	switch {
	case w.Requests > 0:
		return fmt.Sprintf("at least %s from raft index %d on", prose.Count(w.Requests, "write request"), w.FromIndex)
	case w.FromRevision > 0 && w.FromRevision < s.Revision:
		return fmt.Sprintf("its revisions %d to %d", w.FromRevision, s.Revision)
	}
	return fmt.Sprintf("its keys and values of revision %d", s.Revision)
}

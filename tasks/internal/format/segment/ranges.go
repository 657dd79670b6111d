package segment

import (
	"cmp"
	"slices"
	"time"
)

// Base is a complete backup, from which a restore can begin.
type Base struct {
	Name      string
	ClusterID string
	Revision  int64
	Taken     time.Time
	Version   string    // the oldest etcd that accepts it; "" before etcd 3.6
	LastBreak time.Time // when the history before its own has ended; zero if none is known

	// LostRevision is the end of a history that the cluster had lost then, if that is above Revision; else zero.
	LostRevision  int64
	IsOfOddMember bool // its member's data has differed from that of other members
}

// Range is a stretch of a chain in which no revision is missing. Everything from its first base to its end can be restored.
type Range struct {
	Chain
	Span
	Segments []Name // in their order. One may begin with parts that the one before it has too
	Bases    []Base // within the span, oldest first; without any, nothing can be restored
	Jumps    []Jump
	// FollowsHole reports that earlier parts of the chain are not there: they have expired, or are lost.
	FollowsHole bool
}

// Jump is a change of the recorder's clock between a revision and the next. The times on one side of it are wrong.
type Jump struct {
	Revision int64
	From, To time.Time
}

// ListRanges returns the ranges of the segments in one destination, sorted by their ends. It reads only names.
func ListRanges(names []Name, bases []Base) (all []Range) {
	for _, chain := range groupChains(names) {
		own := findBases(chain, bases)
		for _, r := range splitChain(chain) {
			for _, b := range own {
				if r.After <= b.Revision && b.Revision <= r.Last {
					r.Bases = append(r.Bases, b)
				}
			}
			all = append(all, r)
		}
	}
	slices.SortStableFunc(all, func(a, b Range) int {
		if a.Chain == b.Chain {
			return cmp.Compare(a.Last, b.Last)
		}
		return a.Until.Compare(b.Until)
	})
	return all
}

// groupChains returns the segments of each chain by their first part, and of two with the same the longer first.
func groupChains(names []Name) (chains [][]Name) {
	sorted := slices.SortedFunc(slices.Values(names), func(a, b Name) int {
		return cmp.Or(cmp.Compare(a.ClusterID, b.ClusterID), cmp.Compare(a.ID, b.ID), cmp.Compare(a.FirstPart, b.FirstPart), cmp.Compare(b.LastPart, a.LastPart))
	})
	for i, n := range sorted {
		if i == 0 || n.Chain != sorted[i-1].Chain {
			chains = append(chains, nil)
		}
		chains[len(chains)-1] = append(chains[len(chains)-1], n)
	}
	return chains
}

// splitChain ends a range at each missing revision. A missing part without revisions does no harm.
func splitChain(chain []Name) (all []Range) {
	var last Name
	for i, n := range chain {
		switch {
		case i > 0 && n.LastPart <= last.LastPart: // the recorder has merged it into last, and not removed it yet
			continue
		case i == 0 || n.After > last.Last:
			all = append(all, Range{Chain: n.Chain, Span: n.Span, FollowsHole: n.FirstPart > 1})
		case n.FirstPart == last.LastPart+1 && !n.From.Equal(last.Until):
			r := &all[len(all)-1]
			r.Jumps = append(r.Jumps, Jump{Revision: last.Last, From: last.Until, To: n.From})
		}
		r := &all[len(all)-1]
		r.Segments, r.Last, r.Until, last = append(r.Segments, n), n.Last, n.Until, n
	}
	return all
}

// A backup may have been taken by a machine whose clock differs a little from the recorder's. It is also complete some
// time after its revision, when the chain may have ended.
const (
	takenBefore = 2 * time.Second
	takenAfter  = 2 * time.Minute
)

// findBases returns the backups that were taken of a chain's cluster while it was recorded, oldest first. The time
// matters because a restore by hand can keep the cluster's ID, and use its revisions a second time.
func findBases(chain []Name, bases []Base) (own []Base) {
	from, until := chain[0].From, chain[0].Until
	for _, n := range chain {
		if n.From.Before(from) {
			from = n.From
		}
		if n.Until.After(until) {
			until = n.Until
		}
	}
	for _, b := range bases {
		isMeanwhile := !b.Taken.Before(from.Add(-takenBefore)) && !b.Taken.After(until.Add(takenAfter))
		if b.ClusterID == chain[0].ClusterID && isMeanwhile && until.After(b.LastBreak) {
			own = append(own, b)
		}
	}
	slices.SortFunc(own, func(a, b Base) int { return cmp.Or(cmp.Compare(a.Revision, b.Revision), a.Taken.Compare(b.Taken)) })
	return own
}

// baselessFor is how long segments without a backup are kept. Their recorder may be taking one.
const baselessFor = 24 * time.Hour

// ListExpired returns the segments that no kept backup needs. A backup needs those up to the next backup of their chain,
// which may be one that is removed now. The caller has to spare those of the Window.
func ListExpired(names []Name, kept, removed []Base) (expired []Name) {
	for _, chain := range groupChains(names) {
		bases := findBases(chain, slices.Concat(kept, removed))
		if len(findBases(chain, kept)) > 0 { // its last segment shows that it is recorded, however idle the cluster is
			chain = chain[:len(chain)-1]
		}
		for _, n := range chain {
			if isExpired(n, bases, kept) {
				expired = append(expired, n)
			}
		}
	}
	return expired
}

// isExpired takes the bases of the segment's chain, and all kept backups.
func isExpired(n Name, bases, kept []Base) bool {
	isKept := func(b Base) bool { return slices.ContainsFunc(kept, func(k Base) bool { return k.Name == b.Name }) }
	hasBase := false
	for i, b := range bases {
		if n.endsBefore(b) {
			continue
		}
		hasBase = true
		// Removing the newest backups must not cost the newest revisions, so those belong to the last kept one.
		isLastKept := !slices.ContainsFunc(bases[i+1:], isKept)
		if isKept(b) && (isLastKept || !n.beginsAfter(bases[i+1])) {
			return false
		}
	}
	isBeforeKept := slices.ContainsFunc(bases, func(b Base) bool { return isKept(b) && n.endsBefore(b) })
	isOld := slices.ContainsFunc(kept, func(b Base) bool { return b.Taken.Sub(n.Until) > baselessFor })
	return hasBase || isBeforeKept || isOld
}

// endsBefore reports whether a restore from the backup has no use for the segment. It has for the one with the backup's
// own revision, which proves that both are of the same history.
func (n Name) endsBefore(b Base) bool {
	return n.Last < b.Revision || (n.After == b.Revision && n.Last == b.Revision && n.Until.Before(b.Taken))
}

func (n Name) beginsAfter(b Base) bool {
	return n.After > b.Revision || (n.After == b.Revision && !n.From.Before(b.Taken))
}

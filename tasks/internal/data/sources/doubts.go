package sources

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
)

// Histories says whether the members, the stored sources and the kept data all count the same writes by their revisions.
type Histories struct {
	HasOneHistory bool
	IsDiverged    bool     // members have different writes at the same revisions
	CrossesLoss   bool     // the cluster has lost its data since the kept source
	Doubts        []string // the writes that a difference of revisions does not count, as noun phrases
}

// Compare returns what speaks against one history.
func (r Replacement) Compare(k Kept) Histories {
	var h Histories
	if !r.Serves {
		members := lists.Map(r.Copies, r.describeMember)
		h = compareWithMembers(members, k)
		h.Doubts = slices.Concat(h.Doubts, r.listDisplaced(k), r.listConflicts(k))
	}
	isOfEndedHistory := k.isStored() && r.Stored.HistoryOf(k.Source) != r.Stored.PresentHistory(k.ClusterID)
	h.HasOneHistory = len(h.Doubts) == 0 && !isOfEndedHistory && r.Stored.FindLoss(r.ClusterID) == nil

	hasData := r.Answering.Revision > 0 || slices.ContainsFunc(r.Copies, func(c Copy) bool { return c.IsUsable })
	h.CrossesLoss = hasData && r.Stored.CrossesLoss(r.ClusterID, k.Source)

	for _, host := range slices.Sorted(maps.Keys(r.UnreadWALs)) {
		h.Doubts = append(h.Doubts, fmt.Sprintf("any writes that only %s has, because its WAL was not compared (%s)", host, r.UnreadWALs[host]))
	}
	if len(r.UnreadStores) > 0 && !r.Serves {
		h.Doubts = append(h.Doubts, "any writes that only an unread backup destination has ("+strings.Join(r.UnreadStores, ", ")+")")
	}
	h.Doubts = append(h.Doubts, r.Stored.listOtherHistories(cmp.Or(r.ClusterID, k.ClusterID), k.Source)...)
	return h
}

// CrossesLoss reports whether the cluster with this ID has lost its data since a source. Only a stored source says of
// which history it is.
func (l List) CrossesLoss(id string, s Source) bool {
	return s.isStored() && l.FindLoss(id) != nil && l.HistoryOf(s) != l.PresentHistory(id)
}

func describeRivals(first, second, why string) string {
	return fmt.Sprintf("writes that only %s or only %s has (%s)", first, second, why)
}

// compareWithMembers compares the members with each other, and with the WAL that a salvage has replayed.
func compareWithMembers(members []Source, k Kept) (h Histories) {
	if s := FindSplit(members); s != nil {
		h.Doubts = []string{describeRivals(s.First, s.Second, s.Why)}
		h.IsDiverged = s.Relation == Diverged
	}
	own := lists.Find(members, func(s Source) bool { return k.Kind == Salvage && s.Name == k.Name && s.WAL != nil })
	if own == nil {
		return h
	}
	for _, other := range members {
		if own.WithWholeWAL().CountOverruled(other.WAL) > 0 {
			text := fmt.Sprintf("writes of raft term %d on %s, in whose place the salvage has uncommitted entries", other.WAL.Term, other.Name)
			return Histories{Doubts: append(h.Doubts, text), IsDiverged: true}
		}
	}
	return h
}

// listDisplaced returns the writes in whose place a salvage may have uncommitted entries, where no WALs can rule that out.
func (r Replacement) listDisplaced(k Kept) (doubts []string) {
	committed := k.Revision - k.Uncommitted
	if k.Kind != Salvage || k.Uncommitted <= 0 || committed == 0 {
		return nil
	}
	for _, other := range r.Copies {
		isCompared := r.WALs[k.Name] != nil && r.WALs[other.Host] != nil
		mayBeAhead := other.Revision > committed || (!other.IsUsable && other.HasWAL())
		if other.Host != k.Name && mayBeAhead && !isCompared {
			const text = "any writes on %s after revision %d, in whose place the salvage may have uncommitted entries"
			doubts = append(doubts, fmt.Sprintf(text, other.Host, committed))
		}
	}
	return doubts
}

// listConflicts returns the writes of the stored sources that the best source may lack, or the reverse. An open loss
// has doubts of its own.
func (r Replacement) listConflicts(k Kept) (doubts []string) {
	stored := r.listStored()
	if len(stored) == 0 || r.Stored.FindLoss(r.ClusterID) != nil {
		return nil
	}
	candidates := lists.Map(lists.Filter(r.Copies, func(c Copy) bool { return c.IsUsable && !c.IsRemoved }), r.describeMember)
	if k.Kind == Salvage {
		replayed := k.Source
		replayed.ClusterID = r.ClusterID
		candidates = append(candidates, replayed)
	}
	candidates = append(candidates, stored...)
	slices.SortStableFunc(candidates, func(a, b Source) int { return cmp.Compare(b.Revision, a.Revision) })
	best, conflicts := r.Stored.Pick(candidates)
	for _, c := range conflicts {
		if first, second := candidates[best], candidates[c.Index]; first.isStored() || second.isStored() {
			doubts = append(doubts, describeRivals(first.Title, second.Title, c.Why))
		}
	}
	return doubts
}

// listOtherHistories returns the writes that only the backups of another history have, and whose loss nobody has accepted.
// The restore gives the cluster a new ID, which ends the findings about them.
func (l List) listOtherHistories(clusterID string, kept Source) (doubts []string) {
	if lost := l.FindLost(clusterID); lost != nil {
		isOfLostHistory := kept.isStored() && l.HistoryOf(kept) == l.HistoryOf(*lost)
		if !isOfLostHistory {
			doubts = append(doubts, "any writes from before the cluster's data loss that only "+lost.Title+" has")
		}
	}
	if slices.ContainsFunc(l.ListBreaks(clusterID), Break.HasInterimWrites) {
		doubts = append(doubts, "writes that the source lacks because the cluster ran on old or empty data for a time")
	}
	return doubts
}

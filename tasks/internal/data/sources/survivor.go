package sources

import (
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
)

// A cluster without a quorum continues with the database of one member, the survivor, and with its whole WAL.

// CanReplay reports whether the WAL can be applied to the database.
func (c Copy) CanReplay() bool { return c.IsIntact && c.HasWAL() }

// FindSurvivor returns the host with the most recent WAL, among those that get all writes of the best database by
// applying it. best is the host of that database, and stays the choice if no other has more.
func (r Replacement) FindSurvivor(best string) string {
	database := lists.Find(r.Copies, func(c Copy) bool { return c.Host == best })
	if database == nil {
		return best
	}
	chosen := *database
	for _, c := range r.Copies {
		isLater := !chosen.CanReplay() || c.End.IsAfter(chosen.End)
		if isLater && c.IsUsable && !c.IsRemoved && r.leadsTo(c, *database) {
			chosen = c
		}
	}
	return chosen.Host
}

// leadsTo reports whether the replay of c's WAL passes the state of another database.
func (r Replacement) leadsTo(c, other Copy) bool {
	replayed, database := r.describeMember(c), r.describeMember(other)
	hasForked := replayed.WAL != nil && database.WAL != nil && !Compare(replayed.WithWholeWAL(), database, Evidence{}).Covers()
	isOtherCluster := other.End.ClusterID != "" && other.End.ClusterID != c.End.ClusterID
	switch {
	case !c.CanReplay() || isOtherCluster || hasForked || c.End.Index < other.Applied:
		return false
	case c.Revision == other.Revision:
		return c.KeysHash == other.KeysHash || c.lacksHash() || other.lacksHash()
	}
	mayBeOverruled := c.Commit < other.Applied && (!other.HasWAL() || c.End.Term < other.End.Term)
	lacking := other.Revision - c.Revision
	isBehind := lacking > 0 && c.Applied < other.Applied
	hasEnoughWrites := c.Missed == 0 && lacking <= min(c.Pending, int64(other.Applied-c.Applied))
	return isBehind && hasEnoughWrites && !mayBeOverruled
}

// lacksHash reports whether the keys were not read, because etcd runs with a large database.
func (c Copy) lacksHash() bool { return c.IsLocked && c.KeysHash == "" }

// Continue returns what is kept if the cluster continues with the member whose database is the source. Only the replay
// shows which entries make a revision. So the result has the highest revision that it is certain to reach, and a count
// is never too small.
func (r Replacement) Continue(database Source) Kept {
	k := Kept{Source: database, IsContinued: true}
	own := lists.Find(r.Copies, func(c Copy) bool { return c.Host == k.Name })
	if own == nil || !own.CanReplay() || own.End.Index <= k.Applied {
		return k
	}
	for _, other := range r.Copies {
		if other.IsUsable && r.leadsTo(*own, other) {
			k.Revision = max(k.Revision, other.Revision)
		}
	}
	k.Kind, k.KeysHash, k.Applied, k.WAL = Salvage, "", own.End.Index, r.WALs[k.Name]
	k.Files = Progress{k.Revision, k.Applied}
	return k
}

// hasAllCommits reports whether the survivor's WAL is the most recent one, and the voters without intact data are too
// few to have committed an entry on their own. A WAL alone proves nothing: only its database shows that it was cut.
// Each voter's data has to be there, since the cluster may have been recovered from any other.
func hasAllCommits(copies []Copy, survivor string) bool {
	own := lists.Find(copies, func(c Copy) bool { return c.Host == survivor })
	if own == nil || !own.CanReplay() || len(own.Voters) == 0 {
		return false
	}
	memberOf := func(c Copy) string { return c.MemberID }
	if len(lists.Without(own.Voters, lists.Map(copies, memberOf)...)) > 0 {
		return false
	}
	read := lists.Map(lists.Filter(copies, Copy.CanReplay), memberOf)
	isLater := func(c Copy) bool { return c.HasWAL() && c.End.IsAfter(own.End) }
	return len(lists.Without(own.Voters, read...)) < world.Quorum(len(own.Voters)) && !slices.ContainsFunc(copies, isLater)
}

// IsSupersededBy reports whether a recovery of the later copy has removed this copy's member. That may not know it, and
// may have formed a quorum since. Its revisions and indexes then count other writes than those of the later copy.
func (c Copy) IsSupersededBy(later Copy) bool {
	isRaised := max(later.End.Index, later.Applied) > max(c.End.Index, c.Applied, world.LargeStep) // members that were forced by hand remove each other
	sharesVoter := slices.ContainsFunc(c.Voters, func(id string) bool { return !slices.Contains(later.Gone, id) })
	return isRaised && slices.Contains(later.Gone, c.MemberID) && !sharesVoter
}

// SplitSuperseded separates the copies that another one supersedes.
func SplitSuperseded(copies []Copy) (current, superseded []Copy) {
	for _, c := range copies {
		if slices.ContainsFunc(copies, c.IsSupersededBy) {
			superseded = append(superseded, c)
		} else {
			current = append(current, c)
		}
	}
	return current, superseded
}

// ListSuperseded returns the hosts of those copies.
func ListSuperseded(copies []Copy) []string {
	_, superseded := SplitSuperseded(copies)
	return lists.Map(superseded, func(c Copy) string { return c.Host })
}

// setSupersededAside moves these copies to Others, unless the kept data is one of them, and returns the doubts.
func (r *Replacement) setSupersededAside(k Kept) (doubts []string) {
	current, superseded := SplitSuperseded(r.Copies)
	hosts := lists.Map(superseded, func(c Copy) string { return c.Host })
	if len(hosts) == 0 || slices.Contains(hosts, k.Name) {
		return nil
	}
	r.Copies, r.Others = current, slices.Concat(r.Others, superseded)
	return []string{"any writes that only " + strings.Join(hosts, ", ") + " had, whose members an earlier recovery has removed"}
}

package sources

import (
	"fmt"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
)

// SalvageAnswer accepts the Caveat of a salvage.
const SalvageAnswer = "use the salvaged data"

// Loss is all that a cluster loses if it is replaced, and how the operator is asked about it.
type Loss struct {
	Count
	IsCounted bool // else the revisions of the old data cannot be compared with those that are kept
	// Doubts has the writes that may be lost besides, and Changes those that are lost and have no revision. Both are noun phrases.
	Doubts, Changes []string
	// IsNone says that a continued cluster has each write that a client can have seen, by proof.
	IsNone bool

	Question string
	Answer   string // that has to be typed
	Covers   world.Cover
}

// Count is a difference of revisions. It is never too small for the data that was read.
type Count struct {
	Highest int64    `play:"highest"` // revision that the old cluster can have had; 0 if that is not known
	Saved   int64    `play:"saved"`   // the last revision that the kept data accounts for
	Best    Progress `play:"best"`    // the database from which Highest was counted
}

// Revisions returns how many are lost, at most.
func (c Count) Revisions() int64 { return max(c.Highest-c.Saved, 0) }

// Recount returns the count after a last reading of the same hosts. kept is the revision of a snapshot that was
// saved after the first count; else 0.
func (c Count) Recount(copies []Copy, kept int64) Count {
	copies, _ = SplitSuperseded(copies)
	c.Highest = max(c.Highest, findReach(copies, c.Best).highest)
	if kept > 0 {
		c.Saved = findSaved(copies, kept)
	}
	return c
}

// findSaved adds the revisions that earlier restores have passed over, since they are no writes.
func findSaved(copies []Copy, kept int64, further ...world.Skip) int64 {
	skips := lists.FlatMap(copies, func(c Copy) []world.Skip { return c.Skips })
	return kept + world.CountSkipped(append(skips, further...), kept)
}

// CountLoss returns what the cluster loses with the kept data. It is pure, and is the one count of check and the playbooks.
func (r Replacement) CountLoss(k Kept) Loss {
	superseded := r.setSupersededAside(k)
	copies := r.listReplayed(k)
	bounds := r.findBounds(k, copies)
	compared := r.Compare(k)
	reach := findReach(copies, r.Answering)
	l := Loss{Count: r.count(k, copies, reach), Doubts: slices.Concat(compared.Doubts, superseded)}
	isComparable := l.Highest > 0 && bounds.areComparable()
	l.IsCounted = isComparable && compared.HasOneHistory
	if !bounds.isOtherHistory {
		l.Changes = listChanges(copies, k)
	}
	if bounds.lacksQuorumOfWALs && !r.Serves {
		l.Doubts = append(l.Doubts, "writes that only "+strings.Join(bounds.withoutWAL, ", ")+" had, where no WAL can be read")
	}
	if compared.CrossesLoss {
		l.Doubts = append(l.Doubts, "writes since the cluster's data loss")
	}

	showsNoLoss := l.IsCounted && l.Revisions() == 0 && len(l.Doubts)+len(l.Changes) == 0
	l.IsNone = k.IsContinued && showsNoLoss && hasAllCommits(r.Copies, k.Name)

	l.Covers = r.listCovered(!r.Serves && l.Highest > 0)
	l.Question, l.Answer = l.ask(k, r.Serves, bounds.explain())
	if l.Covers.IsCounted() && !isComparable {
		l.Answer += " or more"
	}
	keepsAllRevisions := l.Covers.IsCounted() && l.Revisions() == 0 && bounds.explain() == ""
	salvagesAll := k.Caveat != "" && keepsAllRevisions && len(l.Changes) == 0
	switch {
	case salvagesAll: // one confirmation is enough
		l.Question, l.Answer = k.Caveat, SalvageAnswer
	case compared.IsDiverged:
		l.Question = "The members' data has diverged: all writes that the snapshot lacks will be lost, whatever their revision."
	}
	if reach.missed > 0 && l.Revisions() > 0 {
		l.Question += fmt.Sprintf(" The count includes %s that a WAL has and no database shows. Either etcd has refused them, or a database has lost them.", prose.Count(int(reach.missed), "put"))
	}
	if compared.CrossesLoss {
		l.Question += " So is everything that the cluster has written since its data loss, whatever its revision."
	}
	if uncounted := slices.Concat(compared.Doubts, superseded, l.Changes); len(uncounted) > 0 {
		l.Question += " Not counted: " + strings.Join(uncounted, "; ") + "."
	}
	return l
}

// listCovered has the WALs of other clusters too, since their data is replaced as well. But the number is not about them.
func (r Replacement) listCovered(hasNumber bool) (cover world.Cover) {
	for _, c := range slices.Concat(r.Copies, r.Others) {
		if c.End.Index > 0 {
			cover.WALs = lists.AppendNew(cover.WALs, c.End)
		}
	}
	if hasNumber {
		cover.Counted = lists.Without(r.Members, lists.Map(r.Others, func(c Copy) string { return c.Host })...)
	}
	return cover
}

func (r Replacement) count(k Kept, copies []Copy, reach reach) Count {
	c := Count{Highest: reach.highest, Saved: findSaved(copies, k.Revision), Best: reach.best}
	if c.Highest == 0 || r.Serves {
		return c
	}
	var skips []world.Skip
	for _, s := range r.listStored() { // the cluster has had these writes too
		if r.Stored.HistoryOf(s) == r.Stored.PresentHistory(r.ClusterID) {
			c.Highest, skips = max(c.Highest, s.Revision), append(skips, s.Skips...)
		}
	}
	c.Saved = findSaved(copies, k.Revision, skips...)
	return c
}

// bounds is what keeps a count from being an upper bound.
type bounds struct {
	isOtherHistory    bool
	separate          []string // hosts that were each written to as a cluster of one
	withoutWAL        []string
	lacksQuorumOfWALs bool // those hosts can have committed writes on their own
	lacksAllWALs      bool
}

func (r Replacement) findBounds(k Kept, copies []Copy) bounds {
	hostOf := func(c Copy) string { return c.Host }
	b := bounds{isOtherHistory: r.isOtherHistory(k), withoutWAL: lists.Without(r.Members, lists.Map(lists.Filter(copies, Copy.HasWAL), hostOf)...)}
	b.lacksQuorumOfWALs = len(b.withoutWAL) >= world.Quorum(len(r.Members))
	b.lacksAllWALs = len(b.withoutWAL) == len(r.Members)

	// Packages give all clusters of one the same IDs, but their revisions count different writes.
	wasWrittenAlone := func(c Copy) bool { return len(c.MemberIDs) == 1 && c.Revision+c.Pending > emptyRevision }
	if hosts := lists.Map(lists.Filter(copies, wasWrittenAlone), hostOf); len(hosts) > 1 {
		b.separate = hosts
	}
	return b
}

func (b bounds) areComparable() bool {
	return !b.isOtherHistory && !b.lacksAllWALs && b.separate == nil
}

// explain returns why more may be lost than was counted, as a clause; "" if nothing suggests that.
func (b bounds) explain() string {
	switch {
	case b.separate != nil:
		return strings.Join(b.separate, ", ") + " have each run as a cluster of one, and the snapshot has the keys of at most one of them"
	case b.isOtherHistory:
		return "the snapshot is from another cluster, or from before a restore"
	case b.lacksQuorumOfWALs:
		return "there is no readable WAL on " + strings.Join(b.withoutWAL, ", ")
	}
	return ""
}

// listChanges returns what the WALs have beyond the kept data, and what makes no revision.
func listChanges(copies []Copy, k Kept) (changes []string) {
	if k.Applied == 0 {
		return nil
	}
	if slices.ContainsFunc(copies, func(c Copy) bool { return c.LastAuthChange > k.Applied }) {
		changes = append(changes, "later changes of users, roles or passwords")
	}
	if slices.ContainsFunc(copies, func(c Copy) bool { return c.LastV2Write > k.Applied }) {
		changes = append(changes, "later changes of v2 keys")
	}
	return changes
}

// ask returns what the operator is told of the count, and has to type. whyMore is the result of bounds.explain.
func (l Loss) ask(k Kept, serves bool, whyMore string) (question, answer string) {
	source := "the snapshot"
	if k.IsContinued {
		source = "the data on " + k.Name
	}
	if k.Taken != "" {
		source += " (" + k.Taken + ")"
	}
	later := fmt.Sprintf("Everything written after revision %d of %s will be lost", k.Revision, source)
	if k.Revision == 0 {
		later = "Everything written after the new snapshot will be lost"
	}
	counted := fmt.Sprintf("The highest revision found is %d, but %s ends at %d: %d revisions will be lost", l.Highest, source, k.Revision, l.Revisions())
	answer = fmt.Sprintf("lose %d revisions", l.Revisions())
	switch {
	case serves:
		question, answer = "The cluster is serving. "+later+".", "replace the living cluster"
	case l.Highest == 0:
		question, answer = later+"; how much that is cannot be determined.", "lose what nobody can count"
	case l.IsNone:
		question = fmt.Sprintf("%s has every write that the cluster has accepted: 0 revisions will be lost.", k.Name)
	case k.IsContinued && k.Kind == Salvage && l.Revisions() == 0 && whyMore != "":
		question = fmt.Sprintf("All writes in the database and the WAL on %s are kept. No later revision was found, but the loss is not known: %s.", k.Name, whyMore)
	case whyMore == "":
		question = counted + "."
	case l.Revisions() == 0:
		question = later + ". No later revision was found, but the loss is not known: " + whyMore + "."
	default:
		question = counted + ", or more: " + whyMore + "."
	}
	if l.Covers.IsCounted() && l.Saved != k.Revision {
		question += " The other revisions were skipped by an earlier restore, and contain no writes."
	}
	if len(l.Changes) == 0 && !k.IsContinued { // a WAL shows only the recent ones
		question += " Changes of users, roles and passwords since the snapshot are lost too; revisions do not count them."
	}
	return question, answer
}

// DescribeUncounted returns sentences on what the number of revisions leaves out; "" if it is the whole loss.
func (l Loss) DescribeUncounted() string {
	switch all := slices.Concat(l.Doubts, l.Changes); {
	case len(all) > 0:
		return "The full loss is not known. Not counted: " + strings.Join(all, "; ") + "."
	case !l.IsCounted:
		return "The loss is not known, because the revisions of the old data could not be compared with those of the snapshot."
	}
	return ""
}

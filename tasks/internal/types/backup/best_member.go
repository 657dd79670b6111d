package backup

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// bestMember is the member whose data loses least. The zero value means that there is none.
type bestMember struct {
	host               string
	revision           int64 // up to which it has the writes of a backup with the same history
	isStopped, answers bool
}

// chooseMember takes the most recent WAL that can be applied to its database. Any other database wins only if that WAL
// cannot lead to its revision.
func (a bestSourceArgs) chooseMember(all []sources.Copy, members int) (best bestMember) {
	usable := lists.Filter(all, func(c sources.Copy) bool { return c.IsUsable })
	if replayable := lists.Filter(usable, sources.Copy.CanReplay); len(replayable) > 0 {
		best = a.chooseByWAL(replayable, lists.Filter(all, sources.Copy.HasWAL), members)
	}
	for _, c := range usable {
		if !c.CanReplay() && c.Revision > best.revision {
			best = a.describe(c)
		}
	}
	return best
}

func (a bestSourceArgs) chooseByWAL(replayable, readable []sources.Copy, members int) bestMember {
	newest := slices.MaxFunc(replayable, func(a, b sources.Copy) int { return a.End.Compare(b.End) })
	isLater := func(c sources.Copy) bool { return c.End.IsAfter(newest.End) }
	equal := lists.Filter(replayable, func(c sources.Copy) bool { return c.End.Compare(newest.End) == 0 })
	// A snapshot lacks what is only in the WAL, so a running member is taken only if nothing is lost by that.
	if stopped := lists.Find(equal, func(c sources.Copy) bool { return !c.IsLocked }); stopped != nil {
		newest = *stopped
	}
	running := lists.Find(equal, func(c sources.Copy) bool { return c.IsLocked && a.Revision >= c.Revision })
	reach := newest.Revision + max(newest.Pending, 0)
	if running != nil && a.Revision >= reach {
		newest = *running
	}
	best := a.describe(newest)

	// Otherwise another leader may have replaced the last entries, and a backup may have its writes.
	hasAllCommitted := len(readable) >= world.Quorum(members) && !slices.ContainsFunc(readable, isLater)
	if hasAllCommitted {
		best.revision = max(best.revision, reach)
	}
	return best
}

func (a bestSourceArgs) describe(c sources.Copy) bestMember {
	best := bestMember{host: c.Host, revision: c.Revision, isStopped: !c.IsLocked}
	if c.IsLocked && a.Revision >= best.revision {
		best.answers, best.revision = true, a.Revision
	}
	return best
}

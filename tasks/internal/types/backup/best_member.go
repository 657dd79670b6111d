package backup

import (
	"cmp"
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

// chooseMember takes the survivor that a recovery would take.
func (a bestSourceArgs) chooseMember(all []sources.Copy, members int) bestMember {
	all, _ = sources.SplitSuperseded(all)
	usable := lists.Filter(all, func(c sources.Copy) bool { return c.IsUsable })
	if len(usable) == 0 {
		return bestMember{}
	}
	database := slices.MaxFunc(usable, func(a, b sources.Copy) int { return cmp.Compare(a.Revision, b.Revision) })
	host := sources.Replacement{Copies: usable}.FindSurvivor(database.Host)
	survivor := *lists.Find(usable, func(c sources.Copy) bool { return c.Host == host })
	if !survivor.CanReplay() {
		return a.describe(survivor)
	}
	return a.chooseAmongEqual(survivor, lists.Filter(usable, sources.Copy.CanReplay), lists.Filter(all, sources.Copy.HasWAL), members)
}

// chooseAmongEqual chooses among the members whose WAL ends like that of newest, by whether they run.
func (a bestSourceArgs) chooseAmongEqual(newest sources.Copy, replayable, readable []sources.Copy, members int) bestMember {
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

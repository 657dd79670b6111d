package backup

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// Wanted is what a backup has to be like to be chosen without a doubt.
type Wanted struct {
	clusterID string // "" if it is not known
	server    string // the version of etcd that will use the backup; "" for any
	Now       time.Time
}

func (w Wanted) isOwn(b Backup) bool {
	return w.clusterID == "" || b.ClusterID == "" || b.ClusterID == w.clusterID
}

// isTooNew reports whether the server refuses the snapshot.
func (w Wanted) isTooNew(b Backup) bool { return !w.canRead(b.AsBase()) }

func (w Wanted) canRead(b segment.Base) bool { return world.CheckReadable(w.server, b.Version).Holds }

// objection returns what speaks against a backup; "" if nothing does.
func (w Wanted) objection(b Backup) string {
	switch {
	case !w.isOwn(b):
		return fmt.Sprintf("backup %s is from another cluster, or from this one before or after a restore: it has the cluster ID %s, and this cluster has %s", b.Name, b.ClusterID, w.clusterID)
	case b.Taken.Sub(w.Now) >= MaxAhead:
		return fmt.Sprintf("backup %s has a time in the future, %s: a clock was or is wrong", b.Name, ShowTime(b.Taken))
	case w.isTooNew(b):
		return fmt.Sprintf("backup %s is from etcd %s, which etcd %s cannot read (to use it, install that minor version on the hosts)", b.Name, b.Version, w.server)
	case b.IsOfOddMember():
		return fmt.Sprintf("backup %s is from member %s, whose data has differed from that of other members", b.Name, b.MemberID)
	}
	return b.SizeWarning()
}

// pick returns the index of the newest backup against which nothing speaks. If there is none, it is the
// newest that can be restored at all, and of this cluster if there is one. tried is not empty.
func (w Wanted) pick(tried []Backup) int {
	for _, fits := range []func(Backup) bool{
		func(b Backup) bool { return w.objection(b) == "" },
		func(b Backup) bool { return !w.isTooNew(b) && w.isOwn(b) && !b.MayLackKeys() },
		func(b Backup) bool { return !w.isTooNew(b) && w.isOwn(b) },
		func(b Backup) bool { return !w.isTooNew(b) && !b.MayLackKeys() && b.Taken.Sub(w.Now) < MaxAhead },
		func(b Backup) bool { return !w.isTooNew(b) },
	} {
		if i := slices.IndexFunc(tried, fits); i >= 0 {
			return i
		}
	}
	return 0
}

// doubtsOn returns why the backup at an index of tried may not be the one that the operator wants. tried is
// sorted, newest first.
func (w Wanted) doubtsOn(tried []Backup, at int) (doubts []string) {
	chosen := tried[at]
	if why := w.objection(chosen); why != "" {
		doubts = append(doubts, why)
	}
	if i := slices.IndexFunc(tried[:at], func(b Backup) bool { return b.Name != chosen.Name }); i >= 0 {
		doubts = append(doubts, "a newer backup was not chosen: "+w.objection(tried[i]))
	}
	older := tried[at:]
	if i := slices.IndexFunc(older, func(b Backup) bool { return b.ClusterID != chosen.ClusterID }); i >= 0 {
		switch other := older[i]; {
		case w.clusterID == "":
			doubts = append(doubts, fmt.Sprintf("backup %s may be from another cluster: it has the cluster ID %s, %s has %s, and the ID of this cluster is not known",
				chosen.Name, chosen.ClusterID, other.Name, other.ClusterID))
		case IsMuchSmaller(chosen.TotalKeys, other.TotalKeys) && older[i-1].Taken.After(chosen.Taken.Add(-smallFor)):
			doubts = append(doubts, fmt.Sprintf("backup %s has %s, and %s, from when the cluster ID was %s, has %d",
				chosen.Name, KeyCount(chosen.TotalKeys), other.Name, other.ClusterID, other.TotalKeys))
		}
	}
	furthest := slices.MaxFunc(slices.DeleteFunc(slices.Clone(older), func(b Backup) bool { return b.ClusterID != chosen.ClusterID }),
		func(a, b Backup) int { return cmp.Compare(a.Revision, b.Revision) })
	if furthest.Revision > chosen.Revision {
		doubts = append(doubts, fmt.Sprintf("backup %s has revision %d, but the older %s has %d: a clock was wrong, or the cluster was recreated",
			chosen.Name, chosen.Revision, furthest.Name, furthest.Revision))
	}
	return doubts
}

// doubtsOnUnverified names the newest backup that was passed over only because it has had no test restore. The chosen
// one may be weeks older, if the host that takes the backups has lacked memory since. all is sorted, newest first.
func (w Wanted) doubtsOnUnverified(all []Backup, chosen Backup) []string {
	for _, b := range all {
		isNewer := b.Taken.After(chosen.Taken) && b.Revision > chosen.Revision
		if isNewer && b.State == Complete && b.Trial == nil && w.objection(b) == "" {
			return []string{fmt.Sprintf("backup %s of %s is newer, but was not chosen because it is not verified; to use it, pass its name", b.Name, ShowTime(b.Taken))}
		}
	}
	return nil
}

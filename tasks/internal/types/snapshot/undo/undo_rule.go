package undo

import (
	"fmt"
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// The rule for the way back from a restore: every host answers and still has its old data, and no new data shows a
// write of a client. One host is not enough to tell, because any quorum can accept a write without it.

// restoredHosts are the hosts of all members, also those that are listed as lost.
type restoredHosts []restoredHost

// names returns the names of the hosts that answer and fit.
func (all restoredHosts) names(fits func(restoredHost) bool) (names []string) {
	for _, h := range all {
		if h.Looked && fits(h) {
			names = append(names, h.Host)
		}
	}
	return names
}

// listObstacles returns why the old cluster cannot be brought back. No confirmation overrides these reasons.
func (all restoredHosts) listObstacles() []string {
	return lists.Without(lists.Map(all, restoredHost.findObstacle), "")
}

func (h restoredHost) findObstacle() string {
	isRestoredAgain := h.marker.Run != "" && !h.isRestored() && h.marker.Run != h.point.RestoredBy
	switch {
	case h.Dead && h.Answers != "":
		return fmt.Sprintf("%s is listed as lost, but a member answers at %s", h.Host, h.Answers)
	case h.Dead:
		return ""
	case !h.Looked:
		return fmt.Sprintf("%s does not answer (%s)", h.Host, h.Why)
	case h.unread != "":
		return fmt.Sprintf("on %s, %s", h.Host, h.unread)
	case isRestoredAgain:
		return fmt.Sprintf("%s has the data of another restore, run %s", h.Host, h.marker.Run)
	case h.hasRejoined():
		return fmt.Sprintf("on %s, %s and %s may have the data of different members of the old cluster; move away the directory of the member that is no longer listed",
			h.Host, h.data.path, h.data.as("before"))
	}
	if why := h.data.findObstacle(h.point.HadData); why != "" {
		return fmt.Sprintf("on %s, %s", h.Host, why)
	}
	if why := h.wal.findObstacle(h.point.HadWAL && h.point.HasSeparateWAL()); why != "" {
		return fmt.Sprintf("on %s, %s", h.Host, why)
	}
	return ""
}

func (d swappedDir) findObstacle(existed bool) string {
	hasOld := d.before || (d.live && !d.isNew)
	switch {
	case existed && !hasOld:
		return "the old directory " + d.as("before") + " is gone"
	case d.live && d.before && d.restored: // a swap never leaves all three
		return fmt.Sprintf("%s and %s both exist, although the restored data is not in place; move away the directory that does not have the old data",
			d.path, d.as("before"))
	case d.isNew && d.undone:
		return d.undoneAs + " exists already, and is never overwritten"
	}
	return ""
}

// listWrites returns the evidence that clients have written to the restored cluster, and the hosts for which
// that cannot be ruled out.
func (all restoredHosts) listWrites() (found []string) {
	// Each lease that expires may raise the revision by one. A member that has received a snapshot lacks these entries.
	var revocations int64
	var lostBefore []string
	for _, h := range all {
		lostBefore = append(lostBefore, h.point.Lost...)
		if h.usage != nil {
			revocations = max(revocations, h.usage.Revocations)
		}
	}
	for _, h := range all {
		switch u := h.usage; {
		case h.Dead && !slices.Contains(lostBefore, h.Host):
			found = append(found, fmt.Sprintf("%s is listed as lost, so its data cannot be checked for writes", h.Host))
		case u == nil, h.unread != "":
		case u.Writes > 0:
			found = append(found, fmt.Sprintf("the new data on %s has %s from clients", h.Host, prose.Count(int(u.Writes), "write")))
		case u.Unknown != "":
			found = append(found, fmt.Sprintf("the new data on %s cannot be checked for writes: %s", h.Host, u.Unknown))
		case !h.isRestored():
		case !u.HasWAL:
			found = append(found, fmt.Sprintf("the new data on %s cannot be checked for writes: it has no WAL", h.Host))
		case u.Revision > h.marker.Revision+revocations:
			found = append(found, fmt.Sprintf("the new data on %s has advanced from revision %d to %d", h.Host, h.marker.Revision, u.Revision))
		}
	}
	return found
}

// mayUndo is the verdict on putting back the old data of any host.
func (all restoredHosts) mayUndo(evenIfWritten bool) world.Verdict {
	units := lists.Map(all, func(h restoredHost) world.HostEvidence {
		h.Ours = false // on the way back, the new members are those that must not run
		// The way back itself changes the files of masked units, so another host may be just before its reload.
		h.StaleMask = false
		return h.HostEvidence
	})
	v := new(world.Cluster).MayReplace(units, false)
	for _, why := range all.listObstacles() {
		v.Checks = append(v.Checks, plans.Check("can-go-back", false, "fix that, then continue", "%s", why))
	}
	writes := all.listWrites()
	for _, why := range writes {
		v.Checks = append(v.Checks, plans.Check("no-new-writes", evenIfWritten,
			"keep the restored cluster, or use the playbook undo-restore, which asks whether these writes may be lost", "%s", why))
	}
	if len(writes) == 0 && v.Err() == nil {
		v.Checks = append(v.Checks, plans.Check("no-new-writes", true, "", "no client has written to the restored cluster"))
	}
	return v
}

package check

import (
	"fmt"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/recovery"
)

// A cluster can serve and have lost writes: a majority of its members has started on old copies of
// their data, or on none. A member that is down, or a backup, then has a higher revision than the cluster.

// findProgress returns the highest revision and the highest applied index of the members that answer.
func (j *judge) findProgress() (revision int64, applied uint64) {
	for _, m := range j.Cluster.Members {
		revision, applied = max(revision, m.Revision), max(applied, m.Applied)
	}
	return revision, applied
}

// whyIrreplaceable says why the data on a host may have writes that are nowhere else, although the cluster is not
// behind it; "" if nothing suggests that. Only a person can say whether they count.
func (j *judge) whyIrreplaceable(h *HostFacts) string {
	o := h.outline()
	revision, _ := j.findProgress()
	switch {
	case j.hasDivergedWAL(h) && !h.Evidence.Forked:
		return fmt.Sprintf("The data on %s has diverged from the cluster's: %s. A start could overwrite the only copy.", h.Host, h.Evidence.history.Why)
	case o == nil:
	case !j.isOwnData(h) && h.State == "active" && o.Revision > 1:
		return "etcd on " + h.Host + " runs as another cluster, " + h.Evidence.Data.Cluster + ", which has keys and may have clients."
	case j.isOwnData(h) && h.Evidence.Forked:
		return fmt.Sprintf("The cluster lacks the last write in the database on %s, at revision %d: the two have diverged.", h.Host, o.Revision)
	case j.isOwnData(h) && h.State == "active" && j.memberOn(h.Host) == nil && (o.Revision > revision || o.Revision > 1 && len(o.Members) == 1):
		return fmt.Sprintf("etcd on %s runs as a separate cluster with the same ID, as after force-new-cluster or a manual restore. "+
			"It has revision %d, and this cluster has %d.", h.Host, o.Revision, revision)
	}
	return ""
}

// isOwnData reports whether the data on a host is of this cluster. Its log has the ID; without a log,
// the members in its database show it.
func (j *judge) isOwnData(h *HostFacts) bool {
	d := h.observation().Data
	if d == nil || d.Cluster != "" || d.Outline == nil {
		return d != nil && (j.id == "" || d.Cluster == j.id)
	}
	listed := world.Cluster{Members: j.members}
	for _, m := range d.Outline.Members {
		if listed.Member(m.ID) != nil || listed.OnHost(h.Host) != nil && listed.OnHost(h.Host).ID == "" && sharesURL(m.PeerURLs, j.hostSpec(h.Host).Member.PeerURLs) {
			return true
		}
	}
	return false
}

// judgeHistory finds the database or the backup that has the most writes that the cluster lacks.
func (j *judge) judgeHistory() {
	if !j.hasQuorum() {
		return
	}
	j.judgeOrigin()
	j.judgeLeaderLog()
	revision, _ := j.findProgress()
	for _, s := range j.listSteps(nil, recovery.Recover, recovery.Restore) {
		m, place := s.On[0], "the database on "+s.On[0].Member.Host
		if !j.state.IsAhead(m) {
			continue
		} else if m.Role == recovery.Backup {
			place = "its backup of " + j.findBackup().Taken.UTC().Format(time.DateTime)
		}
		j.offerSteps(j.add(Critical, "data-went-back", wholeCluster, fmt.Sprintf("The cluster has lost writes: it is at revision %d, but %s has revision %d.", revision, place, m.Copy.Revision),
			"Restore the cluster from that newer data. If the cluster was rolled back on purpose, take a new backup, and replace the members that are down."), []recovery.Step{s})
	}
}

// judgeLeaderLog is for a leader that was started on a log that had lost entries, beside a whole database.
func (j *judge) judgeLeaderLog() {
	for _, m := range j.members {
		if h := j.observedHost(m.Host); h != nil && h.logLacksWrites {
			j.offerSteps(j.add(Critical, "log-incomplete", h.Host, "The WAL of the leader, on "+h.Host+", lacks writes that its database has. A member that joins would not get them.",
				"Rebuild the cluster from its current data."), j.listSteps(findMachine(j.state, m), recovery.Rebuild))
		}
	}
}

// hasOtherBackup reports whether the newest backup is of another cluster than the one that answers, and the
// inventory does not say that this one is right.
func (j *judge) hasOtherBackup() bool {
	b := j.findNewestBackup("")
	return j.Cluster.Known && j.pinnedID() == "" && b != nil && b.ClusterID != "" && j.findNewestBackup(j.Cluster.ID) == nil
}

// judgeOrigin is for members that serve on the data of a cluster that no backup is of, and no restore has made.
func (j *judge) judgeOrigin() {
	unread := slices.ContainsFunc(j.Hosts, func(h HostFacts) bool { return h.Evidence == nil })
	if !j.hasOtherBackup() || unread || slices.ContainsFunc(j.Hosts, HostFacts.isRestored) {
		return
	}
	restore := j.newRestore("the current data is set aside. You must type a confirmation.",
		j.findNewestBackup(""), "latest", "even_if_healthy=true")
	restore = restore.withConditionalCost("Only if the backup is from the right cluster", restore.Cost)
	j.add(Warning, "wrong-cluster", wholeCluster,
		fmt.Sprintf("The members belong to cluster %s, but the backups are from cluster %s, and no restore by etcdplay explains the difference.", j.id, j.findNewestBackup("").ClusterID),
		"If this cluster is the right one, set id in the inventory to its ID, or take a backup.").require(NeedData).offer(restore)
}

package check

import (
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/backup"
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

// isAhead reports whether a database of this cluster, on a host where etcd does not run, has a higher
// revision than the cluster.
func (j *judge) isAhead(h *HostFacts) bool {
	d := h.evidence().Data
	revision, _ := j.findProgress()
	return j.hasQuorum() && d != nil && d.Whole && !h.runs() && j.isOwnData(h) && d.Revision > revision
}

// whyPrecious says why the data on a host may have writes that are nowhere else, although the cluster is not
// behind it; "" if nothing suggests that. Only a person can say whether they count.
func (j *judge) whyPrecious(h *HostFacts) string {
	o := h.outline()
	revision, _ := j.findProgress()
	switch {
	case o == nil:
	case !j.isOwnData(h) && h.State == "active" && o.Revision > 1:
		return "etcd on " + h.Host + " runs as another cluster, " + h.Evidence.Data.Cluster + ", which has keys and may have clients."
	case j.isOwnData(h) && h.Evidence.Forked:
		return fmt.Sprintf("The cluster lacks the last write in the database on %s, at revision %d: the two have gone on apart.", h.Host, o.Revision)
	case j.isOwnData(h) && h.State == "active" && j.memberOn(h.Host) == nil && (o.Revision > revision || o.Revision > 1 && len(o.Members) == 1):
		return fmt.Sprintf("etcd on %s runs as a cluster of its own with the same ID, as after force-new-cluster or a restore by hand. It has revision %d, and this one %d.", h.Host, o.Revision, revision)
	}
	return ""
}

// adviseChoice is for a host with precious data. setAside is the remedy by which it gets that of the cluster.
func (j *judge) adviseChoice(h *HostFacts, setAside Remedy, add func(cure string, commands ...string) *Finding) {
	setAside.Cost = "Only if the cluster's data is the right one: what only " + h.Host + " has is set aside, and lost to clients."
	f := add("Find out which data the clients should have, and copy what is needed of the other.").require(NeedData, h.Host).offer(setAside.leaveToPerson())
	if f.Cause += " " + j.whyPrecious(h); h.Evidence.Data.Whole && j.isOwnData(h) {
		restore := j.restoreDatabase(h)
		restore.Cost = "Only if the data on " + h.Host + " is the right one. " + restore.Cost
		f.offer(restore.leaveToPerson())
	}
}

const costsLaterWrites = "Clients are stopped meanwhile, and what they have written since the loss is lost. It has to be confirmed by typing."

// restoreDatabase returns the remedy that replaces the cluster that serves by the database on a host.
func (j *judge) restoreDatabase(h *HostFacts) Remedy {
	return j.newRecovery(costsLaterWrites, "restore-v3",
		"snapshot="+path.Join(h.DataDir, "member/snap/db"), "snapshot_on="+h.Host, "snapshot_from_data_dir=true", "even_if_healthy=true")
}

// isOwnData reports whether the data on a host is of this cluster. Its log has the ID; without a log,
// the members in its database show it.
func (j *judge) isOwnData(h *HostFacts) bool {
	d := h.evidence().Data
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

// canCatchUp reports whether a member that is ahead can simply start: the cluster has all entries of its
// log, and has only lost their effect. Once it serves, the others are replaced.
func (j *judge) canCatchUp(m world.Member) bool {
	_, applied := j.findProgress()
	return j.whyUnusable(m) == "" && j.hostFacts(m.Host).Evidence.Data.Applied <= applied
}

// judgeHistory finds the database or the backup that has the most writes that the cluster lacks.
func (j *judge) judgeHistory() {
	if !j.hasQuorum() {
		return
	}
	j.judgeOrigin()
	j.judgeLeaderLog()
	revision, _ := j.findProgress()
	most, cause := revision, ""
	var restore Remedy
	if b := j.findBackupAhead(); b != nil {
		most, cause = b.Revision, "its backup of "+b.Taken.UTC().Format(time.DateTime)
		restore = j.newRestore(costsLaterWrites, b, b.Name, "even_if_healthy=true")
	}
	for i := range j.Hosts {
		h := &j.Hosts[i]
		if !j.isAhead(h) || h.Evidence.Data.Revision < most {
			continue
		}
		if m := j.memberOn(h.Host); m != nil && j.canCatchUp(*m) && h.Failure == "" {
			return
		}
		most, cause = h.Evidence.Data.Revision, "the database on "+h.Host
		restore = j.restoreDatabase(h)
	}
	if cause != "" {
		j.add(Critical, "data-went-back", wholeCluster, fmt.Sprintf("The cluster has lost writes: it is at revision %d, but %s has revision %d.", revision, cause, most),
			"Restore the cluster from that. If it was set back on purpose, make a new backup, and replace the members that are down.").offer(restore)
	}
}

// findBackupAhead returns the newest backup if it has writes that the cluster lacks; else nil.
func (j *judge) findBackupAhead() *backup.Backup {
	revision, _ := j.findProgress()
	if b := j.findNewestBackup(j.id); j.hasQuorum() && b != nil && b.ClusterID == j.id && b.Revision > revision {
		return b
	}
	return nil
}

// judgeLeaderLog is for a leader that was started on a log that had lost entries, beside a whole database.
func (j *judge) judgeLeaderLog() {
	if i := slices.IndexFunc(j.Hosts, func(h HostFacts) bool { return h.logLacksWrites }); i >= 0 {
		j.add(Critical, "log-incomplete", j.Hosts[i].Host,
			"The log of the leader, on "+j.Hosts[i].Host+", lacks writes that its database has. A member that joins would not get them.",
			"Make a new cluster of the present data.").offer(j.restorePresent())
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
	restore := j.newRestore("Only if the backup is of the right cluster: the present data is set aside. It has to be confirmed by typing.",
		j.findNewestBackup(""), "latest", "even_if_healthy=true")
	j.add(Warning, "wrong-cluster", wholeCluster,
		fmt.Sprintf("The members are those of cluster %s, but the backups are of cluster %s, and etcdplay has not restored one.", j.id, j.findNewestBackup("").ClusterID),
		"If this cluster is the right one, write its ID into the inventory (id), or make a backup.").require(NeedData).offer(restore.leaveToPerson())
}

package check

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/lists"
)

// adviseRecovery is for a cluster of which too few members have data for a quorum.
func (j *judge) adviseRecovery(add func(cure string, commands ...string) *Finding) {
	recoveries := j.listRecoveries(nil)
	empty := !slices.ContainsFunc(j.Hosts, func(h HostFacts) bool { return !h.NoData })
	switch {
	case j.Client.API == 2:
		add("Too few members have their data for a quorum. Continue with the data of one of them.", j.etcdplay("plan", "force-new-cluster-v2", "--var", "survivor=HOST")...).require(NeedData)
	case len(recoveries) > 0:
		add("Too few members have their data for a quorum, so starting them does not help. Make a new cluster of the most data that is left.").offer(recoveries...)
	case empty:
		add("If the cluster is new, create it. If its hosts or their data were lost, restore a snapshot. These plans change nothing yet.",
			slices.Concat(j.etcdplay("plan", "bootstrap"), j.etcdplay("plan", "restore-v3", "--var", "snapshot=/PATH"))...).require(NeedData)
	default:
		add("No member has a whole database, and the inventory knows no backup. Restore a snapshot from elsewhere. The plan changes nothing yet.",
			j.etcdplay("plan", "restore-v3", "--var", "snapshot=/PATH")...).require(NeedData)
	}
}

// findSurvivor returns the host whose database a recovery would take, and its revision; "" if no database is
// of use. The revision is 0 if it was not read.
func (j *judge) findSurvivor() (host string, revision int64) {
	var all []world.Remains
	for i := range j.Hosts {
		h := &j.Hosts[i]
		d, m := h.evidence().Data, j.memberOn(h.Host)
		r := world.Remains{Host: h.Host, KeysHash: h.Host} // keys that were not read agree with no others
		switch {
		case h.Why != "" || h.NoData:
		case d == nil && m != nil && j.whyUnusable(*m) == "":
			r.Readable, r.Revision, r.Learner = true, m.Revision, m.Learner
		case j.isOwnData(h) && d.Outline != nil:
			r.Readable, r.Revision, r.Learner = d.Whole || d.Locked, d.Outline.Revision, d.Learner
			r.Removed, r.KeysHash = d.Removed, cmp.Or(d.KeysHash, r.KeysHash)
			if d.LogReadable {
				r.Term, r.Index = d.Term, d.Index
			}
		}
		all = append(all, r)
	}
	if best := world.BestRemains(all); best >= 0 {
		return all[best].Host, all[best].Revision
	}
	return "", 0
}

// listRecoveries returns the ways to a new cluster without the lost hosts, the one that loses least first.
func (j *judge) listRecoveries(lost []string) (all []Remedy) {
	if j.Client.API == 2 || len(lost) == len(j.Hosts) {
		return nil
	}
	var vars []string
	if len(lost) > 0 {
		vars = append(vars, "lost="+listHosts(lost))
	}
	foreign := lists.Filter(j.Hosts, func(h HostFacts) bool { return h.outline() != nil && !j.isOwnData(&h) })
	if slices.ContainsFunc(foreign, func(h HostFacts) bool { return h.runs() }) {
		vars = append(vars, "even_if_other=true")
	}
	const typed = " That has to be confirmed by typing."
	survivor, revision := j.findSurvivor()
	if survivor != "" {
		own, upTo := slices.Clone(vars), ""
		if len(foreign) > 0 {
			own = append(own, "survivor="+survivor)
		}
		if revision > 0 {
			upTo = fmt.Sprintf(", which has revision %d", revision)
		}
		all = append(all, j.newRecovery("Writes are lost that are not in the database on "+survivor+upTo+"."+typed, "recover-quorum-v3", own...))
	}
	if b := cmp.Or(j.findNewestBackup(j.id), j.findNewestBackup("")); b != nil {
		cost := fmt.Sprintf("Writes are lost that are not in the backup of %s, which has revision %d.", b.Taken.UTC().Format(time.DateTime), b.Revision)
		all = append(all, j.newRestore(cost+typed, b, "latest", vars...))
		if b.ClusterID == j.id && revision > 0 && b.Revision > revision {
			all[0].Cost = "Only if the backup cannot be used. " + all[0].Cost
			all = []Remedy{all[1], all[0].leaveToPerson()}
		}
	}
	return all
}

// newRestore is newRemedy for the restore of a backup, which the playbook finds by name. See newRecovery.
func (j *judge) newRestore(cost string, b *backup.Backup, name string, vars ...string) Remedy {
	vars = append([]string{"snapshot=" + name}, vars...)
	if b.HasAlarm {
		vars = append(vars, "even_if_alarm=true")
	}
	return j.newRemedy(cost, "restore-v3", vars...)
}

// newRecovery is newRemedy for a playbook that makes a new cluster of present data. An alarm in that data
// is left to a later step, which needs the new ID in the inventory, and so a run that has ended well.
func (j *judge) newRecovery(cost, playbook string, vars ...string) Remedy {
	if len(j.Cluster.Alarms) > 0 || slices.ContainsFunc(j.Hosts, func(h HostFacts) bool { return h.outline() != nil && h.outline().HasAlarm }) {
		vars = append(vars, "even_if_alarm=true")
	}
	return j.newRemedy(cost, playbook, vars...)
}

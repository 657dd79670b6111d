package check

import (
	"fmt"

	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/recovery"
)

// judgeAlarms is for the alarms of the cluster, each of which makes all members refuse
// writes. A member that was removed can have left one.
func (j *judge) judgeAlarms() {
	c := j.Cluster
	by := map[string][]string{}
	for _, a := range c.Alarms {
		if a.Member != "" {
			by[a.Kind] = append(by[a.Kind], c.RaisedBy(a))
		} else if by[a.Kind] == nil {
			by[a.Kind] = []string{}
		}
	}
	for kind, raised := range by {
		from := ""
		if len(raised) > 0 {
			from = " on " + prose.List(raised)
		}
		switch kind {
		case world.NoSpace:
			j.judgeNoSpace(from)
		case world.Corrupt:
			j.judgeCorrupt(from)
		default:
			j.add(Critical, "alarm-unknown", wholeCluster, fmt.Sprintf("The cluster has the alarm %s%s.", kind, from),
				"Find out why it was raised, fix the cause, then disarm the alarm.", j.etcdctl("alarm list"), j.etcdctl("alarm disarm"))
		}
	}
}

// judgeNoSpace is for the alarm NOSPACE. It remains until it is disarmed, also if there is
// room again, or if the member that raised it is gone.
func (j *judge) judgeNoSpace(from string) {
	cause := fmt.Sprintf("The cluster refuses writes because of the alarm NOSPACE%s", from)
	full := j.fullest()
	if full.Quota > 0 {
		cause += fmt.Sprintf(": the fullest database, on %s, uses %s, and its quota is %s", j.label(full.ID), size.Format(full.Size), size.Format(full.Quota))
		if percent(full.Size, full.Quota) < quotaWarning {
			j.add(Critical, "alarm-nospace", wholeCluster, cause+".", "The databases are below the quota again, so disarm the alarm.").offer(j.disarm(world.NoSpace))
			return
		}
	}
	f := j.add(Critical, "alarm-nospace", wholeCluster, cause+".", "Free up space. This command compacts the history, defragments the members and disarms the alarm.").
		offer(j.newRemedy("All keys are kept, and their old revisions are compacted."+j.pause(), "free-space", j.withDowntime()...))
	if full.Quota < 8<<30 {
		f.offer(j.newRemedy("Use this if current keys fill the database. Each member is restarted with a higher quota.",
			"configure", j.withDowntime("set=quota-backend-bytes=8GiB")...).leaveToPerson())
	}
}

func (j *judge) disarm(alarm string) Remedy {
	return j.newRemedy(costsNothing, "disarm-alarm", "alarm="+alarm)
}

// judgeCorrupt is for the alarm CORRUPT, for which the data has been compared.
func (j *judge) judgeCorrupt(from string) {
	cause := fmt.Sprintf("The cluster refuses writes because of the alarm CORRUPT%s: members were found with different data.", from)
	if d := j.Data; d != nil && d.Equal && len(d.Missing) == 0 {
		j.add(Critical, "alarm-corrupt", wholeCluster, fmt.Sprintf("%s All voters have the same data now, at revision %d.", cause, d.Revision),
			"Disarm the alarm.").offer(j.disarm(world.Corrupt))
		return
	}
	j.add(Critical, "alarm-corrupt", wholeCluster, cause, "First replace the members with wrong data, then disarm the alarm.", j.disarm(world.Corrupt).Command)
}

// judgeLostWrites is for members that lack writes which another one has. The one with the most data stays,
// even if it is alone.
func (j *judge) judgeLostWrites() {
	c := j.Cluster
	for _, m := range c.Lacking() {
		about := c.UniqueLabel(m)
		f := j.add(Critical, "data-differs", about, "Member "+about+" "+m.DescribeLoss()+". Its clients read old data.", "Replace the member: it then gets the leader's data.")
		j.offerSteps(f, j.listSteps(nil, recovery.MoveLeader))
		j.offerReplacement(f, m.ID)
		if better := c.BetterLeader(); better != nil {
			f.Cure = "Move the leadership to " + c.UniqueLabel(*better) + ", which has the most data. Then replace " + about + ", so that it gets the leader's data."
			if j.hostOf(*better) == "" {
				f.Commands = []string{j.etcdctl("move-leader " + better.ID)}
			}
		}
		if b := c.Budget(); b.Healthy < b.Voters {
			f.Cure += " Before you replace " + about + ", start or replace the voters that are down."
		}
	}
}

// offerReplacement is for a member that serves on useless data. If the inventory has no host for it, a person removes it.
func (j *judge) offerReplacement(f *Finding, id string) {
	m := findMachine(j.state, *(&world.Cluster{Members: j.members}).Member(id))
	steps := j.listSteps(m, recovery.Rebuild)
	if len(steps) == 0 {
		steps = j.listSteps(m, recovery.Replace)
	} else {
		f.Cure = "Do not restart this member. The cluster cannot spare it for a replacement, so restore the cluster from a fresh snapshot."
	}
	if j.offerSteps(f, steps); m.Role == recovery.Unlisted {
		f.offer(j.replaceMember(m.Member))
	}
}

// judgeData is for the comparison of the data.
func (j *judge) judgeData() {
	j.judgeLostWrites()
	d := j.Data
	if d == nil {
		return
	}
	for _, id := range d.Different {
		m := j.Cluster.Member(id)
		if m == nil || !j.differs(*m) {
			continue
		}
		about := j.Cluster.UniqueLabel(*m)
		j.offerReplacement(j.add(Critical, "data-differs", about, fmt.Sprintf("Member %s has different data from the majority of the voters, at revision %d.", about, d.Revision),
			"Replace the member: it then gets the data of the others."), id)
	}
	if !d.Equal && len(d.Different) == 0 && len(j.Cluster.Lacking()) == 0 {
		f := j.add(Critical, "data-differs", wholeCluster, fmt.Sprintf("The voters have different data at revision %d, and no majority of them agrees.", d.Revision),
			"Stop all clients that write. Save the data of each member, then choose the one that is right, and replace the others.", j.etcdctl("endpoint hashkv --cluster")).require(NeedData)
		for _, h := range j.Hosts {
			if m := j.Cluster.OnHost(h.Host); m != nil && m.Health == world.Healthy {
				restore := j.restorePresent("snapshot_on=" + h.Host)
				restore = restore.withConditionalCost("Only if the data on "+h.Host+" is right", "all members get that data. "+restore.Cost)
				f.offer(restore)
			}
		}
	}
	if d.Denied != "" {
		j.add(Note, "data-not-compared", wholeCluster, "The data was not compared: "+d.Denied+".", "Compare again with a user that has the role root.")
		return
	}
	var missing []string
	for _, id := range d.Missing {
		if m := j.Cluster.Member(id); m != nil && m.Health == world.Healthy {
			missing = append(missing, j.Cluster.UniqueLabel(*m))
		}
	}
	if len(missing) > 0 {
		j.add(Note, "data-not-compared", j.names(missing), fmt.Sprintf("No hash of the data at revision %d came from %s.", d.Revision, j.names(missing)), "Compare again when the write load is lower.")
	}
}

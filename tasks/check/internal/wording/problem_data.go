package wording

import (
	"cmp"
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// dataProblem returns nil for a problem of another subject.
func (w Writer) dataProblem(f *diagnose.Finding) *Text {
	switch p := f.Problem.(type) {
	case diagnose.NoSpaceAlarm:
		cause := fmt.Sprintf("The cluster refuses writes because of the alarm NOSPACE%s", onMembers(p.RaisedBy))
		if m := p.Fullest; m.Quota > 0 {
			cause += fmt.Sprintf(": the fullest database, on %s, uses %s, and its quota is %s", w.Label(m.ID), size.Format(m.Size), size.Format(m.Quota))
		}
		return say(cause+".", "Free up space. The playbook free-space compacts the history, defragments the members and disarms the alarm.")
	case diagnose.CorruptAlarm:
		cause := fmt.Sprintf("The cluster refuses writes because of the alarm CORRUPT%s: members were found with different data.", onMembers(p.RaisedBy))
		if p.IsOver {
			return say(fmt.Sprintf("%s All voters have the same data now, at revision %d.", cause, w.Data.Revision), "Disarm the alarm.")
		}
		return say(cause, "First replace the members with wrong data, then disarm the alarm.")
	case diagnose.UnknownAlarm:
		return say(fmt.Sprintf("The cluster has the alarm %s%s.", p.Kind, onMembers(p.RaisedBy)),
			"Find out why it was raised, fix the cause, then disarm the alarm.", w.etcdctl("alarm list"), w.etcdctl("alarm disarm"))
	case diagnose.V2Keys:
		return say("The cluster has "+prose.Count(p.Count, "v2 key")+". Backups contain only v3 keys, and etcd 3.6 has no v2 API.",
			"Move the clients of these keys to the v3 API. Until then, only the members' disks have the keys.")
	case diagnose.LacksWrites:
		return say("Member "+f.About+" "+p.Member.DescribeLoss()+". Its clients read old data.", "Replace the member: it then gets the leader's data.")
	case diagnose.DataDiffers:
		if p.Damage != "" {
			return say(fmt.Sprintf("The database of member %s is damaged: %s. Another member has an intact one.", f.About, p.Damage), cureReplace)
		}
		return say(fmt.Sprintf("Member %s has different data from the majority of the voters, at revision %d.", f.About, w.Data.Revision), cureReplace)
	case diagnose.MembersDiverged:
		damage := when(len(p.Damaged) > 0, " The database is damaged on "+prose.List(p.Damaged)+", so no command keeps that data.")
		return say("The members have diverged: clients have made writes that only some members have."+damage,
			"Stop all clients that write, and choose whose data to keep. Before you run one of these commands, read the keys that you still need from the other members.")
	case diagnose.NoMajority:
		return say(fmt.Sprintf("The voters have different data at revision %d, and no majority of them agrees.", w.Data.Revision),
			"Stop all clients that write. Save the data of each member, then choose the one that is right, and replace the others.", w.etcdctl("endpoint hashkv --cluster"))
	case diagnose.HashDenied:
		return say("The data was not compared: "+w.Data.Denied+".", "Compare again with a user that has the role root.")
	case diagnose.HashMissing:
		if w.Data.Unfinished != "" {
			return say("The comparison of the data was not finished: "+prose.OneLine(w.Data.Unfinished)+".",
				"Remove that cause, and run `"+w.Command("check", "--hash")+"`. It waits up to two hours, and is fastest on a machine near the members.")
		}
		return say(fmt.Sprintf("No hash of the data at revision %d came from %s.", w.Data.Revision, w.names(f.Names)), "Compare again when the write load is lower.")
	case diagnose.DataWentBack:
		return w.describeLoss(p)
	case diagnose.DataReturned:
		return w.describeReturn(p)
	case diagnose.DataDiffered:
		return w.describeStoredDifference(f.About, p)
	case diagnose.SkipsWrites:
		return say(fmt.Sprintf("%s drops new writes: its WAL has lost its end, so its raft index is %d, while its database is at index %d.",
			f.About, w.Database.Committed, w.Database.Applied), "Rebuild the cluster from its current data.")
	case diagnose.ServesDamage:
		damage := cmp.Or(w.Database.Damage, "it lacks "+w.Database.Missing.String()+", which no compaction has removed")
		return say("The database of "+f.About+" is damaged, and has probably lost keys: "+damage+".",
			"Stop etcd on all members now, because each write can overwrite the lost keys. Then run `"+w.salvageCommand()+"`, which salvages them"+when(w.SharedMachine() == nil, " or offers a backup")+".")
	case diagnose.DatabaseUnread:
		return say("The database of "+f.About+" was not searched for missing revisions: "+prose.OneLine(w.Database.Unread)+".", "")
	case diagnose.HistoryChanged:
		return say(fmt.Sprintf("The cluster may have lost writes: it did not continue its recorded history after revision %d of %s.", p.Revision, p.Time.UTC().Format(time.DateTime)),
			"Compare it with that moment: `"+w.Command("keys", "diff", "--at", p.Time.UTC().Format(time.RFC3339Nano))+"`. If nothing is missing, "+w.describeAcceptance(p.Break)+".")
	case diagnose.LeaderWALIncomplete:
		return say("The WAL of the leader, on "+f.About+", lacks writes that its database has. A member that joins would not get them.",
			"Rebuild the cluster from its current data.")
	case diagnose.Fragmented:
		return say(fmt.Sprintf("%s of the database files of %s is unused.", size.Format(p.Unused), w.names(f.Names)),
			"Defragment them when the load is low."+w.pause())
	case diagnose.NoCompaction:
		return w.describeNoCompaction(p)
	case diagnose.NearQuota:
		return say(describeNearQuota(f.About, p), "")
	}
	return nil
}

func (w Writer) describeLoss(p diagnose.DataWentBack) *Text {
	revision, _ := w.Progress()
	newer := "the database on " + p.Host
	var givingUp []string
	if p.Break != nil {
		givingUp = append(givingUp, w.describeAcceptance(*p.Break))
	}
	if p.Source != nil {
		newer = p.Source.Title
	} else {
		givingUp = append(givingUp, "replace the members that are down")
	}
	cause := fmt.Sprintf("The cluster has lost writes: it is at revision %d, but %s has revision %d.", revision, newer, p.Revision)
	if revision >= p.Revision {
		cause = fmt.Sprintf("The cluster has lost writes: it does not continue %s, which has revision %d.", newer, p.Revision)
	}
	if p.Break != nil && p.Break.MayHaveEnded {
		return say(fmt.Sprintf("The cluster had lost the writes of %s, which has revision %d. They may have come back, but that could not be proved: "+
			"the cluster has compacted that revision, or the source could not be read or decrypted in time.", newer, p.Revision),
			"Take a backup on a machine that can decrypt backups, because a backup has more time for the proof. If this finding stays, check your keys. "+
				"If nothing is missing, "+prose.List(givingUp)+". Otherwise restore the cluster from that data.")
	}
	if p.Break != nil && w.Sources.IsVague(*p.Break) {
		cause += " Later backups may also be from before the loss; `" + w.Command("backups") + "` lists them."
	}
	if p.MayHaveOwnWrites {
		return say(cause+" The cluster may also have later writes that only it has.",
			"Decide which writes to keep."+w.adviseComparison(p.Source)+" To keep the cluster's data, "+prose.List(givingUp)+". Otherwise restore the cluster.")
	}
	return say(cause, "Restore the cluster from that data. If the cluster was rolled back on purpose, "+prose.List(givingUp)+".")
}

func (w Writer) describeAcceptance(b sources.Break) string {
	return "accept the loss with `" + w.Command("run", "backup", "--var", b.Acceptance()) + "`"
}

func onMembers(names []string) string { return when(len(names) > 0, " on "+prose.List(names)) }

func describeNearQuota(about string, p diagnose.NearQuota) string {
	m := p.Member
	cause := fmt.Sprintf("The database of %s uses %s, which is %d %% of its quota of %s. When it is full, the cluster refuses writes.",
		about, size.Format(m.Size), p.Percent, size.Format(m.Quota))
	switch p.Mostly {
	case diagnose.UnusedPages:
		return fmt.Sprintf("%s Only %s is in use.", cause, size.Format(m.InUse))
	case diagnose.OldRevisions:
		return fmt.Sprintf("%s It has %d old revisions for %d keys.", cause, m.Revisions, m.Keys)
	}
	return cause + " Nearly all of it is current data."
}

package wording

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/pki"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
)

// upkeepProblem returns nil for a problem of another subject.
func (w Writer) upkeepProblem(f *diagnose.Finding) *Text {
	switch p := f.Problem.(type) {
	case diagnose.VersionFlawed:
		if p.Flaws[0].IsTolerated {
			return say(w.describeFlaws(f.Names, p), "No patch release fixes that. It matters only if your clients use etcd in that way.")
		}
		return say(w.describeFlaws(f.Names, p), w.describeUpgrade(p.Target))
	case diagnose.VersionsDiffer:
		which := lists.Map(p.Versions, func(v string) string { return v + " on " + prose.List(p.Members[v]) })
		return say("The members run different versions of etcd: "+strings.Join(which, "; ")+".",
			"Unless an upgrade is in progress, bring all members to the same version. "+w.describeUpgrade(p.Target))
	case diagnose.DowngradeEnabled:
		cause := fmt.Sprintf("A downgrade to %s is enabled. Until it is over, no member can be added, replaced or upgraded.", strings.TrimSuffix(w.Cluster.Downgrade, ".0"))
		if len(p.Members) == 0 {
			return say(cause+" No member runs that version yet.", "Cancel the downgrade, unless somebody is still working on it.")
		}
		return say(fmt.Sprintf("%s etcd %s already runs on %s.", cause, p.Version, prose.List(p.Members)), "Finish the downgrade."+w.pause())
	case diagnose.BackupsUnread:
		return say("Backups could not be read: "+prose.OneLine(p.Why)+".",
			"Make the backup destination available, or correct its backup block in the inventory. Then list the backups.", w.etcdplay("backups")...)
	case diagnose.BackupSmall:
		if p.Backup.MissingRevisions > 0 {
			return say("The newest "+p.Backup.SizeWarning()+".",
				"Check the data of all members, and take a new backup after the repair. The good backups are kept.", w.etcdplay("check", "--hash")...)
		}
		return say("The newest "+p.Backup.SizeWarning()+".",
			"If the keys were deleted by mistake, the playbook restore-keys brings them back; the larger backup is kept. "+
				"Otherwise no action is needed: the warning clears after a week in which the cluster has keys.", w.etcdplay("backups")...)
	case diagnose.BackupUnverified:
		return say("The newest backup in "+prose.List(p.Destinations)+" is not verified, so a restore takes it only by its name.",
			"On a member's host, a backup leaves out its test restore if the memory does not suffice; its run then warns of that. "+
				"Free or add memory there, or take backups on a machine without a member.", w.etcdplay("backups")...)
	case diagnose.RecordingStopped:
		return say(w.describeStoppedRecording(p.Ranges)+" Later writes would be lost with the cluster, unless a backup has them.",
			"Start the recorder, and read its log: it may be unable to reach the cluster or the destination. "+
				"If you have stopped it on purpose, end the recording with "+advice.Inline("record", "--end")+".")
	case diagnose.RecordingUnusable:
		return say(strings.Join(lists.Map(p.Ranges, func(r backup.Range) string {
			return fmt.Sprintf("The revisions after %d are recorded in %s, but cannot be restored, since no backup is among them. They begin there because %s.", r.FirstRevision, r.Place, r.Cause)
		}), " "), "Take a backup now, and find out in the recorder's log why it has not taken one.")
	case diagnose.BackupsOld:
		return describeOldBackups(p)
	case diagnose.TimerMissing:
		return say(p.Timer.Missing, "Install it again. If it was removed on purpose, run `"+p.Timer.Remove+"` instead.", p.Timer.Update)
	case diagnose.TimerCertificate:
		certificate := fmt.Sprintf("The client certificate of the timer of %s on %s ", p.Timer.Playbook, p.Timer.Host)
		if p.IsDistrusted {
			return say(certificate+"is from a CA that a member no longer trusts.", "Write the present CA into the certificates block, and renew the certificate.", p.Timer.Update)
		}
		return say(certificate+"is valid only until "+pki.FormatDay(p.Until)+".", "Renew it.", p.Timer.Update)
	case diagnose.TimerOutdated:
		if p.Follows {
			return say(fmt.Sprintf("The timer of %s on %s was installed with other members. It finds the present members by itself.", p.Timer.Playbook, p.Timer.Host),
				"Nothing has to be done. To update its copy of the inventory:", p.Timer.Update)
		}
		return say(p.Timer.Outdated+when(p.Timer.Failed, " Its last run has failed."),
			"If a colleague has changed the inventory, get that version first. If your inventory is current, update the timer.", p.Timer.Update)
	case diagnose.TimerOff:
		return say(fmt.Sprintf("The timer of %s on %s is not active, so it starts nothing.", p.Timer.Playbook, p.Timer.Host),
			fmt.Sprintf("Start it as root on %s: systemctl enable --now %s.timer.", p.Timer.Host, p.Timer.Unit))
	case diagnose.TimerFailed:
		return say(fmt.Sprintf("The last scheduled run of %s on %s has failed.", p.Timer.Playbook, p.Timer.Host),
			fmt.Sprintf("As root on %s, read the reason with journalctl -u %s, correct it, and run it again with systemctl start %[2]s.", p.Timer.Host, p.Timer.Unit))
	case diagnose.RunAtWork:
		return say("Another etcdplay process is working on the cluster, and may stop members for a while: "+cmp.Or(p.Run.By, "run "+p.Run.ID)+when(p.Run.Playbook != "", " ("+p.Run.Playbook+")")+".",
			"Wait for it to finish before you change anything.")
	case diagnose.RunOpen:
		return say(fmt.Sprintf("Run %s (%s) was interrupted, so its changes may be half done.", p.Run.ID, p.Run.Playbook), "Resume the run, or abort it.")
	case diagnose.HooksLeft:
		return say(p.Hooks.Describe(), "Once the members serve, resume the run to finish these tasks. If you have done their work manually, add --skip-hooks.")
	}
	return nil
}

// describeFlaws names the first bug of each kind, and counts the rest.
func (w Writer) describeFlaws(members []string, p diagnose.VersionFlawed) string {
	var codes, named []string
	for _, f := range p.Flaws {
		if !slices.Contains(codes, f.Code) {
			codes = append(codes, f.Code)
			named = append(named, f.What)
		}
	}
	more := len(p.Flaws) - len(named)
	return fmt.Sprintf("etcd %s, which runs on %s, %s.", p.Version, w.names(members), strings.Join(named, ". It ")) +
		when(more > 0, " It has "+prose.Count(more, "more known problem")+".")
}

func (w Writer) describeUpgrade(target string) string {
	manager := w.Manager().Name
	switch {
	case target == "":
		return "Upgrade to the newest patch version first, then by one minor version at a time."
	case manager != "":
		return "Upgrade " + strings.Replace(manager, "kubeadm", "Kubernetes, with kubeadm upgrade,", 1) + " to a version that includes etcd " + target + " or later."
	}
	return "Upgrade to " + target + ", one member at a time." + w.pause()
}

func (w Writer) describeStoppedRecording(ranges []backup.Range) string {
	return strings.Join(lists.Map(ranges, func(r backup.Range) string {
		if r.Until.After(w.Now) {
			return fmt.Sprintf("The continuous backup in %s ends in the future, at %s, so a clock is wrong, and it is not known whether the recorder runs.", r.Place, r.Until.Format(time.DateTime))
		}
		return fmt.Sprintf("The continuous backup in %s ended %s, at revision %d.", r.Place, ago(w.Now.Sub(r.Until)), r.LastRevision)
	}), " ")
}

func describeOldBackups(p diagnose.BackupsOld) *Text {
	causes := lists.Map(p.Overdue, func(o diagnose.Overdue) string {
		return fmt.Sprintf("The newest good backup in %s was taken %s, and max_age is %s.", o.Name, ago(o.Age), prose.Duration(o.MaxAge))
	})
	if len(p.Empty) > 0 {
		causes = append(causes, "There is no good backup of the cluster in "+prose.List(p.Empty)+".")
	}
	if len(p.Foreign) > 0 {
		causes = append(causes, fmt.Sprintf("The backups in %s do not have the cluster ID %s: they are from another cluster, or from before a restore.", prose.List(p.Foreign), p.ClusterID))
	}
	if len(p.Unreadable) > 0 {
		causes = append(causes, "The newest good backup in "+prose.List(p.Unreadable)+" is from before a downgrade, and the members' etcd cannot read it.")
	}
	if len(p.Overdue) > 0 {
		return say(strings.Join(causes, " "), "Take a backup now, and find out why the last one is missing.")
	}
	return say(strings.Join(causes, " "), "Take a backup now.")
}

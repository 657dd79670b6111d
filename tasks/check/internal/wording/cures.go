package wording

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine/jobs"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

const (
	cureReplace      = "Replace the member: it then gets the data of the others."
	cureBeforeReboot = "Correct that before the host reboots."
	previousFiles    = " If etcdplay replaced a file, the previous version is next to it as FILE.before-RUN. If rotate-ca was aborted, run it again with the same values."
	withInventory    = " With an inventory, the check also reads the hosts, and suggests a fix."
	// An etcd that runs keeps its directory, whatever its settings say by now.
	cureDataDir   = "If that setting is wrong, correct it, and stop etcd on that host. Otherwise correct the inventory."
	cureAbandoned = "If the next start would use the right data, stop etcd on that host. Otherwise correct that setting before the host reboots."
)

// cures has those that name no host or figure.
var cures = map[diagnose.CureKind]string{
	diagnose.ChooseData:              "Decide which data the clients should use, and copy any keys that you need from the other side. If both sides serve, then stop the wrong one.",
	diagnose.StopToReadData:          "Stop the member, so that its database can be read. The next check shows how to continue with its data.",
	diagnose.KeepNewerData:           "Do not replace its data: it has writes that the cluster lacks.",
	diagnose.CorrectAddress:          "Correct its address first.",
	diagnose.ReconnectMember:         "Fix its connection to the other members first.",
	diagnose.StartMember:             "Start the member again.",
	diagnose.StartMasked:             "Somebody has masked the unit. If the reason no longer applies, start the member.",
	diagnose.StartAfterError:         "Fix the error in etcd's log, if it still applies. Then start the member again.",
	diagnose.StartManually:           "Start the member manually, because playbooks need working credentials.",
	diagnose.RestartFrozen:           "Restart the member.",
	diagnose.AwaitMember:             "etcd is running on its host. Check again in a minute. If the member still does not serve, its log shows what it is waiting for.",
	diagnose.AwaitProgress:           "Leave it alone, and check again later. After a restart, it would begin that work again.",
	diagnose.RetireHost:              "Another host has replaced this one. Stop etcd on the old host permanently, and remove that host from members in the inventory.",
	diagnose.ReplaceMember:           cureReplace,
	diagnose.ReplaceIfClusterIsRight: "If this cluster is the right one, replace the member: its data is then set aside.",
	diagnose.RemoveThenJoin:          "The member cannot be replaced in one step. Remove it, then let the host join again.",
	diagnose.JoinHost:                "Join the host to the cluster. If it was removed on purpose, remove it from members in the inventory instead.",
	diagnose.RebuildForDuplicate: "Two hosts vote and store writes as the same member, and the right host can fail as soon as this one stops. " +
		"Rebuild the cluster from its current data.",
	diagnose.RebuildForIndispensable: "Do not restart this member. The cluster cannot spare it for a replacement, so restore the cluster from a fresh snapshot.",
	diagnose.CorrectCredentials:      "Correct the credentials, and check again.",

	diagnose.AwaitOrRemove:          "If the member is being added right now, check again in a minute. Otherwise start etcd on its host, or remove the member.",
	diagnose.StartAndWriteInventory: "Start its host and etcd again. With an inventory, the check also reads the host, and suggests a fix.",
	diagnose.RemoveUnlessJoining:    "Remove the member, unless somebody is adding it right now.",
	diagnose.RemoveForNewAddress:    "Its host has a different address now, and no longer has the member's data. Remove the member, so that the host can join again.",
	diagnose.RemoveUnlistedLearner:  "It is not among the members in the inventory. Remove it, unless somebody is adding it right now.",
	diagnose.ListHostAsMember:       "Add its host to members in the inventory, so that the check reads it too.",
	diagnose.CorrectUnitFirst:       "Correct the unit and data_dir in the inventory, so that the check can read the hosts.",
	diagnose.StartAndAddHost:        "Start its host and etcd again. Add the host to the inventory, so that the check reads it too.",

	diagnose.MoveAddresses:        "If the inventory is right, move the members to their new addresses.",
	diagnose.StartMembers:         "Start the members that are down. If they do not come back, their logs say why.",
	diagnose.CheckEndpoints:       "Check the endpoints and the network, then whether etcd runs on the hosts.",
	diagnose.AwaitLeader:          "Check again in a few seconds. If there is still no leader, the members' logs show what they are waiting for.",
	diagnose.AwaitAnswers:         "Check again in a few seconds. Then check that this machine reaches the client URLs, and what the logs say.",
	diagnose.AwaitReads:           "Check again in a few seconds. If reads still time out, the members are too slow: check the disks and the CPU load of their hosts, and their logs.",
	diagnose.ProveQuorumLost:      "The cluster needs a recovery, but it may still serve other clients. First fix what safety rule Q12 names.",
	diagnose.ChooseDataThenMove:   "The members have different values at the same revision. Decide which host has the right data, and name it when you change the addresses.",
	diagnose.AbortOutdatedRun:     "An unfinished run keeps etcd from starting. Abort that run: it cannot be resumed, because the members have changed since.",
	diagnose.ChooseV2OrV3:         "Too few members have their data for a quorum, and the cluster has v2 keys, which no snapshot or backup has. Read what a recovery loses before you run it.",
	diagnose.ChooseSource:         "No source has all writes, and starting the members does not bring them together. Decide which writes to keep, and run the command for that source.",
	diagnose.RecoverFromBestData:  "Too few members have their data for a quorum, so starting them does not help. Rebuild the cluster from the most complete data that is left.",
	diagnose.BootstrapOrRestore:   "If the cluster is new, bootstrap it. If its hosts or their data were lost, restore a snapshot. These plans change nothing yet.",
	diagnose.RestoreFromElsewhere: "No member has an intact database, and no backup was found through the inventory. Restore a snapshot from elsewhere. The plan changes nothing yet.",

	diagnose.PinRightCluster: "Set id in the inventory to the ID of the right cluster.",
	diagnose.ChooseCluster:   "Find out which cluster the clients should use, set id in the inventory to its ID, and stop etcd on the hosts of the other cluster.",
	diagnose.CheckPinnedID:   "Check the endpoints, and the ID of the cluster in the inventory.",
	diagnose.CorrectTypo:     "The settings on the host do not have that URL either. If it is a typo, correct the inventory.",

	diagnose.DisarmAlarm: "The databases are below the quota again, so disarm the alarm.",
	diagnose.Compact:     "Compact the history and defragment the members.",
	diagnose.DeleteKeys:  "Delete keys that are not needed. The playbook free-space lists the largest prefixes.",

	diagnose.LoadCAFirst:     "A CA file has changed since etcd was started, which may be the cause: see the finding about that file.",
	diagnose.RenewByRotation: "Rotate the CA, which also renews the certificates.",
	diagnose.ReplaceTLSFiles: "Put the right certificates and keys into these files before a member restarts. " +
		"etcd reads them for each new connection, but reads the CA file only at startup." + previousFiles,
	diagnose.RevertTLSFiles: "Put the previous certificates back, and restart the members one at a time, so that they trust the new CA. Install the new certificates after that. " +
		"If the previous certificates are gone, and all hosts have the new files, restart etcd on all hosts instead." + previousFiles,

	diagnose.RestoreUnitFile: "Put the unit file back before the host reboots.",
	diagnose.NameOtherUnit:   "Playbooks cannot stop or start this process. If a systemd unit runs it, set unit in the inventory to that unit.",
	diagnose.MoveIntoUnit: "Stopping the unit does not stop this process, and starting the unit fails. " +
		"Stop the process and start the unit, on one host at a time, or correct the unit in the inventory.",
	diagnose.CorrectBeforeReboot: cureBeforeReboot,
	diagnose.CorrectBeforeRepair: "A replacement or a restore would be refused. Correct that while the cluster is healthy.",
	diagnose.AddListener:         "If other machines need to connect, add that address to the setting, and restart the member.",
	diagnose.OpenFirewall:        "If other machines need to connect, check firewalls and routes.",
	diagnose.AdvertiseAddress:    "For clients that ask for the member list, set advertise-client-urls to the address of the host.",
	diagnose.CorrectClientURL:    "Correct the inventory, or the settings.",
}

// describeCure returns usual, the cure of the problem, unless the diagnosis has chosen another.
func (w Writer) describeCure(f *diagnose.Finding, usual string) string {
	if len(f.NotRead) > 0 {
		return w.adviseReadingFirst(f) + w.describeSalvages()
	}
	c := f.Cure
	switch c.Kind {
	case diagnose.ReadAgain:
		return "The data on " + prose.List(c.Hosts) + " could not be compared with the cluster in time. " + w.adviseMoreTime()
	case diagnose.FixObstacle:
		return w.describeObstacle(c.Obstacle).Cure
	case diagnose.ChooseDataDir:
		return strings.Join(lists.Union(lists.Map(f.Names, func(host string) string { return cureSettings(w.Host(host), cureAbandoned) })), " ")
	case diagnose.CorrectThenStart:
		return w.describeBlames(c.Blames)
	case diagnose.FixUnderManager:
		return "On its host, " + f.Host.Manager + " runs etcd. Fix the errors in the logs below; etcd is then started automatically. " + w.Manager().Advice() + "."
	case diagnose.ChooseDataAndStop:
		return "Decide which data the clients should use. To continue with the data on " + f.Host.Name + ", stop etcd there, and check again."
	case diagnose.ReconnectHost:
		return fmt.Sprintf("Its host cannot connect to the peer URLs of %s: check the network and the firewalls between them.", prose.List(c.Hosts))
	case diagnose.MoveLeaderThenReplace:
		return "Move the leadership to " + w.LabelOf(c.Members[0]) + ", which has the most data. Then replace " + f.About + ", so that it gets the leader's data."
	case diagnose.StartOrRemove:
		return "An unfinished run of another machine may have stopped this member on purpose. Decide whether to start the member again or to remove it."
	case diagnose.StartSurvivorAlone:
		return "Let the survivor of the interrupted recovery run without force-new-cluster, before any other member starts."
	case diagnose.ResumeStop:
		return "Resume run " + c.RunID + ", which stopped etcd on that host. The run starts the member once its data is ready."
	case diagnose.AwaitSalvage:
		return "Deal with the damaged database first, because any other job could spread the damage or overwrite lost keys."
	case diagnose.AwaitRun:
		return "Run " + c.RunID + " may be the cause, because it has not finished. Resume that run first."
	case diagnose.ReadLogAfterRestart:
		return "Run " + c.RunID + " has restarted the member, which did not help, and nothing has changed since. Its log shows what it is waiting for."
	case diagnose.ResumeOutage:
		return "Resume run " + c.RunID + ", which stopped the members. The run starts them once their data is ready."
	case diagnose.ResumeMove:
		return "Resume run " + c.RunID + ", which moved the members."
	case diagnose.ResumeParking:
		return "Resume run " + c.RunID + ", which moved the manifest."
	case diagnose.StartWithoutInventory:
		return "Start the members that are down." + describeFirstStart(c.Members) + withInventory
	case diagnose.PowerOnWithoutInventory:
		return "Check whether the hosts that do not answer are powered off, disconnected or overloaded, and start etcd there again." +
			describeFirstStart(c.Members) + withInventory
	case diagnose.FixPeerFaults, diagnose.ResetListeners:
		return w.describePeerFixes(f)
	case diagnose.ReconnectVoters:
		pairs := lists.Map(c.Cuts, func(cut diagnose.Cut) string { return "from " + cut.From + " to " + prose.List(cut.To) })
		return "There is no connection " + strings.Join(pairs, ", nor ") + ": check the network and the firewalls between their peer URLs."
	case diagnose.PowerOnHosts:
		return "Check whether the hosts that cannot be read are powered off, disconnected or overloaded, and start them again." +
			when(len(c.Hosts) == len(w.Hosts), " If all of them are permanently lost, list new hosts in members in the inventory. The next check then shows how to restore a backup onto them.")
	case diagnose.FixHostsFirst:
		return "First fix what keeps etcd from serving on " + prose.List(c.Hosts) + "."
	case diagnose.FixAllUnderManager:
		return w.ManagedHost().Manager + " runs etcd on the hosts. Fix the errors in the logs below; " +
			"etcd is then started automatically." + w.describeManagedRecovery()
	case diagnose.StartAndAddHosts:
		return "Start " + prose.List(lists.Map(c.Members, w.LabelOf)) + " again. Add the hosts to the inventory, so that the check reads them too."
	case diagnose.RecoverFromBestData, diagnose.RestoreFromElsewhere, diagnose.ChooseV2OrV3, diagnose.ChooseSource:
		return cures[c.Kind] + w.describeSalvages()
	case diagnose.RecoverWithManager:
		return "Too few members have their data for a quorum." + w.describeManagedRecovery()
	case diagnose.PinBootstrappedID:
		return fmt.Sprintf("The databases on %s are older than their WALs: etcd has probably lost its WAL, and derived a new cluster ID from changed settings. "+
			"To keep these databases, set id = %q in the inventory's cluster block, and run `%s`.", prose.List(c.Hosts), w.Host(c.Hosts[0]).Data.Cluster, w.Command("repair"))
	case diagnose.Defragment:
		return "Defragment the members." + w.pause()
	case diagnose.RaiseQuota:
		return "Raise the quota, or delete keys that are not needed. The playbook free-space lists the largest prefixes." + w.pause()
	case diagnose.RenewByManager:
		return "Restart " + w.Manager().Name + " on one server at a time: at startup, it renews the certificates that expire soon."
	case diagnose.RenewWithSource:
		return usual + " Pass the CA's certificate and key, or else a signing command (sign_command) or a directory with new certificates (certificates)." +
			when(f.Need != "", " The command repair accepts the same --var flags, and continues until the cluster is healthy.")
	}
	return cmp.Or(cures[c.Kind], usual)
}

// cureSettings returns usual, unless the settings on the host are wrong because their file is gone.
func cureSettings(h *facts.Host, usual string) string {
	if h.Start.LostEnvFile == "" {
		return usual
	}
	return "Restore " + h.Start.LostEnvFile + " with the member's settings before etcd starts again."
}

// afterCure returns what some problems add to any cure.
func afterCure(f *diagnose.Finding) string {
	switch p := f.Problem.(type) {
	case diagnose.LacksWrites:
		return when(p.VotersDown, " Before you replace "+f.About+", start or replace the voters that are down.")
	case diagnose.HostWithoutMember:
		return when(p.Unread, " If it was removed on purpose, remove it from members in the inventory instead.")
	}
	return ""
}

// describeFirstStart says how a new member of this list starts; "" for an empty list.
func describeFirstStart(members []world.Member) string {
	var all []string
	for _, m := range members {
		for _, u := range m.PeerURLs {
			all = append(all, cmp.Or(m.Name, m.Host, "NAME")+"="+u)
		}
	}
	return when(len(members) > 0, fmt.Sprintf(" A new member starts on an empty data directory, with --initial-cluster-state=existing and --initial-cluster=%s.", strings.Join(all, ",")))
}

// describeDelegation says how the tool that runs the cluster does a job.
func (w Writer) describeDelegation(d *diagnose.Delegation) string {
	if d == nil {
		return ""
	}
	condition, _ := w.describeCondition(d.Remedy)
	return " " + when(d.Remedy.Condition != diagnose.Unconditional, condition+": ") + w.Manager().OwnWay(d.Job)
}

// describeSharedMachine returns sentences, after a space, for a finding that a playbook would otherwise end.
func (w Writer) describeSharedMachine(f *diagnose.Finding) string {
	hosts := w.SharedMachine()
	needsRun := len(f.Withheld) > 0 || f.Cure.Kind == diagnose.FixObstacle
	if hosts == nil || !needsRun {
		return ""
	}
	return " The members " + prose.List(hosts) + " are on one host. Several members on one host can be checked and backed up, " +
		"but playbooks that change the cluster need a host for each member. Do this job with etcdctl and the tool that starts these members."
}

// describeManagedRecovery returns sentences, after a space, for a cluster without a quorum that playbooks may not change.
func (w Writer) describeManagedRecovery() string {
	if way := w.Manager().OwnWay(jobs.Recover); way != "" {
		return " Only if too many members are permanently lost: " + way
	}
	return " " + w.Manager().Advice() + "."
}

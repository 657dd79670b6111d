package wording

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

const (
	nothingLost = "Nothing is lost."
	typed       = " You must type a confirmation."
)

// costs has those that name no host or figure. One in lower case always follows a condition.
var costs = map[diagnose.Cost]string{
	diagnose.LosesNothing: nothingLost,
	diagnose.MovesOrRecovers: "Each of these members is restarted. " +
		"If they do not reach a quorum, the cluster is recovered from one member's data, and the other data is set aside. " +
		"You must type a confirmation for that.",
	diagnose.StopsMember:              "Nothing is lost: the member keeps its data, and the cluster has a quorum without it.",
	diagnose.StopsCluster:             "Nothing is lost, but the cluster is unavailable until it is repaired.",
	diagnose.SetsCopyAside:            "Nothing is lost, and the host's old data is set aside.",
	diagnose.LosesOwnWrites:           "The cluster loses any writes that only this member has. You must type a confirmation, unless the plan proves that there are none.",
	diagnose.RemovesMember:            "Nothing is lost: the cluster continues without that member.",
	diagnose.RemovesUntilJoin:         "Nothing is lost. The host joins again in a later step.",
	diagnose.RemovesLostMember:        "the cluster continues without that member.",
	diagnose.ReplacesLostMember:       "a new member on another host gets the data of the others.",
	diagnose.ReplacesLostHost:         "the spare becomes a member.",
	diagnose.AddsSpare:                "The spare becomes a member.",
	diagnose.AddsVoter:                "The cluster gets one more voter.",
	diagnose.StopsStray:               "The cluster loses nothing: that etcd is stopped, and its data is set aside.",
	diagnose.StopsUsedStray:           "Its clients lose their service. Its data is set aside.",
	diagnose.LosesWritesSinceSnapshot: "The cluster is unavailable during the restore, and anything written after the snapshot is lost. You must type a confirmation.",
	diagnose.SetsClusterAside:         "the current data is set aside. You must type a confirmation.",
	diagnose.CompactsHistory:          "Old revisions are compacted. Current keys are kept.",
	diagnose.RaisesQuota:              "Use this if current keys fill the database. Each member is restarted with a higher quota.",
	diagnose.InstallsCertificates:     "first-certificates changes only TLS files.",
	diagnose.ClearsUnusedCluster:      "clear-package sets only unused clusters aside.",
	diagnose.RenewsFiles:              "Nothing is lost, and the old files are kept.",
	diagnose.ResumesRun:               "This runs the remaining steps of the run's plan.",
	diagnose.ResumesElsewhere:         "The run journal is not on this machine. Run the command on the machine where the run was started.",
	diagnose.KeepsNewFiles:            "Nothing is lost. The new settings and binary stay, and a member that serves is not restarted.",
	diagnose.RevertsFiles:             "No data is lost. The old settings and binary are put back, and a member that serves is not restarted. If the run has changed members or moved data, that is not undone.",
	diagnose.UndoesRestore:            "The restored data is set aside. If clients may have written to it, that needs a typed confirmation.",
	diagnose.FinishesRestore:          "You lose all writes that are not in the restored data." + typed,
	diagnose.EndsForce:                "Nothing is lost. The setting that forces a new cluster is removed, and etcd is neither started nor stopped.",
	diagnose.AbortsRun:                "The run is closed, and its unfinished changes are rolled back as far as possible.",
}

// CostOf says when a remedy is right, and what it stops or loses.
func (w Writer) CostOf(r diagnose.Remedy) string {
	condition, cost := w.describeCondition(r)
	text := condition + cost
	if r.LostV2Keys > 0 {
		text += " You also lose " + prose.Count(r.LostV2Keys, "v2 key") + ", which needs a confirmation of its own."
	}
	if len(r.Preparations) > 0 {
		text += " First, on " + r.Host + ": " + w.describePreparations(r) + "."
	}
	if r.Waits {
		text = fmt.Sprintf("Blocked for now by safety rule %s: %s. %s", r.Refusal.ID, r.Refusal.Text, text)
	}
	if len(r.JoinLater) > 0 {
		text += " The cluster begins without " + prose.List(r.JoinLater) + ". Keep members in the inventory as it is, so that `" + w.Command("repair") + "` adds the missing members afterwards."
	}
	if len(r.Emptied) > 0 {
		text += " Find out first why " + prose.List(r.Emptied) + " lost their data at the same time."
	}
	return text + w.describeTakeover(r) + describeNotRead(r.NotRead)
}

func (w Writer) describeCost(r diagnose.Remedy) string {
	switch r.Cost {
	case diagnose.RestartsMember:
		return nothingLost + w.pause()
	case diagnose.CompactsForAlarm:
		return "All keys are kept, and their old revisions are compacted." + w.pause()
	case diagnose.StartsMembers:
		return describeStartCost(r.AtRisk)
	case diagnose.MovesMembers:
		return describeStartCost(r.AtRisk) + " Each of these members is restarted."
	case diagnose.SetsUniqueDataAside:
		return "The cluster keeps its data. Data that exists only on " + r.Host + " is set aside."
	case diagnose.SetsUninspectedDataAside:
		return "The data on " + r.Host + " is set aside."
	case diagnose.LosesWritesSinceBackup:
		return fmt.Sprintf("You lose all writes that are not in %s, which has revision %d.", r.Source.Title, r.Source.Revision) +
			when(r.Source.LacksRevisions, " That backup lacks revisions, so older keys are probably missing too.") + w.describeUncounted(r) + typed
	case diagnose.LosesWritesSinceRollback:
		revision, _ := w.Progress()
		loss := cmp.Or(w.Sources.FindLoss(w.ID), &sources.Break{Revision: revision, FoundRevision: revision})
		return "The cluster is unavailable during the restore, and everything written since the data loss is discarded: " + loss.DescribeWrites(revision) + "." + typed
	case diagnose.LosesWritesBeyondDatabase:
		return "You lose all writes that are not in the database on " + r.Host + when(r.Revision > 0, fmt.Sprint(", which has revision ", r.Revision)) +
			when(r.KeepsWAL, ", or in its WAL") + "." + w.describeWritesInWAL(r) + w.describeUncounted(r) + typed
	case diagnose.LosesWritesBeyondWAL:
		return "The v2 keys and v3 keys on " + r.Host + " are kept. You lose all writes that this member lacks" +
			when(r.LostRevisions > 0, ": up to "+prose.Count(int(r.LostRevisions), "v3 revision")) + "." + typed
	}
	return cmp.Or(describeUnprovedCost(r), costs[r.Cost])
}

func (w Writer) describePreparations(r diagnose.Remedy) string {
	texts := map[diagnose.Preparation]string{
		diagnose.InstallEtcdctl:  "install the etcdctl of its etcd version in /usr/local/bin",
		diagnose.LeaveConfigFile: "move etcd's settings from its configuration file to environment variables",
		diagnose.StopFrozen:      "make sure that the frozen etcd of each other host is stopped",
		diagnose.EnableV2API:     "set ETCD_ENABLE_V2=true",
		diagnose.StartSurvivor:   "start etcd with `systemctl restart --no-block " + w.Host(r.Host).Unit + "`",
	}
	return prose.List(lists.Map(r.Preparations, func(p diagnose.Preparation) string { return texts[p] }))
}

func describeStartCost(atRisk []string) string {
	if len(atRisk) == 0 {
		return nothingLost
	}
	return "The cluster may lack some writes of " + prose.List(atRisk) + ", and the leader may overwrite them. " +
		"Unless the run can rule that out, it first keeps a copy of the data."
}

// describeCondition returns what only a person can know, and the cost as it continues that.
func (w Writer) describeCondition(r diagnose.Remedy) (condition, rest string) {
	const (
		ifCause    = "Only if you know that the data is the cause (the check found no evidence)"
		mayNotHelp = ": the data is set aside, and a new member may not start either."
	)
	cost := w.describeCost(r)
	switch r.Condition {
	case diagnose.IfClusterHasRightData:
		return "Only if the cluster has the right data", ": data that exists only on " + r.Host + " is set aside, and clients can no longer read it."
	case diagnose.IfHostHasRightData:
		return "Only if " + r.Host + " has the right data", ". " + cost
	case diagnose.IfVoterHasRightData:
		condition := "Only if the data on " + r.Host + " is right"
		if len(r.Lost) > 0 {
			condition += ", and " + prose.List(r.Lost) + " will never come back"
		}
		return condition, ": all members get that data, and lose the writes that it lacks. " + cost
	case diagnose.IfOthersHaveRightData:
		return "Only if the other members have the right data", ": the writes that only this member has are set aside." + typed
	case diagnose.IfRivalHasWrongData:
		return "Only if " + nameSourceOf(r) + " has the right data", ": the writes that only another source has are given up. " + cost
	case diagnose.IfSourceHasNeededWrites:
		return "Only if " + nameSourceOf(r) + " has writes that you need more than those of the proposed source", ". " + cost
	case diagnose.IfWritesAreUnneeded:
		return "Only if you do not need the writes that a host has and the cluster lacks", ". " + cost
	case diagnose.IfHostsAreLost:
		return "Only if " + prose.List(r.Lost) + " will never come back", ": " + strings.ToLower(cost[:1]) + cost[1:]
	case diagnose.IfMachineIsLost:
		return "Only if the machine is permanently lost", ": " + cost
	case diagnose.IfHostsAreFixed:
		return "Only once the hosts can be read, and can run etcd", ". " + cost
	case diagnose.IfNoUniqueWrites:
		return "Only if its data has no writes that the cluster lacks", ": the data could not be compared, and is set aside."
	case diagnose.IfDataIsCause:
		return ifCause, mayNotHelp
	case diagnose.IfDataIsCauseOfOutage:
		return ifCause, mayNotHelp + " " + cost
	case diagnose.IfIntended:
		return "Only if the state described above is intended", ". " + cost
	case diagnose.IfNewerDataIsUnusable:
		return "Only if the newer data cannot be used", ". " + cost
	case diagnose.IfV2KeysAreUnneeded:
		return "Only if you can do without the v2 keys", ". " + cost
	case diagnose.IfV2KeysMatterMore:
		return "Only if the v2 keys matter more than the newest writes", ". " + cost
	case diagnose.IfInventoryIsRight:
		return "Only if the inventory is right", ": the member is restarted at that address."
	case diagnose.IfNoOtherClients:
		return "Only if these members serve no other client either", ": etcd is restarted on their hosts."
	case diagnose.IfStrayIsUnneeded:
		return "Only if nobody needs that cluster", ": its data is set aside."
	case diagnose.IfBackupIsRight:
		return "Only if the backup is from the right cluster", ": " + cost
	case diagnose.IfClusterIDIsRight:
		return "Only if cluster " + w.ID + " is the right one", ": the other cluster is stopped, and its data is set aside. " + cost
	}
	return "", cost
}

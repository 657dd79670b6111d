// Package releases knows the releases of etcd, and what can go wrong on the way from one
// minor release to the next. It is a fixed table: it must not run etcd, read files or observe
// a cluster. Begin with Path and Traps. Other packages read and compare versions with Minor and IsAtLeast.
package releases

import (
	"slices"
)

// newest has the newest patch release of each minor release, the oldest first. Path plans
// its stops with it. For a new patch release, change its line here. A new minor release is
// a new line, once its traps are in the table below and its flags in engine/etcdflags.
var newest = []string{
	"3.4.45",
	"3.5.37",
	"3.6.18",
	"3.7.5",
}

// Newest lists the newest patch release of each minor release that is known, the oldest
// first.
func Newest() []string { return slices.Clone(newest) }

// Trap is something that can go wrong in the step from one minor release to the next.
type Trap struct {
	Code string // "members-return"
	Step string // the minor release that the step leads to, such as "3.6"

	// LeaveFrom is the first patch release of the minor release before from which the step
	// does not have this trap: a floor. "" if they all have it.
	LeaveFrom string
	// ArriveAt is the first patch release of the new minor release that does not have this
	// trap. "" if they all have it.
	ArriveAt string

	What   string // what happens, in one or two sentences
	Cure   string // what to do before or during the step
	Source string // the address of the page that says so
}

// Floor returns the first patch release from which the step to a minor release is safe; ""
// if that step is safe from every one.
func Floor(step string) string {
	floor := ""
	for _, t := range traps {
		if t.Step == step && t.LeaveFrom != "" && (floor == "" || mustParse(floor).olderThan(t.LeaveFrom)) {
			floor = t.LeaveFrom
		}
	}
	return floor
}

// Traps lists all traps, by step.
func Traps() []Trap {
	all := slices.Clone(traps)
	for i, t := range all {
		switch {
		case t.LeaveFrom != "":
			all[i].Cure = "Upgrade all members to " + orLater(t.LeaveFrom) + " first."
		case t.ArriveAt != "":
			all[i].Cure = "Upgrade to " + orLater(t.ArriveAt) + "."
		}
	}
	return all
}

const (
	docs  = "https://etcd.io/docs/"
	blog  = "https://etcd.io/blog/"
	pulls = "https://github.com/etcd-io/etcd/pull/"
)

// traps is the table. Every row was read in its source. A row with a release in LeaveFrom
// or ArriveAt needs no cure: that release is the cure.
var traps = []Trap{
	{
		Code: "members-marked-removed", Step: "3.5", Source: pulls + "20995",
		What: "A member that has taken no raft snapshot since the others were added lists them as removed at its first start with 3.5.26 or later. " +
			"etcd 3.6 then shuts these members down permanently.",
		Cure: "Make each 3.4 member take a raft snapshot first, by restarting it with --snapshot-count=1. The upgrade playbook does that.",
	},
	{
		Code: "passwords-emptied", Step: "3.5", Source: pulls + "11943",
		What: "While 3.4 and 3.5 members run side by side, the 3.4 members store an empty password for any password that is set through a 3.5 member. " +
			"The password stays empty after their upgrade.",
		Cure: "Do not add users or change passwords until all members run 3.5. If you already have, set the password again.",
	},
	{
		Code: "data-diverges", Step: "3.5", ArriveAt: "3.5.3", Source: pulls + "13908",
		What: "A member that crashes can end up with different data than the other members.",
	},
	{
		Code: "settings-removed", Step: "3.5", Source: docs + "v3.5/upgrades/upgrade_3_5/",
		What: "etcd does not start with flags that the new version has removed, such as --debug, --log-output and --log-package-levels.",
		Cure: settingsCure,
	},
	{
		Code: "learners-return", Step: "3.6", LeaveFrom: "3.5.24", Source: blog + "2025/upgrade_from_3.5_to_3.6_issue_followup/",
		What: "Members that were promoted can become learners again. With two of them, etcd does not start.",
	},
	{
		Code: "members-return", Step: "3.6", LeaveFrom: "3.5.26", Source: blog + "2025/zombie_members_upgrade/",
		What: "Members that were removed can come back to the member list and cost the cluster its quorum.",
	},
	{
		Code: "v2-data-unseen", Step: "3.6", LeaveFrom: "3.5.32", Source: docs + "v3.6/upgrades/upgrade_3_6/",
		What: "The WAL can contain undetected v2 API data. etcd 3.6 does not start with that data.",
	},
	{
		Code: "v2-data", Step: "3.6", Source: docs + "v3.6/upgrades/upgrade_3_6/",
		What: "etcd does not start if there is v2 API data in its store or in its WAL.",
		Cure: "Migrate or delete the v2 API data. " +
			"Its records leave the WAL with the next raft snapshot, which you can trigger by a restart with --snapshot-count=1.",
	},
	{
		Code: "v2-data-mistaken", Step: "3.6", ArriveAt: "3.6.3", Source: pulls + "20370",
		What: "etcd does not start if v2 API authentication was ever set up, even if no user and no role is left.",
	},
	{
		Code: "promotion-replayed", Step: "3.6", ArriveAt: "3.6.4", Source: pulls + "20387",
		What: "etcd can fail to start if learners were promoted before.",
	},
	{
		Code: "storage-version-stays", Step: "3.6", ArriveAt: "3.6.5", Source: pulls + "20496",
		What: "In a cluster that was created with 3.4, the storage version can stay behind, so that the upgrade never finishes.",
	},
	{
		Code: "settings-removed", Step: "3.6", Source: docs + "v3.6/upgrades/upgrade_3_6/",
		What: "etcd does not start with flags that the new version has removed: --enable-v2, --experimental-enable-v2v3 and --proxy with its related flags.",
		Cure: settingsCure,
	},
	{
		Code: "clients-at-peer-urls", Step: "3.6", Source: pulls + "13565",
		What: "Clients are no longer served at the peer URLs.",
		Cure: "Configure all clients to use the client URLs.",
	},
	{
		Code: "gateway-errors", Step: "3.6", Source: "https://github.com/etcd-io/etcd/issues/21100",
		What: "Errors of the JSON gateway (/v3/…) have a different format. " +
			"Clients that use it, such as Patroni 3.0, may then not notice that they have to authenticate again.",
		Cure: "Update these clients first.",
	},
	{
		Code: "too-old-for-3.7", Step: "3.7", LeaveFrom: "3.6.11", Source: docs + "v3.7/upgrades/upgrade_3_7/",
		What: "Members that run an older 3.6 version may be incompatible with 3.7 members.",
	},
	{
		Code: "requests-removed", Step: "3.7", Source: pulls + "21263",
		What: "etcd before 3.7.4 does not start with a WAL that contains requests in the format of 3.5 and older. " +
			"Those versions write such requests at each start, and 3.6 replays them until its next raft snapshot.",
		Cure: "Make each 3.6 member take a raft snapshot first, by restarting it with --snapshot-count=1. The upgrade playbook does that.",
	},
	{
		Code: "settings-removed", Step: "3.7", Source: docs + "v3.7/upgrades/upgrade_3_7/",
		What: "etcd does not start with any --experimental flag.",
		Cure: settingsCure,
	},
	{
		Code: "image-tags-removed", Step: "3.7", Source: pulls + "21840",
		What: "Container images no longer have a tag for each architecture, such as v3.6.16-amd64.",
		Cure: "Use the tag without the architecture. It works on all architectures.",
	},
}

// settingsCure is the same in each step, since two releases in a row understand a common
// set of settings.
const settingsCure = "Replace or remove these settings before the step. The upgrade playbook does that."

package wording

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/etcdplay/etcdplay/engine/jobs"
	"github.com/etcdplay/etcdplay/engine/prose"
	"github.com/etcdplay/etcdplay/tasks/check/internal/diagnose"
)

// describeObstacle returns a Cause that is part of a sentence. It is "" if describeUnit says it.
func (w Writer) describeObstacle(o *diagnose.Obstacle) *Text {
	if stall := w.describeStall(o); stall != nil {
		return stall
	}
	h := o.Host
	switch o.Kind {
	case diagnose.NoConnection:
		return say("", "Check whether its host and etcd are running. If you add a connection for the host to the inventory, etcdplay can look for the cause there.")
	case diagnose.LoginRefused:
		t := w.describeLogin(h)
		if len(t.Commands) > 0 && w.SharedMachine() == nil {
			t.Commands = append(t.Commands, w.Command("repair"))
		}
		return t
	case diagnose.HostUnread:
		return say("", "Start its host again, or correct its connection in the inventory.", w.powerOn(h.Name)...)
	case diagnose.RunsOutsideUnit:
		return say(h.OutsideUnit, "No playbook can stop or start that process. Stop it manually, or correct the unit in the inventory.")
	case diagnose.EphemeralData:
		return say("a restart may delete its data", "Copy the data out of its container first.")
	case diagnose.NoManifest:
		return say("", "If the cluster still lists its member, remove the member first. "+w.Manager().OwnWay(jobs.AddNode))
	case diagnose.RivalManifest:
		return say("its pod has a second manifest", "Move the second manifest out of kubelet's manifest directory first.")
	case diagnose.NoUnit:
		if missing := h.Supervisor().Missing; missing != "" {
			return say("", "On that host, "+missing+".")
		}
		return say("", "Install etcd on that host, or correct the unit in the inventory. If another tool runs etcd, start etcd with that tool.")
	case diagnose.EngineStopped:
		service := h.Supervisor().Service
		return say(service+" does not run", "Start it. That also starts the other containers of the host.", w.onHost(h.Name, "systemctl", "start", service))
	case diagnose.OnlyMask:
		return say(h.OnlyMask, h.OnlyMaskFix+".")
	case diagnose.DiskUnmounted:
		return say(fmt.Sprintf("%s is not mounted, although %s lists it", h.Unmounted.Dir, h.Unmounted.At),
			"The member's "+when(h.Unconfigured, "binary or ")+"real data may be on that disk: stop etcd on the host, and mount the disk. If the disk is permanently lost, remove that entry.")
	case diagnose.NoInodes:
		return say("its data disk has no free inodes", "Remove files that do not belong to etcd from that disk.", w.onHost(h.Name, "df", "-i"))
	case diagnose.DiskReadOnly:
		return say("the file system of "+h.DataDir+" is read-only",
			"Find out why: Linux remounts a file system read-only after disk errors. Then remount it read-write.", w.onHost(h.Name, "findmnt", "-T", h.DataDir))
	case diagnose.DiskFull:
		return say("", "Free up space on that disk.", w.onHost(h.Name, "df", "-h", h.DataDir))
	case diagnose.BinaryBroken:
		return say(strings.Join(h.Program, "; "), "Reinstall etcd on that host.")
	case diagnose.BinaryIncompatible:
		return say(fmt.Sprintf("its binary is etcd %s, which is incompatible with cluster version %s", o.Installed, strings.TrimSuffix(o.Required, ".0")),
			"Install the cluster's etcd version on that host."+when(w.HasQuorum() && !h.Supervisor().IsManaged, " The playbook match-version does that."))
	case diagnose.BinaryRefusesV2:
		return say("its binary is etcd "+o.Installed+", which does not start with the member's v2 data",
			"Install etcd 3.5 again on that host, and start it. Before the next upgrade, move the v2 keys to the v3 API and delete them.")
	case diagnose.RestartWouldUpgrade:
		return say(fmt.Sprintf("a restart would start etcd %s, but the other members run %s", o.Installed, strings.TrimSuffix(o.Required, ".0")),
			"Install the cluster's etcd version on that host.")
	case diagnose.TLSFilesBroken:
		return say("its TLS files do not work", "Fix the TLS files.")
	case diagnose.WouldForceNewCluster:
		return say("its next start would remove all other members", "Remove that setting first.")
	case diagnose.SettingsInvalid:
		return say(strings.Join(h.Settings, "; "), "Correct that setting.")
	case diagnose.OtherDataDir:
		return say(h.OtherDataDir, cureSettings(h, cureDataDir))
	case diagnose.DataDirAbandoned:
		return say(h.Abandoned, cureSettings(h, cureAbandoned))
	case diagnose.AddressLost:
		return w.describeUnbound(o)
	case diagnose.PortTaken:
		return say("another process listens at "+h.Listening, "Stop that process.", w.onHost(h.Name, "ss", "-tlnp"))
	case diagnose.JoinRefused:
		return say(w.describeJoinFault(h), "Set initial-cluster to "+o.Items[0]+", and initial-cluster-state to existing."+w.thenRepair())
	case diagnose.SettingsRefused:
		return w.describeRefused(o.Blame)
	case diagnose.DataDisplaced:
		return say("etcd has different data files open than its next start would find, and either set may be the right one",
			"If the files that etcd has open are right, put them back. Otherwise stop etcd on all affected hosts, and check again.")
	case diagnose.DataMoved:
		return say(fmt.Sprintf("etcd looks for its data in %s, but move-data has left the data in %s", h.DataDir, cmp.Or(h.MovedTo, "another directory")),
			"Set data-dir to the directory with the data, also in the inventory and in any tool that manages etcd's settings. Make sure that its disk is mounted.")
	case diagnose.WALElsewhere:
		return say(fmt.Sprintf("etcd looks for its WAL in %s, but there is a WAL in %s", h.WALDir, prose.List(o.Items)),
			"If that WAL belongs to the member, stop etcd on that host. Then correct data-dir, wal-dir and the mounts, or move the data back. "+
				"If you change data-dir, change data_dir in the inventory too.")
	case diagnose.StrayWALFiles:
		return say("etcd treats "+prose.List(h.StrayWALFiles)+" as part of its WAL, but did not write it", "Move it out of the WAL directory.")
	case diagnose.IdleDisks:
		return say("nothing has mounted "+strings.Join(h.IdleDisks, " or "), "Check whether etcd's data is on that disk. If so, mount it.")
	case diagnose.UnitConfined:
		return say("no new member would start: "+h.Confined, "Correct the unit first.")
	case diagnose.LeaderUnreached:
		return say("a new member could not connect to the peer URLs of "+prose.List(o.Items), "Check the network and the firewalls between these hosts.")
	case diagnose.CommandBroken:
		return say(h.BrokenCommand+" cannot be run", "Reinstall it.")
	case diagnose.ProbesCutShort:
		return say("the etcd binary, settings and disks could not be checked in time", "Check again when that host is less busy, and its connection is stable.")
	case diagnose.UnitUntested:
		return say("a new member may not start either, because etcd has not yet run with "+strings.Join(o.Items, "; "),
			"Correct that change. If it is intended, start the unit once, to show that etcd gets as far as reading its data.")
	case diagnose.BinaryTooOld:
		return say(fmt.Sprintf("etcd %s would not accept the newest data, which is from etcd %s", o.Installed, strings.TrimSuffix(o.Required, ".0")),
			"Install that etcd version on the host first.")
	}
	panic(fmt.Sprint("no wording for obstacle ", o.Kind))
}

// describeFixes has the fix for each obstacle, and its hosts if the fixes differ.
func (w Writer) describeFixes(all []*diagnose.Obstacle) string {
	var fixes groups
	for _, o := range all {
		fixes.add(w.describeObstacle(o).Cure, o.Host.Name)
	}
	if len(fixes.texts) == 1 {
		return fixes.texts[0]
	}
	return strings.Join(fixes.format("On %s: %s", prose.List), " ")
}

package diagnose

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// Obstacle is something on a host that a person has to fix.
type Obstacle struct {
	Kind                ObstacleKind
	Need                Need
	Host                *facts.Host
	Items               []string     // the directories, hosts or settings that Kind refers to
	Installed, Required string       // versions of etcd
	Blame               Blame        // of SettingsRefused
	Lost                *LostAddress // of AddressLost
}

// ObstacleKind names an obstacle.
type ObstacleKind int

const (
	// These keep any etcd from serving; see findObstacle.
	NoConnection ObstacleKind = iota
	LoginRefused
	HostUnread
	RunsOutsideUnit
	EphemeralData
	NoManifest
	RivalManifest
	NoUnit
	EngineStopped
	OnlyMask
	DiskUnmounted
	NoInodes
	DiskReadOnly
	DiskFull
	BinaryBroken
	BinaryIncompatible
	BinaryRefusesV2
	RestartWouldUpgrade
	TLSFilesBroken
	WouldForceNewCluster
	SettingsInvalid
	OtherDataDir
	DataDirAbandoned
	AddressLost
	PortTaken
	JoinRefused // Items has the right initial-cluster
	SettingsRefused

	// These keep the etcd that runs from getting ahead; see findStall.
	DatabaseLocked
	DiskHangs
	DiskCrawls
	PacketsDropped
	MemoryExhausted
	CPUExhausted

	// These allow a start, but no step that gives up data; see findDoubt.
	DataDisplaced
	DataMoved
	WALElsewhere
	StrayWALFiles
	IdleDisks
	UnitConfined
	LeaderUnreached
	CommandBroken
	ProbesCutShort
	UnitUntested
	BinaryTooOld
)

// hasOwnFinding reports whether the obstacle is reported whether or not the member serves.
func (o *Obstacle) hasOwnFinding() bool {
	return slices.Contains([]ObstacleKind{EphemeralData, RivalManifest, TLSFilesBroken, WouldForceNewCluster}, o.Kind)
}

func newObstacle(h *facts.Host, kind ObstacleKind, need Need, items ...string) *Obstacle {
	return &Obstacle{Kind: kind, Need: need, Host: h, Items: items}
}

// findObstacle returns the first thing that keeps any etcd from serving on a host; nil if nothing is known.
func (j *judge) findObstacle(h *facts.Host) *Obstacle {
	if !h.IsObserved() || h.Manager != "" {
		return nil
	}
	incompatible := j.findIncompatibleBinary(h)
	lostAddress := j.findAddressObstacle(h)
	join := j.findJoinObstacle(h)
	blame := j.blameSettings(h)
	switch {
	case !h.WasRead() && j.Connection(h.Name).Kind == "none":
		return newObstacle(h, NoConnection, NeedHost)
	case h.Login != nil:
		return newObstacle(h, LoginRefused, NeedHost)
	case !h.WasRead():
		return newObstacle(h, HostUnread, NeedHost)
	case h.OutsideUnit != "" && (h.State == "" || !j.answersOn(h)):
		return newObstacle(h, RunsOutsideUnit, NeedSettings)
	case h.Ephemeral != "":
		return newObstacle(h, EphemeralData, NeedDisk)
	case h.State == "" && h.Supervisor().IsManaged:
		return newObstacle(h, NoManifest, NeedProgram)
	case len(h.Pod.Rivals) > 0:
		return newObstacle(h, RivalManifest, NeedSettings)
	case h.Unconfigured && h.Unmounted.Dir != "":
		return newObstacle(h, DiskUnmounted, NeedDisk)
	case h.Unconfigured && len(h.OtherWALs) > 0:
		return newObstacle(h, WALElsewhere, NeedSettings, h.OtherWALs...)
	case h.State == "" && h.Unit != "":
		return newObstacle(h, NoUnit, NeedProgram)
	case h.EngineStopped:
		return newObstacle(h, EngineStopped, NeedHost)
	case h.OnlyMask != "":
		return newObstacle(h, OnlyMask, NeedSettings)
	case h.Unmounted.AtBoot:
		return newObstacle(h, DiskUnmounted, NeedDisk)
	case h.LacksInodes:
		return newObstacle(h, NoInodes, NeedDisk)
	case h.ReadOnly:
		return newObstacle(h, DiskReadOnly, NeedDisk)
	case h.IsFull():
		return newObstacle(h, DiskFull, NeedDisk)
	case len(h.StartProblems.Program) > 0:
		return newObstacle(h, BinaryBroken, NeedProgram)
	case incompatible != nil:
		return incompatible
	case j.isUpgradedOverV2(h):
		return &Obstacle{Kind: BinaryRefusesV2, Need: NeedProgram, Host: h, Installed: h.Version}
	case j.wouldUpgradeByRestart(h):
		return &Obstacle{Kind: RestartWouldUpgrade, Need: NeedProgram, Host: h, Installed: h.Version, Required: j.Cluster.LowestRelease()}
	case h.HasCertificateProblems():
		return newObstacle(h, TLSFilesBroken, NeedCertificate)
	case h.ForcesNew != "":
		return newObstacle(h, WouldForceNewCluster, NeedSettings)
	case len(h.StartProblems.Settings) > 0:
		return newObstacle(h, SettingsInvalid, NeedSettings)
	case h.OtherDataDir != "":
		return newObstacle(h, OtherDataDir, NeedSettings)
	case h.Abandoned != "": // so the data that was read is not what a run would set aside
		return newObstacle(h, DataDirAbandoned, NeedSettings)
	case lostAddress != nil: // another machine may listen at that address by now
		return lostAddress
	case j.isPortTaken(h):
		return newObstacle(h, PortTaken, NeedNetwork)
	case join != nil:
		return join
	case blame.mention == byName:
		return &Obstacle{Kind: SettingsRefused, Need: NeedSettings, Host: h, Blame: blame}
	}
	return j.findStall(h)
}

// answersOn reports whether a member on the host has answered, even if it does not serve.
func (j *judge) answersOn(h *facts.Host) bool {
	m := j.Cluster.OnHost(h.Name)
	return m != nil && m.Version != ""
}

// isPortTaken reports whether another process listens at an address of the member.
func (j *judge) isPortTaken(h *facts.Host) bool {
	switch {
	case h.Listening == "":
		return false
	case h.LacksAddress(facts.AddressOf("tcp://"+h.Listening)) && !exitedOnTakenPort(h): // another machine, such as a load balancer
		return false
	case h.Loops: // the listener may have been etcd itself, between two exits
		return exitedOnTakenPort(h)
	case slices.ContainsFunc(j.Runs, func(run facts.Run) bool { return run.Going }): // it may have started etcd between the two readings
		return exitedOnTakenPort(h)
	case h.State == "deactivating" && h.Process != nil && h.OutsideUnit == "": // the unit's own etcd has not ended yet
		return false
	}
	return !h.Runs()
}

// findIncompatibleBinary returns nil if the etcd that the host would start fits the cluster.
func (j *judge) findIncompatibleBinary(h *facts.Host) *Obstacle {
	if h.Version == "" || (h.Runs() && j.answersOn(h)) {
		return nil
	}
	c := j.Cluster
	if c.Version == "" { // no member answers
		c = j.listStoredVersions()
	}
	if c.MayInstall(h.Version).OK() {
		return nil
	}
	return &Obstacle{Kind: BinaryIncompatible, Need: NeedProgram, Host: h, Installed: h.Version, Required: c.OldestUsableRelease()}
}

// wouldUpgradeByRestart reports whether a frozen etcd would come back with a later minor version than all members that
// answer. start-member refuses that restart, and with it the start of all other hosts of the run.
func (j *judge) wouldUpgradeByRestart(h *facts.Host) bool {
	if !h.Frozen || h.Version == "" || j.Cluster.LowestRelease() == "" {
		return false
	}
	return !slices.ContainsFunc(j.Cluster.Members, func(m world.Member) bool {
		isAsNew := world.CheckReadable(m.Version, h.Version).Holds
		return m.Version != "" && isAsNew
	})
}

// listStoredVersions returns a cluster whose members have the versions in their databases. In a downgrade, the data is
// ready for the lower version.
func (j *judge) listStoredVersions() (c world.Cluster) {
	const undecided = "3.0.0" // of a new cluster, until its first leader has set the version
	for _, h := range j.Hosts {
		o := h.Outline()
		hasVersion := o != nil && o.Version != "" && o.Version != undecided
		if hasVersion && h.Data.Cluster == j.ID {
			c.Members = append(c.Members, world.Member{Name: h.Name, Version: o.Version})
		}
	}
	return c
}

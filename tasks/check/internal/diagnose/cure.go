package diagnose

import (
	"github.com/etcdplay/etcdplay/engine/world"
)

// Cure is what a person is told to do, for a problem that leaves a choice.
type Cure struct {
	Kind     CureKind
	Hosts    []string
	Members  []world.Member
	RunID    string
	Obstacle *Obstacle
	Cuts     []Cut
	Blames   []Blame
}

// Cut is the members or hosts to which one of them has no connection.
type Cut struct {
	From string
	To   []string
}

// CureKind names a cure. A comment says which fields of Cure it uses.
type CureKind int

const (
	_ CureKind = iota // the zero value: the cure follows from the problem

	// For one member.
	FixObstacle // Obstacle
	FixUnderManager
	ChooseData
	ChooseDataAndStop
	StopToReadData
	KeepNewerData
	ReadAgain
	CorrectAddress
	ReconnectMember
	ReconnectHost // Hosts
	ResumeStop    // RunID
	AwaitRun      // RunID; another finding has the command
	AwaitSalvage
	AbortOutdatedRun
	StartMember
	StartMasked
	StartOrRemove
	StartSurvivorAlone
	StartAfterError
	CorrectThenStart // Blames; also for an outage
	StartManually
	RestartFrozen
	AwaitMember
	AwaitProgress
	ReadLogAfterRestart // RunID
	RetireHost
	ReplaceMember
	ReplaceIfClusterIsRight
	MoveLeaderThenReplace // Members has the new leader, Hosts its host if it has one
	RemoveThenJoin
	JoinHost
	RebuildForDuplicate
	RebuildForIndispensable
	CorrectCredentials

	// For a member whose host was not read.
	AwaitOrRemove // Members
	StartAndWriteInventory
	RemoveUnlessJoining
	RemoveForNewAddress
	RemoveUnlistedLearner
	ListHostAsMember
	CorrectUnitFirst
	StartAndAddHost

	// For the PeerFaults of a finding.
	FixPeerFaults
	ResetListeners

	// For an outage.
	ResumeOutage // RunID
	MoveAddresses
	ChooseDataThenMove
	StartMembers
	StartWithoutInventory   // Members has all of them if one has never served
	PowerOnWithoutInventory // the same
	CheckEndpoints
	ReconnectVoters // Cuts
	AwaitLeader
	AwaitAnswers
	AwaitReads
	PowerOnHosts  // Hosts
	FixHostsFirst // Hosts
	FixAllUnderManager
	StartAndAddHosts // Members
	RecoverWithManager
	ChooseV2OrV3
	ChooseSource
	RecoverFromBestData
	ProveQuorumLost
	BootstrapOrRestore
	RestoreFromElsewhere

	// For the inventory.
	PinRightCluster
	ChooseCluster
	CheckPinnedID
	PinBootstrappedID // Hosts
	CorrectTypo
	ResumeMove // RunID

	// For space.
	DisarmAlarm
	Defragment
	Compact
	RaiseQuota
	DeleteKeys

	// For certificates.
	RenewWithSource
	RenewByManager
	RenewByRotation
	ReplaceTLSFiles
	LoadCAFirst
	RevertTLSFiles

	// For how etcd is installed.
	ResumeParking // RunID
	RestoreUnitFile
	NameOtherUnit
	MoveIntoUnit
	ChooseDataDir
	CorrectBeforeReboot
	CorrectBeforeRepair
	AddListener
	OpenFirewall
	AdvertiseAddress
	CorrectClientURL
)

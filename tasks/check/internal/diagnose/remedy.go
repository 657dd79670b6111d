package diagnose

import (
	"cmp"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/jobs"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// Remedy is one run that may end a finding.
type Remedy struct {
	Verb                    string // "run" or "plan", or for an open run "resume" or "abort"
	Playbook                string
	Vars                    []string // each NAME=VALUE
	RunID                   string
	TakesOver               string // the ID of a facts.LeftRun
	Manual                  bool   // only a person can know that it is right
	Waits                   bool   // Refusal keeps it from running until another fault has ended
	Refusal                 world.Check
	LostRevisions           int64 // at most; 0 also if that cannot be counted
	IsLossUncounted         bool
	LossDoubts, LostChanges []string // as in sources.Loss
	Rejoins                 []string // the hosts whose members it removes only so that they can join again

	Cost      Cost
	Condition Condition
	NotRead   []facts.NotRead // set if it gives up data

	// What Cost and Condition refer to.
	Host         string
	Revision     int64           // of the database on Host
	Source       *sources.Source // that is restored
	AtRisk       []string        // the hosts with writes that the leader may overwrite after a start
	Lost         []string        // the hosts that a new cluster does without
	JoinLater    []string        // the reinstalled hosts that it also begins without
	Emptied      []string        // the hosts that have lost their data at the same time
	KeepsWAL     bool            // a recovery applies the WAL on Host
	LostV2Keys   int
	Preparations []Preparation // what a person has to do on Host first
}

// Cost is what a remedy stops or loses.
type Cost int

const (
	LosesNothing Cost = iota
	RestartsMember
	StartsMembers
	StopsMember
	StopsCluster
	MovesMembers
	MovesOrRecovers
	SetsCopyAside // the cluster has all of that data
	SetsUniqueDataAside
	SetsUninspectedDataAside
	LosesOwnWrites // of a serving member, if it has any
	RemovesMember
	RemovesUntilJoin
	RemovesLostMember
	ReplacesLostMember
	ReplacesLostHost
	AddsSpare
	AddsVoter
	StopsStray
	StopsUsedStray
	LosesWritesSinceSnapshot
	LosesWritesSinceRollback
	LosesWritesSinceBackup
	LosesWritesBeyondDatabase
	LosesWritesBeyondWAL
	SetsClusterAside
	CompactsHistory
	CompactsForAlarm
	RaisesQuota
	RenewsFiles
	InstallsCertificates
	ClearsUnusedCluster
	ResumesRun
	ResumesElsewhere
	AbortsRun
	KeepsNewFiles
	RevertsFiles
	UndoesRestore
	FinishesRestore
	EndsForce
)

// Condition is what only a person can know about a remedy.
type Condition int

const (
	Unconditional Condition = iota
	IfClusterHasRightData
	IfHostHasRightData
	IfVoterHasRightData
	IfOthersHaveRightData
	IfRivalHasWrongData
	IfSourceHasNeededWrites
	IfWritesAreUnneeded
	IfHostsAreLost
	IfMachineIsLost
	IfHostsAreFixed
	IfNoUniqueWrites
	IfDataIsCause
	IfDataIsCauseOfOutage
	IfIntended
	IfNewerDataIsUnusable
	IfInventoryIsRight
	IfNoOtherClients
	IfStrayIsUnneeded
	IfBackupIsRight
	IfClusterIDIsRight
	IfV2KeysAreUnneeded
	IfV2KeysMatterMore
)

// isIrreversible reports whether a shipped playbook gives up a member or the cluster.
func isIrreversible(playbook string) bool {
	givesUp := jobs.Describe(playbook).GivesUp
	return givesUp == jobs.Member || givesUp == jobs.Cluster
}

// newRemedy returns a run of a shipped playbook. What cannot be undone is Manual, unless offerSteps has the proof.
func (j *judge) newRemedy(cost Cost, playbook string, vars ...string) Remedy {
	return Remedy{Verb: "run", Playbook: playbook, Vars: vars, Cost: cost, Manual: isIrreversible(playbook)}
}

// upkeep returns a remedy that takes one member at a time out of service. A person chooses its time.
func (j *judge) upkeep(playbook string, vars ...string) Remedy {
	cost := LosesNothing
	if playbook == "free-space" {
		cost = CompactsHistory
	}
	return j.newRemedy(cost, playbook, j.withDowntime(vars...)...).leaveToPerson()
}

// withDowntime allows the cluster to stop meanwhile, if it needs all its voters.
func (j *judge) withDowntime(vars ...string) []string {
	if j.NeedsAllVoters() {
		return append(vars, "allow_downtime=true")
	}
	return vars
}

// leaveToPerson returns the remedy as one that is shown, and never chosen by the program.
func (r Remedy) leaveToPerson() Remedy {
	r.Manual = true
	return r
}

func (r Remedy) only(c Condition) Remedy {
	r.Condition = c
	return r
}

func (r Remedy) asPlan() Remedy {
	r.Verb = "plan"
	return r
}

// someHost stands in a command for a host that a person has to choose.
const someHost = "HOST"

// hostOf is the name of the member's host in the inventory, or in the one that init will
// write. It is "" if the inventory has no host for it.
func (j *judge) hostOf(m world.Member) string {
	if m.Host != "" || j.HasInventory() {
		return m.Host
	}
	return cmp.Or(m.Name, someHost)
}

// findSpare returns a host that can get a new member, or else someHost.
func (j *judge) findSpare() (host string, ok bool) {
	for _, host := range j.listSpares() {
		if j.Cluster.OnHost(host) == nil && !slices.Contains(j.LostSpares, host) {
			return host, true
		}
	}
	return someHost, false
}

// listSpares leaves out the hosts that keep or take the backups. With a member there, one failure would affect both.
func (j *judge) listSpares() []string {
	spares := j.Spares
	for _, destination := range j.Client.Backups {
		spares = lists.Without(spares, destination.Host)
	}
	for _, timer := range j.Timers {
		spares = lists.Without(spares, timer.Host)
	}
	return spares
}

// listHosts is the value of a variable that is a list of hosts.
func listHosts(hosts []string) string { return strings.Join(hosts, ",") }

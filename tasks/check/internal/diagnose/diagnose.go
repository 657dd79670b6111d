// Package diagnose decides what the facts of a check mean: which problems the cluster has, how bad they are, and
// which runs or manual actions help. Its results are typed values. It must not know how facts are read, or the
// sentences of a report.
//
// Begin reading at Judge. For a broken cluster, classify puts the facts into the model of package recovery, which
// chooses the steps. Three questions feed that model: whether a host can run etcd (findObstacle), whether its data can
// be used (findDataFault), and whether a person has to look before that data is given up (findDoubt).
package diagnose

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/check/internal/recovery"
)

// Diagnosis is the facts, and all that follows from them.
type Diagnosis struct {
	facts.Facts
	ID          string // of the cluster that the inventory means; "" if nothing shows it
	Status      Status
	Level       Level // of the worst finding
	Tolerance   int   // how many voters may fail, whichever they are
	Findings    []*Finding
	Salvageable []string // see listSalvageable

	// Reinstalled has these hosts as they were read, by name. Hosts has them without their etcd; see noteReinstalled.
	Reinstalled map[string]*facts.Host
}

// Status says whether the cluster answers.
type Status int

const (
	Answers Status = iota // so its members are known
	RefusesAccess
	AnotherAnswers
	SeveralAnswer
	RunsNowhere
	DoesNotAnswer
)

// judge builds a Diagnosis.
type judge struct {
	Diagnosis
	members []world.Member       // see listMembers
	doubts  map[string]*Obstacle // by host; see findDoubt
	state   recovery.State
	steps   recovery.Steps // all that may help

	peerFaults []PeerFault

	isMistaken bool // the inventory names the unit or the data of another cluster
}

// Judge finds what is wrong. The same facts always have the same diagnosis.
func Judge(f facts.Facts) *Diagnosis {
	j := &judge{Facts: f}
	j.isMistaken = j.judgeMistakenHosts()
	j.noteReinstalled()
	j.ID = j.findClusterID()
	j.identifySalvages()
	j.Status = j.findStatus()
	j.Tolerance = j.tolerance()
	if j.judgePackagesInPlace() || j.judgeRemovedQuorum() || j.judgeSeparate() { // all other rules assume that an ID means one member
		j.Status, j.Level = SeveralAnswer, Critical
		for _, found := range j.Findings {
			j.noteNotRead(found)
		}
		return &j.Diagnosis
	}
	j.members = j.listMembers()
	j.forgetBlankData()
	j.peerFaults = j.listPeerFaults()
	j.state = j.classify()
	j.steps = j.state.ListSteps()
	j.Salvageable = j.listSalvageable()

	j.judgeQuorum()
	j.judgeHosts()
	j.judgeEphemeralData()
	j.judgePods()
	j.judgeCertificates()
	j.judgeStrays()
	if f.Cluster.Known {
		j.judgeMembers()
		j.judgePeers()
		j.judgeUnasked()
		j.judgeUnlisted()
		j.judgeInventory()
		j.judgeSettings(j.listNonMembers())
		j.judgeAlarms()
		j.judgeData()
		j.judgeDatabase()
		j.judgeHistory()
		j.judgeUnusedData()
		j.judgeVersions()
		j.judgeNextStart()
		j.judgeDifferences()
		j.judgeSpace()
		j.judgePace()
		j.judgeSpeed()
		j.judgeUsage()
		j.judgeClocks()
		j.judgeBackups()
		j.judgeV2Keys()
		j.judgeTokens()
		j.judgeTLS()
		j.judgeTimers()
	}
	j.judgeDataDirs()
	j.judgeNeighbours()
	j.judgeIneffective()
	j.judgeLeftRuns()
	j.judgeRuns()
	j.deferToOpenRuns()
	if f.Pace.IsWanted {
		j.keepSpeedFindings()
	}
	j.judgeOutsider()
	for _, found := range j.Findings {
		if j.isMistaken {
			found.takeRuns(func(Remedy) bool { return true })
		}
		j.addPreparations(found)
		j.leaveToManager(found)
		j.leaveSharedMachine(found)
		j.deferToSalvage(found)
		j.noteNotRead(found)
		j.Level = max(j.Level, found.Level)
	}
	return &j.Diagnosis
}

// JudgeEphemeralData is Judge for the code data-ephemeral alone. It needs only the hosts.
func JudgeEphemeralData(f facts.Facts) *Diagnosis {
	j := &judge{Facts: f}
	j.judgeEphemeralData()
	return &j.Diagnosis
}

// ChooseFocus says where the answers of the members, and the backups, call for a closer look.
func ChooseFocus(f facts.Facts) facts.Focus {
	withoutHosts := facts.Facts{Examination: f.Examination, Client: f.Client, Sources: f.Sources, Now: f.Now}
	j := &judge{Facts: withoutHosts, ID: f.Cluster.ID, members: f.Cluster.Members}
	s := j.classify()
	focus := facts.Focus{AllHosts: j.hasOtherBackup() || slices.ContainsFunc(s.Machines, s.IsAhead)}
	for _, h := range f.Hosts {
		m := f.Cluster.OnHost(h.Name)
		if m != nil && j.isDisconnected(*m) {
			focus.Disconnected = append(focus.Disconnected, h.Name)
		}
	}
	return focus
}

func (j *judge) findStatus() Status {
	switch {
	case j.Cluster.Known:
		return Answers
	case j.Cluster.Refused:
		return RefusesAccess
	case j.Cluster.ID != "" && j.isOther():
		return AnotherAnswers
	case j.Cluster.ID != "":
		return SeveralAnswer
	case len(j.Hosts) > 0 && j.allHosts((*facts.Host).IsIdle):
		return RunsNowhere
	}
	return DoesNotAnswer
}

func (j *judge) anyHost(fits func(*facts.Host) bool) bool { return slices.ContainsFunc(j.Hosts, fits) }

func (j *judge) allHosts(fits func(*facts.Host) bool) bool {
	return lists.Count(j.Hosts, fits) == len(j.Hosts)
}

// hostsThat returns the names of the hosts that fit.
func (j *judge) hostsThat(fits func(*facts.Host) bool) (names []string) {
	for _, h := range j.Hosts {
		if fits(h) {
			names = append(names, h.Name)
		}
	}
	return names
}

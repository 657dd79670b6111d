package diagnose

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/check/internal/recovery"
	"github.com/etcdplay/etcdplay/tasks/internal/data/v2data"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

// JudgeV2Keys is Judge for the code v2-keys alone. It needs only LiveV2Keys.
func JudgeV2Keys(f facts.Facts) *Diagnosis {
	j := &judge{Facts: f}
	j.judgeV2Keys()
	return &j.Diagnosis
}

func (j *judge) judgeV2Keys() {
	if j.LiveV2Keys > 0 {
		j.add(Note, "v2-keys", wholeCluster, V2Keys{j.LiveV2Keys})
	}
}

// isUpgradedOverV2 reports whether etcd 3.6 was installed over v2 data, in a cluster that etcd 3.5 can still serve.
func (j *judge) isUpgradedOverV2(h *facts.Host) bool {
	hasV2Data := h.V2.Refused || exitedOnV2Data(h)
	return hasV2Data && !v2data.MayHave(h.Version) && v2data.MayHave(j.Cluster.Version)
}

// Preparation is something that force-new-cluster-v2 requires of its survivor, and that a person can provide.
type Preparation int

const (
	InstallEtcdctl Preparation = iota
	LeaveConfigFile
	EnableV2API
	StartSurvivor
	StopFrozen
)

func (j *judge) listPreparations(h *facts.Host) (all []Preparation) {
	if h.V2.LacksEtcdctl {
		all = append(all, InstallEtcdctl)
	}
	if h.V2.HasConfigFile {
		all = append(all, LeaveConfigFile)
	}
	if h.V2.IsAPIOff {
		all = append(all, EnableV2API)
	}
	if !h.Runs() || h.Frozen {
		all = append(all, StartSurvivor)
	}
	if j.anyHost(func(other *facts.Host) bool { return other != h && other.Frozen }) {
		all = append(all, StopFrozen)
	}
	return all
}

// classifyV2 foresees the checks of force-new-cluster-v2 that concern one host.
func (j *judge) classifyV2(h *facts.Host) recovery.V2 {
	if h.V2.Keys == 0 {
		return recovery.NoV2Keys
	}
	isIntact := j.isOwnData(h) && h.Data.LogReadable && h.Data.Problem == "" && !h.Data.Removed
	hasUsualWAL := !rawformat.Dirs{Data: h.DataDir, WAL: h.WALDir}.HasSeparateWAL()
	switch {
	case !isIntact, !hasUsualWAL, !h.Supervisor().IsUnit, j.runsOtherCluster():
		return recovery.V2Stranded
	case len(j.listPreparations(h)) > 0:
		return recovery.V2Unprepared
	}
	return recovery.V2Ready
}

// forceNewCluster returns the remedy that continues with one member, and adds all other hosts that are not lost.
func (j *judge) forceNewCluster(survivor *recovery.Machine, more []string) Remedy {
	host := survivor.Member.Host
	vars := append([]string{"survivor=" + host}, more...)
	others := j.hostsThat(func(h *facts.Host) bool { return h.Name != host })
	if rejoin := lists.Without(others, j.listLost()...); len(rejoin) > 0 {
		vars = append(vars, "rejoin="+listHosts(rejoin))
	}
	if slices.ContainsFunc(j.state.Machines, func(m *recovery.Machine) bool { return m.HasLongerWAL(survivor) }) {
		vars = append(vars, "even_if_behind=true") // such a step is never automatic
	}
	r := j.newRemedy(LosesWritesBeyondWAL, "force-new-cluster-v2", vars...)
	r.Preparations = j.listPreparations(j.Host(host))
	return r
}

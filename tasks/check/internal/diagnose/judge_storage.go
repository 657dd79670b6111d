package diagnose

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
)

// judgeLostAtBoot is for data that survives a stop of etcd, but no reboot. That is no obstacle to any repair. It is
// critical if a power cut would leave too few members for a quorum.
func (j *judge) judgeLostAtBoot() {
	hosts := j.hostsThat(func(h *facts.Host) bool { return h.LostAtBoot != "" && h.Ephemeral == "" })
	if len(hosts) == 0 {
		return
	}
	level := Warning
	if len(j.Hosts)-len(hosts) < world.Quorum(len(j.Hosts)) {
		level = Critical
	}
	j.addShared(level, "data-ephemeral", hosts, DataLostAtBoot{}).show(j.upkeep("move-data", "to=/PATH", "members="+listHosts(hosts)))
}

// judgeUnusedData is for an empty cluster beside other data, as after a manual restore into the wrong directory.
func (j *judge) judgeUnusedData() {
	hosts := j.hostsThat(func(h *facts.Host) bool { return len(h.UnusedData) > 0 })
	isLossReported := slices.ContainsFunc(j.Findings, func(f *Finding) bool { return f.Code == "data-went-back" })
	if len(hosts) == 0 || j.LiveV2Keys > 0 || isLossReported {
		return
	}
	j.addShared(Warning, "data-unused", hosts, DataUnused{}).require(NeedData, hosts...)
}

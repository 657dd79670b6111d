package diagnose

import (
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// minFree is the space that a host with a member should have: room for a few files of
// the log, a snapshot and some growth.
const minFree = 1 << 30

// judgeHosts is for the hosts of members. If the members are not known, only a setting
// that would destroy the cluster counts.
func (j *judge) judgeHosts() {
	var disabled []string
	for _, h := range j.Hosts {
		hasLeft := j.Cluster.Known && j.Cluster.OnHost(h.Name) == nil && j.isRetired(h)
		if h.ForcesNew != "" && !hasLeft {
			j.addOn(Critical, "force-new-cluster", h, ForcesNewCluster{}).require(NeedSettings, h.Name)
		}
		m := j.ServingOn(h.Name)
		if m == nil || !h.WasRead() || h.Manager != "" {
			continue
		}
		if h.State != "" && !h.AtBoot && h.OutsideUnit == "" {
			disabled = append(disabled, h.Name)
		}
		if servesDeleted(h) {
			j.offerReplacement(j.addOn(Critical, "next-start-fails", h, DataDeleted{}), m.ID)
		}
		if h.Unmounted.AtBoot {
			o := newObstacle(h, DiskUnmounted, NeedDisk)
			j.addOn(Warning, "disk-not-mounted", h, ServesWithoutDisk{o}).adviseFix(o)
		}
		j.judgeDisk(h, m)
	}
	j.judgeUnread()
	if len(disabled) > 0 {
		j.addShared(Warning, "not-at-boot", disabled, NotAtBoot{}).offer(j.startMembers(disabled...))
	}
	if etcdunit.TraitsOf(j.Client.Unit).IsManaged {
		j.judgeBootstrappingPods()
	} else {
		j.judgeInitialState()
	}
}

// judgeUnread has one finding for all hosts whose members serve, and which could not be read for the same reason.
func (j *judge) judgeUnread() {
	var problems []HostsUnread
	hosts := map[HostsUnread][]string{}
	for _, h := range j.Hosts {
		isComplete := h.WasRead() && !h.IsCutShort()
		if isComplete || j.ServingOn(h.Name) == nil {
			continue
		}
		p := HostsUnread{Why: h.Why, Cause: h.Unread, Partly: h.WasRead()}
		problems = lists.AppendNew(problems, p)
		hosts[p] = append(hosts[p], h.Name)
	}
	hidesNothing := j.Client.Unit == "" && j.Client.DataDir == ""
	for _, p := range problems {
		if hidesNothing {
			j.addShared(Note, "host-unread", hosts[p], p)
			continue
		}
		f := j.addShared(Warning, "host-unread", hosts[p], p).require(NeedHost, hosts[p]...)
		f.Passing = p.Cause == facts.TimedOut || p.Partly // its member answers, so it may only be busy
	}
}

// judgeDisk is for the free space of a member that serves. A defragmentation writes a second copy of the database.
func (j *judge) judgeDisk(h *facts.Host, m *world.Member) {
	switch {
	case !h.FreeKnown:
	case h.Free < 256<<20:
		j.addOn(Critical, "disk-full", h, DiskNearlyFull{}).require(NeedDisk, h.Name)
	case h.Free < max(minFree, j.MemberFacts(m.ID).InUse):
		j.addOn(Warning, "disk-full", h, DiskNearlyFull{})
	}
}

func (j *judge) judgeEphemeralData() {
	for _, h := range j.Hosts {
		if h.Ephemeral != "" {
			j.addOn(Critical, "data-ephemeral", h, DataEphemeral{}).require(NeedDisk, h.Name)
		}
	}
	j.judgeLostAtBoot()
}

// judgeDataDirs is for members that serve from another data directory than the inventory's. No playbook
// moves their data, so this counts with any other fault, and comes after those.
func (j *judge) judgeDataDirs() {
	isBroken := j.isBroken()
	for _, h := range j.Hosts {
		servesElsewhere := j.ServingOn(h.Name) != nil && h.OtherDataDir != ""
		if servesElsewhere && (isBroken || h.LeftData) {
			j.addOn(Warning, "data-dir-differs", h, DataDirDiffers{}).require(NeedSettings, h.Name)
		}
	}
}

func (j *judge) callsClusterNew(h *facts.Host) bool {
	return h.NewCluster != "" && j.Cluster.OnHost(h.Name) != nil
}

// wouldBootstrap reports whether the member, without its data, would start a cluster of its own. etcd notices that the
// cluster exists only if the settings name another member.
func (j *judge) wouldBootstrap(h *facts.Host) bool {
	return j.callsClusterNew(h) && h.Alone && len(j.Cluster.Members) > 1
}

// judgeInitialState is for settings that still call the cluster new.
func (j *judge) judgeInitialState() {
	hosts := j.hostsThat(j.callsClusterNew)
	if len(hosts) == 0 || !j.HasQuorum() {
		return
	}
	level := Note
	if j.anyHost(j.wouldBootstrap) {
		level = Warning
	}
	f := j.addShared(level, "initial-cluster-state-new", hosts, InitialStateNew{})
	f.show(j.newRemedy(LosesNothing, "configure", "set=initial-cluster-state=existing"))
}

package diagnose

import (
	"cmp"
	"slices"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/check/internal/recovery"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// classify puts the facts into the terms of package recovery. The hosts come in the order of the inventory.
func (j *judge) classify() recovery.State {
	_, hasSpare := j.findSpare()
	s := recovery.State{Cluster: j.Cluster, ClusterID: j.ID, History: j.Sources, SparesAreGone: len(j.listSpares()) > 0 && !hasSpare}
	for _, d := range j.Backups {
		if d.NotRead != nil {
			s.UnreadStores = append(s.UnreadStores, d.Name)
		}
	}
	for _, h := range j.InventoryHosts {
		if m := j.memberOn(h.Name); m != nil {
			s.Machines = append(s.Machines, j.classifyMember(*m))
		} else {
			s.Machines = append(s.Machines, j.classifyNonMember(h.Name))
		}
	}
	for _, m := range j.members {
		if findMachine(s, m) == nil {
			s.Machines = append(s.Machines, j.classifyMember(m))
		}
	}
	superseded := sources.ListSuperseded(lists.Map(s.Machines, func(m *recovery.Machine) sources.Copy { return m.Left }))
	for _, m := range s.Machines {
		m.Copy.Removed = m.Copy.Removed || slices.Contains(superseded, m.Left.Host)
	}
	s.Machines = append(s.Machines, j.classifySources()...)
	for _, m := range s.Machines {
		if m.Host == recovery.Held && j.isObsolete(j.findHolder(j.Host(m.Member.Host)), s) {
			m.Host = recovery.Usable
		}
	}
	j.addDoubts(s)
	j.addEvidence(s)
	return s
}

// classifyHost sets what does not depend on membership.
func (j *judge) classifyHost(member world.Member) *recovery.Machine {
	h := j.Host(member.Host)
	m := &recovery.Machine{Member: member, Host: j.classifyAccess(h)}
	if !h.WasRead() {
		return m
	}
	if h.Runs() && !h.Frozen {
		m.Process = recovery.Silent
	} else if h.Manager == "" {
		m.Process = recovery.Stopped
	}
	m.Fails = h.Failure != "" || h.Loops || h.Journal.Result != ""
	m.Diverged = j.HasQuorum() && member.Health != world.Healthy && j.findDivergence(h) != NotDiverged
	m.Copy = j.classifyCopy(h)
	if !h.NoData && j.isOwnData(h) {
		m.WAL, m.Left = h.WAL(), h.Data.AsCopy(h.Name)
	}
	m.V2 = j.classifyV2(h)
	if h.NoData {
		m.Stored.Known = true
	} else if d := h.Data; d != nil {
		m.Stored = world.Data{Known: true, Present: d.Exists, Member: d.Member, Cluster: d.Cluster}
	}
	return m
}

func (j *judge) classifyAccess(h *facts.Host) recovery.Host {
	switch {
	case !h.IsObserved():
		return recovery.Absent
	case !h.WasRead():
		return recovery.Unread
	case h.Manager != "" || j.findObstacle(h) != nil:
		return recovery.Blocked
	case j.findHolder(h) != nil:
		return recovery.Held
	}
	return recovery.Usable
}

// classifyCopy says whether a new cluster could be made of the host's database, and how far that goes.
func (j *judge) classifyCopy(h *facts.Host) world.Remains {
	c := world.Remains{Host: h.Name, KeysHash: h.Name} // keys that were not read agree with no others
	if h.NoData || !j.isOwnData(h) {
		return c
	}
	d := h.Data
	if d.Outline != nil {
		// Beside a quorum, a database that is in use may go on after the members were asked.
		c.Readable = d.IsUsable() || (d.Locked && !j.HasQuorum())
		c.Revision = d.Outline.Revision
		c.Applied = d.Outline.Applied
		c.Learner = d.Learner
		c.Removed = d.Removed
		c.KeysHash = cmp.Or(d.KeysHash, d.Outline.KeysHash, c.KeysHash)
	}
	if d.LogReadable {
		c.Term = d.Term
		c.Index = d.Index
	}
	return c
}

func (j *judge) classifyMember(member world.Member) *recovery.Machine {
	h := j.Host(member.Host)
	serves := member.Health == world.Healthy
	m := j.classifyHost(member)
	m.NeverServed = j.hasNeverServed(member)
	m.DamageUnconfirmed = j.mayBeFixed(member)
	m.Process = j.classifyProcess(member, m.Process)
	m.Advances = len(j.listProgress(member)) > 0
	m.RestartedInVain = h.RestartedInVain != ""
	m.Data = j.classifyData(member)
	m.Address = j.classifyAddress(member)
	m.LocksOwnWrites = m.Diverged && j.runsWithoutOwnQuorum(h)

	isOutsideInventory := j.HasInventory() && j.Spec(member.Host) == nil
	votesOnSpare := member.Host != "" && !member.Learner && serves
	if isOutsideInventory && !votesOnSpare {
		m.Role = recovery.Unlisted
	}

	isCutOff := j.isCutOff(h) || (j.HasQuorum() && j.isDisconnected(member))
	m.Disconnected = !serves && isCutOff

	hasUnreadData := h.WasRead() && !m.Stored.Known && m.Data != recovery.Useless
	if hasUnreadData && !j.HasQuorum() { // a recovery will read it
		m.Copy.Readable = true
		m.Copy.Revision = member.Revision
		m.Copy.Applied = member.Applied
		m.Copy.Learner = member.Learner
	}
	return m
}

// classifyProcess goes by the member's answer, and else by what its host shows.
func (j *judge) classifyProcess(m world.Member, onHost recovery.Process) recovery.Process {
	answers := m.Version != ""
	switch {
	case m.Health == world.Healthy:
		return recovery.Serving
	case answers && !j.HasQuorum():
		return recovery.Waiting
	case m.Refused, m.Hidden:
		return recovery.Hidden
	case j.HasQuorum() && j.mayServeOthers(m):
		return recovery.Hidden
	case answers:
		return recovery.Waiting
	}
	return onHost
}

// mayServeOthers reports whether a member's silence, beside a quorum, is no proof that it is down.
func (j *judge) mayServeOthers(m world.Member) bool {
	return j.mayBeInQuorum(m) || j.isUnasked(m) || j.explainsSilence(j.MemberFacts(m.ID).Certificates)
}

// mayBeInQuorum reports whether the quorum has voters that do not answer here, and the member's host leaves it open
// that the member is one of them.
func (j *judge) mayBeInQuorum(m world.Member) bool {
	h := j.Host(m.Host)
	mayRunMember := !h.IsIdle() && !h.Frozen && !j.runsAsOtherMember(m, h)
	return j.Cluster.Budget().Tolerance() < 0 && mayRunMember
}

func (j *judge) classifyAddress(m world.Member) recovery.Address {
	if !j.hasMoved(m) {
		return recovery.Same
	}
	settingsAgree := sharesURL(j.Spec(m.Host).Member.PeerURLs, j.Host(m.Host).Start.PeerURLs)
	if m.Health == world.Healthy && !settingsAgree {
		return recovery.Unconfirmed
	}
	return recovery.Moved
}

// classifyData decides whether a member may be replaced: its data has to be Useless.
func (j *judge) classifyData(m world.Member) recovery.Data {
	h := j.Host(m.Host)
	d := h.Data
	switch {
	case m.Health == world.Healthy:
		return j.classifyServedData(m, h)
	case j.runsAsOtherMember(m, h):
		return recovery.Unsafe
	case j.hasDataFault(m):
		return recovery.Useless
	case j.findSuccessor(m) != "":
		return recovery.Useless
	case d == nil:
		return recovery.NotRead
	case d.LogTrails:
		return recovery.Behind
	case d.LogReadable && d.Index < j.findCommitted():
		return recovery.Behind
	}
	return recovery.Own
}

func (j *judge) classifyServedData(m world.Member, h *facts.Host) recovery.Data {
	b := j.Cluster.Budget()
	switch {
	case h.WALLacksWrites, j.skipsWrites(m):
		return recovery.Unsafe
	case servesDeleted(h) && b.Tolerance() <= 0:
		return recovery.Unsafe
	case j.differs(m) && 2*len(j.Data.Different) >= b.Healthy: // Q21 then lets no member join
		return recovery.Unsafe
	case m.Lacks > 0, j.differs(m), servesDeleted(h):
		return recovery.Useless
	}
	return recovery.Own
}

// runsAsOtherMember reports whether the leader counts what this etcd stores as stored by another member.
func (j *judge) runsAsOtherMember(m world.Member, h *facts.Host) bool {
	d := h.Data
	if d == nil || d.Problem != "" {
		return false
	}
	isOfOtherMember := d.Cluster == j.ID && d.Member != m.ID && j.Cluster.Member(d.Member) != nil
	return isOfOtherMember && h.Runs() && j.HasQuorum()
}

// servesDeleted reports whether the files were deleted or moved from which the member on a host serves. If the SSH user
// cannot see what etcd has open, the data directory has to show it.
func servesDeleted(h *facts.Host) bool {
	if h.Manager != "" {
		return false
	}
	if h.Process != nil && h.Process.ShowsFiles {
		return h.Lost != ""
	}
	// Only a unit can hide the mounts of its container.
	usesHostPaths := h.Start.Known && (!h.Start.InContainer || !h.Supervisor().IsUnit)
	return h.NoData && h.State == "active" && usesHostPaths && h.OtherDataDir == ""
}

// differs reports whether the member has all revisions, but other keys or values than most voters.
func (j *judge) differs(m world.Member) bool {
	return j.Data != nil && slices.Contains(j.Data.Different, m.ID) && m.Lacks == 0
}

// classifyNonMember is for a host that the inventory lists as a member, and that has none.
func (j *judge) classifyNonMember(name string) *recovery.Machine {
	h := j.Host(name)
	m := j.classifyHost(world.Member{Host: name})
	m.Role = j.classifyRole(h)
	if m.Stored.Known {
		m.Data = recovery.Useless
	}
	m.Diverged = m.Role != recovery.Retired && (m.Diverged || j.mayBeRightCluster(h))
	return m
}

// classifyRole says whether a host without a member should get one.
func (j *judge) classifyRole(h *facts.Host) recovery.Role {
	wasEmptiedByRun := h.NoData && h.HeldBy != "" && j.findHolder(h) == nil
	switch {
	case !h.IsObserved(), h.Manager != "", !j.HasQuorum(), len(j.Move.Hosts) > 0: // no playbook could join it
		return recovery.Retired
	case !h.WasRead() && len(j.members) >= len(j.InventoryHosts): // it has a successor
		return recovery.Retired
	case !h.WasRead():
		return recovery.Missing
	case j.isReinstalled(h) && j.hasSuccessors():
		return recovery.Retired
	case j.isReinstalled(h): // it has no unit that could show why its member was removed
		return recovery.Missing
	case j.isRetired(h):
		return recovery.Retired
	case j.hasSuccessors() && wasEmptiedByRun:
		return recovery.Retired
	case j.hasSuccessors() && !h.NoData:
		return recovery.Superseded
	}
	return recovery.Missing
}

// isRetired reports whether etcd on the host was ended on purpose: it does not run, and does not start at
// a boot, and no run has left it like that before its end, or for a later join.
func (j *judge) isRetired(h *facts.Host) bool {
	if slices.Contains(j.Rejoining, h.Name) || h.Runs() || h.Loops {
		return false
	}
	if h.HeldBy == "" {
		return !h.AtBoot
	}
	if j.mayBeStoppedOnPurpose(h) || j.isLeftOut(h) {
		return true
	}
	run := j.FindRun(h.HeldBy)
	return run == nil || (run.Succeeded && !run.Rejoins)
}

// findMachine returns that of a member of listMembers, or of a host without one.
func findMachine(s recovery.State, of world.Member) *recovery.Machine {
	for _, m := range s.Machines {
		if m.Role != recovery.Backup && m.Member.ID == of.ID && m.Member.Host == of.Host {
			return m
		}
	}
	return nil
}

func membersOf(machines []*recovery.Machine) []world.Member {
	return lists.Map(machines, func(m *recovery.Machine) world.Member { return m.Member })
}

func hostsOn(machines []*recovery.Machine) []string { return hostsOf(membersOf(machines)) }

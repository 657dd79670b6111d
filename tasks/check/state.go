package check

import (
	"cmp"
	"slices"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/recovery"
)

// classify puts the observations into the terms of package recovery. The hosts come in the order of the inventory.
func (j *judge) classify() recovery.State {
	s := recovery.State{Cluster: j.Cluster}
	for _, h := range j.InventoryHosts {
		if m := j.memberOn(h.Name); m != nil {
			s.Machines = append(s.Machines, j.classifyMember(*m))
		} else {
			s.Machines = append(s.Machines, j.classifyStranger(h.Name))
		}
	}
	for _, m := range j.members {
		if findMachine(s, m) == nil {
			s.Machines = append(s.Machines, j.classifyMember(m))
		}
	}
	if b := j.findBackup(); b != nil {
		machine := &recovery.Machine{Role: recovery.Backup, Host: recovery.Absent, Copy: world.Remains{Readable: true}}
		if s.Machines = append(s.Machines, machine); b.ClusterID == j.id { // else its revision is of another history
			machine.Copy.Revision = b.Revision
		}
	}
	for _, m := range s.Machines {
		if m.Host == recovery.Held && j.isOvertaken(j.findHolder(j.observedHost(m.Member.Host)), s) {
			m.Host = recovery.Usable
		}
	}
	j.addDoubts(s)
	return s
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

// findBackup returns the one that a restore would take; nil if there is none.
func (j *judge) findBackup() *backup.Backup {
	if j.Client.API == 2 {
		return nil
	}
	return cmp.Or(j.findNewestBackup(j.id), j.findNewestBackup(""))
}

// classifyHost sets what does not depend on membership.
func (j *judge) classifyHost(member world.Member) *recovery.Machine {
	m, h := &recovery.Machine{Member: member, Host: recovery.Usable}, j.observedHost(member.Host)
	switch {
	case h == nil:
		m.Host = recovery.Absent
		return m
	case h.Why != "":
		m.Host = recovery.Unread
		return m
	case h.Manager != "" || j.findObstacle(h) != nil:
		m.Host = recovery.Blocked
	case j.findHolder(h) != nil:
		m.Host = recovery.Held
	}
	if h.runs() && !h.observation().Frozen {
		m.Process = recovery.Silent
	} else if h.Manager == "" {
		m.Process = recovery.Stopped
	}
	m.Fails = h.Failure != "" || h.Loops || h.details().history.Result != ""
	m.Diverged = j.hasQuorum() && member.Health != world.Healthy && j.whyIrreplaceable(h) != ""
	m.Copy, m.Stored.Known = world.Remains{Host: h.Host, KeysHash: h.Host}, h.NoData // keys that were not read agree with no others
	d := h.observation().Data
	if d == nil || h.NoData {
		return m
	}
	m.Stored = world.Data{Known: true, Present: d.Exists, Member: d.Member, Cluster: d.Cluster}
	if c := &m.Copy; j.isOwnData(h) && j.Client.API != 2 {
		c.Pending, c.LastWrite = d.Ahead, d.LastWrite
		if d.Outline != nil { // beside a quorum, a database that is in use may go on after the members were asked
			c.Readable, c.Revision, c.Applied = d.Whole || d.Locked && !j.hasQuorum(), d.Outline.Revision, d.Outline.Applied
			c.Learner, c.Removed, c.KeysHash = d.Learner, d.Removed, cmp.Or(d.KeysHash, c.KeysHash)
		}
		if d.LogReadable {
			c.Term, c.Index = d.Term, d.Index
		}
	}
	return m
}

func (j *judge) classifyMember(member world.Member) *recovery.Machine {
	m, h, quorum := j.classifyHost(member), j.observedHost(member.Host), j.hasQuorum()
	m.Unborn, m.Accused = j.isUnborn(member), j.mayBeMended(member)
	switch {
	case member.Health == world.Healthy:
		m.Process = recovery.Serving
	case member.Version != "" && !quorum:
		m.Process = recovery.Waiting
	case member.Refused, quorum && (j.isUnasked(member) || j.Cluster.Budget().Tolerance() < 0 || j.explainsSilence(j.observedMember(member.ID).Certificates)):
		m.Process = recovery.Hidden
	case member.Version != "":
		m.Process = recovery.Waiting
	}
	serves := m.Process == recovery.Serving
	if j.inventory() && j.hostSpec(member.Host) == nil && (member.Host == "" || member.Learner || !serves) {
		m.Role = recovery.Unlisted
	}
	m.Data, m.Apart = j.classifyData(member), !serves && (len(j.findCutHosts(h)) > 0 || quorum && len(j.apartFrom(member)) > 0)
	if j.hasMoved(member) {
		if m.Address = recovery.Moved; serves && !sharesURL(j.hostSpec(member.Host).Member.PeerURLs, h.details().advertised) {
			m.Address = recovery.Unconfirmed
		}
	}
	if h != nil && h.Why == "" && !m.Stored.Known && m.Data != recovery.Useless && !quorum && j.Client.API != 2 { // a recovery will read it
		m.Copy.Readable, m.Copy.Revision, m.Copy.Applied, m.Copy.Learner = true, member.Revision, member.Applied, member.Learner
	}
	return m
}

func (j *judge) classifyData(m world.Member) recovery.Data {
	h := j.observedHost(m.Host)
	if m.Health == world.Healthy {
		switch b := j.Cluster.Budget(); {
		case h != nil && h.logLacksWrites, j.servesDeleted(h) && b.Tolerance() <= 0:
			return recovery.Unsafe
		case j.differs(m) && 2*len(j.Data.Different) >= b.Healthy: // Q21 then lets no member join
			return recovery.Unsafe
		case m.Lacks > 0, j.differs(m), j.servesDeleted(h):
			return recovery.Useless
		}
		return recovery.Own
	}
	switch d := h.observation().Data; {
	case d != nil && d.Cluster == j.id && d.Member != m.ID && j.Cluster.Member(d.Member) != nil && h.runs() && d.Problem == "" && j.hasQuorum():
		return recovery.Unsafe // the leader counts what this etcd has stored as stored by that other member
	case j.whyUnusable(m) != "", j.findSuccessor(m) != "":
		return recovery.Useless
	case d == nil:
		return recovery.NotRead
	case d.LogTrails || d.LogReadable && d.Index < j.findCommitted():
		return recovery.Behind
	}
	return recovery.Own
}

// differs reports whether the member has all revisions, but other keys or values than most voters.
func (j *judge) differs(m world.Member) bool {
	return j.Data != nil && slices.Contains(j.Data.Different, m.ID) && m.Lacks == 0
}

// isDoubled reports whether another host runs on a copy of the member's data. The member then ends whenever the leader
// counts on entries that only the other has stored.
func (j *judge) isDoubled(m world.Member) bool {
	return slices.ContainsFunc(j.Hosts, func(h HostFacts) bool {
		d := h.observation().Data
		return h.Host != m.Host && h.runs() && d != nil && d.Cluster == j.id && d.Member == m.ID
	})
}

// classifyStranger is for a host that the inventory lists as a member, and that is none. That is a fault unless
// somebody has ended etcd there for good, as remove-member does.
func (j *judge) classifyStranger(name string) *recovery.Machine {
	m, h := j.classifyHost(world.Member{Host: name}), j.observedHost(name)
	if m.Role = recovery.Missing; m.Stored.Known {
		m.Data = recovery.Useless
	}
	switch {
	case h == nil || h.Manager != "" || !j.hasQuorum() || len(j.Move.Hosts) > 0:
		m.Role = recovery.Retired
	case h.Why != "":
		if len(j.members) >= len(j.InventoryHosts) { // it has a successor
			m.Role = recovery.Retired
		}
	case j.isRetired(h), j.hasSuccessors() && h.NoData && h.HeldBy != "" && j.findHolder(h) == nil:
		m.Role = recovery.Retired
	case j.hasSuccessors() && !h.NoData:
		m.Role = recovery.Superseded
	}
	m.Diverged = m.Role != recovery.Retired && (m.Diverged || j.mayBeRightCluster(h))
	return m
}

// findSuccessor returns the host without a member that has the name of a member without a host; "" if there is none.
// Its address has changed, and it has no data that shows the member.
func (j *judge) findSuccessor(m world.Member) string {
	for _, host := range j.listStrangers() {
		if h := j.observedHost(host); m.Host == "" && j.hasQuorum() && h != nil && h.Why == "" && cmp.Or(j.hostSpec(host).Member.Name, host) == m.Name {
			return host
		}
	}
	return ""
}

// findCommitted returns the highest index that any data of this cluster knows to be committed.
func (j *judge) findCommitted() uint64 {
	_, committed := j.findProgress()
	for i := range j.Hosts {
		if h := &j.Hosts[i]; j.isOwnData(h) {
			committed = max(committed, h.Evidence.Data.Commit, h.Evidence.Data.Applied)
		}
	}
	return committed
}

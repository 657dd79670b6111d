package diagnose

import (
	"cmp"
	"maps"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// findClusterID returns the ID of the cluster that the inventory means. It is "" if no data shows it,
// or if the hosts have data of several clusters and nothing decides between them.
func (j *judge) findClusterID() string {
	by := j.hostsByCluster()
	switch {
	case j.PinnedID() != "":
		return j.PinnedID()
	case j.Cluster.Known:
		return j.Cluster.ID
	case j.findMostHeldID() != "":
		return j.findMostHeldID()
	}
	salvaged := j.listSalvagedIDs()
	newest := j.findNewestBackup("")
	restored := slices.ContainsFunc(j.Hosts, (*facts.Host).IsRestored)
	switch {
	case len(by) == 1:
		return slices.Collect(maps.Keys(by))[0]
	case len(by) == 0 && len(salvaged) == 1:
		return salvaged[0]
	case newest != nil && !restored: // else the backup may be of the cluster before the restore
		return newest.ClusterID
	}
	return ""
}

// hostsByCluster returns the hosts on which no member serves, by the ID of the cluster whose data they have.
func (j *judge) hostsByCluster() map[string][]string {
	by := map[string][]string{}
	for _, h := range j.Hosts {
		if d := h.Data; d != nil && d.Cluster != "" {
			by[d.Cluster] = append(by[d.Cluster], h.Name)
		}
	}
	return by
}

// findMostHeldID returns the ID of the cluster whose data a majority of the hosts has; "" if there is none.
func (j *judge) findMostHeldID() string {
	for id, hosts := range j.hostsByCluster() {
		if len(hosts) >= world.Quorum(len(j.Hosts)) {
			return id
		}
	}
	return ""
}

// isOther reports whether the members that answer belong to another cluster than the
// inventory's.
func (j *judge) isOther() bool { return j.PinnedID() != "" && j.PinnedID() != j.Cluster.ID }

// isOwnData reports whether the data on a host is of this cluster. Its WAL has the ID; without a WAL,
// the members in its database show it.
func (j *judge) isOwnData(h *facts.Host) bool {
	d := h.Data
	if d == nil {
		return false
	}
	if d.Cluster != "" || d.Outline == nil {
		return j.ID == "" || d.Cluster == j.ID
	}
	own := j.memberOn(h.Name)
	isKnownOnlyByAddress := own != nil && own.ID == ""
	switch {
	case slices.ContainsFunc(d.Outline.Members, func(m memberdata.OutlineMember) bool { return j.memberWith(m.ID) != nil }):
		return true
	case !isKnownOnlyByAddress:
		return false
	case j.anyHost(j.listsInventoryURL):
		return j.listsInventoryURL(h)
	}
	// All hosts have new addresses, and none has a WAL of this cluster.
	return j.listsHost(h, func(m memberdata.OutlineMember, spec engine.HostSpec) bool {
		return m.Name == cmp.Or(spec.Member.Name, spec.Name)
	})
}

func (j *judge) listsInventoryURL(h *facts.Host) bool {
	return j.listsHost(h, func(m memberdata.OutlineMember, spec engine.HostSpec) bool {
		return sharesURL(m.PeerURLs, spec.Member.PeerURLs)
	})
}

// listsHost reports whether the database on h has a member that fits a host of the inventory.
func (j *judge) listsHost(h *facts.Host, fits func(memberdata.OutlineMember, engine.HostSpec) bool) bool {
	o := h.Outline()
	return o != nil && slices.ContainsFunc(o.Members, func(m memberdata.OutlineMember) bool {
		return slices.ContainsFunc(j.InventoryHosts, func(spec engine.HostSpec) bool { return fits(m, spec) })
	})
}

// hasForeignDatabase reports whether the host has a readable database of another cluster.
func (j *judge) hasForeignDatabase(h *facts.Host) bool { return h.Outline() != nil && !j.isOwnData(h) }

// findNewestBackup returns the newest good backup of the cluster with this ID, or with "" of any. It
// was complete before the check began. Nil if there is none.
func (j *judge) findNewestBackup(id string) *sources.Source {
	return j.Sources.Filter(func(s sources.Source) bool { return j.isEarlierBackup(s) && s.MayBeOf(id) }).FindEnd()
}

func (j *judge) isEarlierBackup(s sources.Source) bool {
	return s.Kind == sources.Backup && s.End.Before(j.Now)
}

// findSource returns the one that a restore would take; nil if there is none. A cluster with a quorum was asked before the
// destinations, so a recording may seem to be ahead of it. That counts only if a loss is proved.
func (j *judge) findSource() *sources.Source {
	if j.HasQuorum() && !j.hasLostWrites() {
		present := j.Sources.PresentHistory(j.ID)
		isGivenUp := func(s sources.Source) bool { return s.ClusterID == j.ID && j.Sources.HistoryOf(s) != present }
		return j.Sources.Filter(func(s sources.Source) bool { return j.isEarlierBackup(s) && !isGivenUp(s) }).Choose(j.ID)
	}
	return j.Sources.Choose(j.ID)
}

// hasLostWrites reports whether a source has writes that the cluster has lost, and that nobody has given up.
func (j *judge) hasLostWrites() bool { return j.Sources.FindLost(j.ID) != nil }

// listMembers returns the members, each with its host as far as addresses or data show it. If no member
// answers, the list is that of the data that goes furthest, or else the inventory's.
func (j *judge) listMembers() []world.Member {
	members := slices.Clone(j.Cluster.Members)
	if !j.Cluster.Known {
		members = j.listStoredMembers()
	}
	c := world.Cluster{Members: members}
	for _, h := range j.Hosts {
		if m := c.OnHost(h.Name); m != nil && h.IsIdle() {
			m.Refused = false // by another program at its address
		}
		if d := h.Data; d != nil && d.Cluster == j.ID && c.OnHost(h.Name) == nil {
			if m := c.Member(d.Member); m != nil && m.Host == "" {
				m.Host = h.Name
			}
		}
	}
	return members
}

// listStoredMembers is listMembers for a cluster that does not answer.
func (j *judge) listStoredMembers() []world.Member {
	furthest, voters := j.findStoredMembership()
	if furthest == nil {
		return lists.Map(j.Hosts, func(h *facts.Host) world.Member { return world.Member{Name: h.Name, Host: h.Name} })
	}
	var c world.Cluster
	for _, stored := range furthest.Members {
		m := world.Member{ID: stored.ID, Name: stored.Name, PeerURLs: stored.PeerURLs, Learner: !voters[stored.ID]}
		for _, h := range j.InventoryHosts {
			if world.SharesAddress(h.Member.PeerURLs, m.PeerURLs) {
				m.Host = h.Name
			}
		}
		c.Members = append(c.Members, m)
	}
	// A host with a new address and a damaged or new WAL shows its member only by the name.
	for i, m := range c.Members {
		for _, h := range j.InventoryHosts {
			d := j.Host(h.Name).Data
			areUnmatched := m.Host == "" && c.OnHost(h.Name) == nil
			lacksMemberID := d != nil && (d.Member == "" || (d.LogLacksWrites && c.Member(d.Member) == nil))
			if areUnmatched && lacksMemberID && m.Name == cmp.Or(h.Member.Name, h.Name) {
				c.Members[i].Host = h.Name
			}
		}
	}
	return c.Members
}

// findStoredMembership returns the database that goes furthest, and the IDs that are voters in any database: one beside
// a truncated WAL may lack a promotion.
func (j *judge) findStoredMembership() (furthest *memberdata.Outline, voters map[string]bool) {
	var highest uint64
	voters = map[string]bool{}
	for _, h := range j.Hosts {
		o := h.Outline()
		if o == nil || len(o.Members) == 0 || h.Data.Cluster != j.ID {
			continue
		}
		index := o.Applied
		if h.Data.Snap <= index { // the WAL continues the database
			index = max(index, h.Data.Commit)
		}
		if furthest == nil || index > highest {
			furthest, highest = o, index
		}
		for _, m := range o.Members {
			voters[m.ID] = voters[m.ID] || !m.Learner
		}
	}
	return furthest, voters
}

// memberOn returns the member that listMembers has found on a host; nil if there is none.
func (j *judge) memberOn(host string) *world.Member {
	return (&world.Cluster{Members: j.members}).OnHost(host)
}

// memberWith returns the member of listMembers that has this ID; nil if there is none.
func (j *judge) memberWith(id string) *world.Member {
	return (&world.Cluster{Members: j.members}).Member(id)
}

// servesOn reports whether the member of memberOn serves.
func (j *judge) servesOn(host string) bool {
	m := j.memberOn(host)
	return m != nil && m.Health == world.Healthy
}

// hasMoved reports whether the member list has another address for the member than its host has.
func (j *judge) hasMoved(m world.Member) bool {
	spec := j.Spec(m.Host)
	areBothKnown := spec != nil && len(spec.Member.PeerURLs) > 0 && len(m.PeerURLs) > 0
	return areBothKnown && !sharesURL(spec.Member.PeerURLs, m.PeerURLs) && !j.lacksHTTPS(m)
}

// hasNeverServed reports whether the member was added and has never served.
func (j *judge) hasNeverServed(m world.Member) bool {
	if j.Cluster.Known {
		return len(m.ClientURLs) == 0
	}
	// Before etcd 3.5, a database has no name of a member that was added later.
	d := j.Host(m.Host).Data
	return m.Name == "" && (d == nil || d.Member != m.ID)
}

// listNonMembers returns the hosts that the inventory lists as members, and that are none.
func (j *judge) listNonMembers() []string {
	return lists.Filter(facts.SpecNames(j.InventoryHosts), func(host string) bool { return j.memberOn(host) == nil })
}

// findSuccessor returns the host without a member that has the name of a member without a host; "" if there is none.
// Its address has changed, and it has no data that shows the member.
func (j *judge) findSuccessor(m world.Member) string {
	if m.Host != "" || !j.HasQuorum() {
		return ""
	}
	for _, host := range j.listNonMembers() {
		if j.Host(host).WasRead() && cmp.Or(j.Spec(host).Member.Name, host) == m.Name {
			return host
		}
	}
	return ""
}

// listUnlisted returns the hosts of voters that the inventory has, but not as members.
func (j *judge) listUnlisted() []string {
	return hostsOf(lists.Filter(j.members, func(m world.Member) bool {
		isOnSpare := j.HasInventory() && m.Host != "" && j.Spec(m.Host) == nil
		return isOnSpare && !m.Learner && !j.hasNeverServed(m)
	}))
}

// hasSuccessors reports whether members on other hosts make up for those that the inventory lists in vain.
func (j *judge) hasSuccessors() bool {
	return len(j.listUnlisted()) > 0 && j.Cluster.Budget().Healthy >= len(j.InventoryHosts)
}

func sharesURL(a, b []string) bool {
	return slices.ContainsFunc(a, func(url string) bool { return slices.Contains(b, url) })
}

func hostsOf(members []world.Member) []string {
	return lists.Map(members, func(m world.Member) string { return m.Host })
}

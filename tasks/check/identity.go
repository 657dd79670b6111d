package check

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/backup"
	"github.com/etcdplay/etcdplay/tasks/snapshot"
)

// hostsByCluster returns the hosts on which no member serves, by the ID of the cluster whose data they have.
func (j *judge) hostsByCluster() map[string][]string {
	by := map[string][]string{}
	for _, h := range j.Hosts {
		if d := h.observation().Data; d != nil && d.Cluster != "" {
			by[d.Cluster] = append(by[d.Cluster], h.Host)
		}
	}
	return by
}

// pinnedID is the ID of the cluster in the inventory; "" if it has none.
func (j *judge) pinnedID() string {
	return strings.ToLower(strings.TrimLeft(strings.TrimPrefix(j.Client.ID, "0x"), "0"))
}

// findClusterID returns the ID of the cluster that the inventory means. It is "" if no data shows it,
// or if the hosts have data of several clusters and nothing decides between them.
func (j *judge) findClusterID() string {
	by := j.hostsByCluster()
	switch {
	case j.pinnedID() != "":
		return j.pinnedID()
	case j.Cluster.Known:
		return j.Cluster.ID
	case j.findMostHeldID() != "":
		return j.findMostHeldID()
	}
	newest := j.findNewestBackup("")
	restored := slices.ContainsFunc(j.Hosts, HostFacts.isRestored)
	switch {
	case len(by) == 1:
		return slices.Collect(maps.Keys(by))[0]
	case newest != nil && !restored: // else the backup may be of the cluster before the restore
		return newest.ClusterID
	}
	return ""
}

// isRestored reports whether this program has restored the data on the host.
func (h HostFacts) isRestored() bool { return h.observation().RestoredBy != "" }

// findMostHeldID returns the ID of the cluster whose data a majority of the hosts has; "" if there is none.
func (j *judge) findMostHeldID() string {
	for id, hosts := range j.hostsByCluster() {
		if len(hosts) >= world.Quorum(len(j.Hosts)) {
			return id
		}
	}
	return ""
}

// findNewestBackup returns the newest good backup of the cluster with this ID, or with "" of any. It
// was complete before the check began. Nil if there is none.
func (j *judge) findNewestBackup(id string) (newest *backup.Backup) {
	for _, place := range j.Backups {
		b := backup.NewestGood(backup.OfCluster(place.Backups, id), j.Now)
		if b != nil && b.Taken.Before(j.Now) && (newest == nil || b.Taken.After(newest.Taken)) {
			newest = b
		}
	}
	return newest
}

// listMembers returns the members, each with its host as far as addresses or data show it. If no member
// answers, the list is that of the data that goes furthest, or else the inventory's.
func (j *judge) listMembers() []world.Member {
	members := slices.Clone(j.Cluster.Members)
	if !j.Cluster.Known {
		members = j.listStoredMembers()
	}
	c := world.Cluster{Members: members}
	for _, h := range j.Hosts {
		if m := c.OnHost(h.Host); m != nil && h.isIdle() {
			m.Refused = false // by another program at its address
		}
		if d := h.observation().Data; d != nil && d.Cluster == j.id && c.OnHost(h.Host) == nil {
			if m := c.Member(d.Member); m != nil && m.Host == "" {
				m.Host = h.Host
			}
		}
	}
	return members
}

func (j *judge) listStoredMembers() (members []world.Member) {
	var best *snapshot.Outline
	var furthest uint64
	votes := map[string]bool{} // a database beside a cut log may lack a promotion
	for _, h := range j.Hosts {
		o, d := h.outline(), h.observation().Data
		if o == nil || len(o.Members) == 0 || d.Cluster != j.id {
			continue
		}
		index := o.Applied
		if d.Snap <= index { // the log continues the database
			index = max(index, d.Commit)
		}
		if best == nil || index > furthest {
			best, furthest = o, index
		}
		for _, m := range o.Members {
			votes[m.ID] = votes[m.ID] || !m.Learner
		}
	}
	const silent = "it does not answer"
	if best == nil {
		return lists.Map(j.Hosts, func(h HostFacts) world.Member { return world.Member{Name: h.Host, Host: h.Host, Why: silent} })
	}
	for _, stored := range best.Members {
		m := world.Member{ID: stored.ID, Name: stored.Name, PeerURLs: stored.PeerURLs, Learner: !votes[stored.ID], Why: silent}
		for _, h := range j.InventoryHosts {
			if world.SharesAddress(h.Member.PeerURLs, m.PeerURLs) {
				m.Host = h.Name
			}
		}
		members = append(members, m)
	}
	// A host with a new address and a damaged log shows its member only by the name.
	for i, m := range members {
		for _, h := range j.InventoryHosts {
			d := j.observedHost(h.Name).observation().Data
			if m.Host == "" && m.Name == cmp.Or(h.Member.Name, h.Name) && d != nil && d.Member == "" && (&world.Cluster{Members: members}).OnHost(h.Name) == nil {
				members[i].Host = h.Name
			}
		}
	}
	return members
}

func sharesURL(a, b []string) bool {
	return slices.ContainsFunc(a, func(url string) bool { return slices.Contains(b, url) })
}

// hasMoved reports whether the member list has another address for the member than its host has.
func (j *judge) hasMoved(m world.Member) bool {
	spec := j.hostSpec(m.Host)
	return spec != nil && len(spec.Member.PeerURLs) > 0 && len(m.PeerURLs) > 0 && !sharesURL(spec.Member.PeerURLs, m.PeerURLs) && !j.lacksHTTPS(m)
}

// memberOn returns the member that listMembers has found on a host; nil if there is none.
func (j *judge) memberOn(host string) *world.Member {
	return (&world.Cluster{Members: j.members}).OnHost(host)
}

// isUnborn reports whether the member was added and has never served.
func (j *judge) isUnborn(m world.Member) bool {
	if j.Cluster.Known {
		return len(m.ClientURLs) == 0
	}
	// Before etcd 3.5, a database has no name of a member that was added later.
	d := j.observedHost(m.Host).observation().Data
	return m.Name == "" && (d == nil || d.Member != m.ID)
}

// labelOf names a member of listMembers.
func (j *judge) labelOf(m world.Member) string {
	if j.Cluster.Known {
		return j.Cluster.UniqueLabel(m)
	}
	return cmp.Or(m.Host, m.Label())
}

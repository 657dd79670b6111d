package world

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
)

// Find returns the member that a task refers to: the one with this ID. An empty ID is
// one that a plan does not know yet; it refers to the member that the plan added
// last. Nil if there is none.
func (c *Cluster) Find(id string) *Member {
	if id != "" {
		return c.Member(id)
	}
	for i := len(c.Members) - 1; i >= 0; i-- {
		if c.Members[i].Planned != "" {
			return &c.Members[i]
		}
	}
	return nil
}

// HostOf returns the inventory host that has any of these peer URLs, with http or https, or "".
func (c *Cluster) HostOf(urls []string) string {
	for _, host := range slices.Sorted(maps.Keys(c.Inventory)) {
		if SharesAddress(c.Inventory[host], urls) {
			return host
		}
	}
	return ""
}

// AddMember adds a member to the model. The member has not started: its name is
// Given until it does, and its health is not known.
func (w *World) AddMember(m Member) {
	if m.Host == "" {
		m.Host = w.Cluster.HostOf(m.PeerURLs)
	}
	w.Cluster.Members = append(w.Cluster.Members, m)
}

// RemoveMember removes the member that Find returns for id from the model.
func (w *World) RemoveMember(id string) {
	gone := w.Cluster.Find(id)
	if gone == nil {
		w.Cluster.Uncertain = w.Cluster.Uncertain || id == ""
		return
	}
	if gone.ID != "" && w.Cluster.Leader == gone.ID {
		w.Cluster.Leader = ""
	}
	i := slices.IndexFunc(w.Cluster.Members, func(m Member) bool {
		return m.ID == gone.ID && m.Planned == gone.Planned
	})
	w.Cluster.Members = slices.Delete(w.Cluster.Members, i, i+1)
}

// PromoteMember makes the learner that Find returns for id a voter in the model. The member then counts as
// healthy, since a promotion waits until it has caught up.
func (w *World) PromoteMember(id string) {
	m := w.Cluster.Find(id)
	if m == nil || !m.Learner {
		return
	}
	m.Learner, m.Silent, m.Lag = false, false, 0
	m.Health, m.Why = Healthy, ""
}

// SetPeerURLs gives the member that Find returns for id other peer URLs, and so another host.
func (c *Cluster) SetPeerURLs(id string, urls []string) {
	if m := c.Find(id); m != nil {
		m.PeerURLs, m.Host = slices.Sorted(slices.Values(urls)), c.HostOf(urls)
	}
}

// Replace replaces the whole cluster in the model by one with these members. None of
// them has started; their hosts follow from the inventory where they are not given.
// If the cluster keeps its ID (one member continues alone), id is that ID, and a
// resumed run expects exactly these members. If a restore gives it a new ID, id is
// "", and the run has no expectation of the members until its end.
func (w *World) Replace(id string, members []Member) {
	c := &w.Cluster
	c.Known, c.Why, c.ID, c.Leader, c.Replaced = true, "", id, "", id == ""
	c.Members, c.Alarms = nil, nil
	for _, m := range members {
		m.Health, m.Why, m.Connected = Unhealthy, "has not started", 0
		w.AddMember(m)
	}
}

// Disarm makes the alarms of one kind disappear.
func (w *World) Disarm(kind string) {
	w.Cluster.Alarms = slices.DeleteFunc(w.Cluster.Alarms, func(a Alarm) bool { return a.Kind == kind })
}

// SetUnit records that a task brings a unit of the host into a state: started,
// stopped, restarted, or starting if the task does not wait for the start. With the
// unit of the cluster, the member on that host starts or stops. A member that starts
// counts as healthy, and as having published the name that it was added for.
func (w *World) SetUnit(host, unit, state string) {
	restarted := state == "restarted"
	if restarted {
		state = "started"
	}
	w.Host(host).Units[unit] = state
	m := w.Cluster.OnHost(host)
	if m == nil || unit != w.Cluster.UnitOn(host) {
		return
	}
	starts := state == "started" || state == "starting"
	w.Cluster.followLeader(m, restarted || !starts, starts)
	if !starts {
		m.Health, m.Why, m.Connected = Unhealthy, unit+" is "+state, 0
		return
	}
	if restarted || m.Health != Healthy {
		w.startProgram(host, m)
	}
	m.Health, m.Why = Healthy, ""
	m.Name = cmp.Or(m.Name, m.Given)
}

// followLeader notes who leads once the member has stopped, started, or both. That is not known if
// it was the leader, or if the others are no quorum without it.
func (c *Cluster) followLeader(m *Member, stops, starts bool) {
	b := c.Budget()
	switch {
	case m.Learner:
	case b.Voters == 1 && starts:
		c.Leader = m.ID
	case stops && m.Health == Healthy && (m.ID == c.Leader || b.Healthy <= b.Quorum):
		c.Leader = ""
	}
}

// WithStopped returns the world while other rounds of a parallel task have the members on these hosts
// stopped. It is w itself if there are none.
func (w *World) WithStopped(hosts []string) *World {
	if len(hosts) == 0 {
		return w
	}
	meanwhile := w.Clone()
	for _, host := range hosts {
		if m := meanwhile.Cluster.OnHost(host); m != nil && m.Health == Healthy {
			m.Health, m.Why = Unhealthy, "is stopped at the same time"
		}
	}
	return meanwhile
}

// MaskUnit records that a task masks a unit of the host, or unmasks it.
func (w *World) MaskUnit(host, unit string, masked bool) {
	h := w.Host(host)
	h.Reloaded = true
	if h.Masked == nil {
		h.Masked = map[string]bool{}
	}
	h.Masked[unit] = masked
}

// InitialCluster renders the members as a value of etcd's --initial-cluster,
// "a=u,b=u", sorted by name. A member with several peer URLs is repeated for each;
// one that has not started has the name that it was added for. Members that share a
// name are listed by their IDs: etcd compares only the peer URLs of other members,
// but takes entries with the same name for one member.
func InitialCluster(members []Member) string {
	sorted := slices.Clone(members)
	named := map[string]int{}
	for _, m := range members {
		named[m.Label()]++
	}
	slices.SortStableFunc(sorted, func(a, b Member) int {
		return strings.Compare(a.Label(), b.Label())
	})
	var parts []string
	for _, m := range sorted {
		name := m.Label()
		if named[name] > 1 && m.ID != "" {
			name = m.ID
		}
		for _, u := range m.PeerURLs {
			parts = append(parts, name+"="+u)
		}
	}
	return strings.Join(parts, ",")
}

// WithStarted returns a copy of the model in which every member serves that may only be starting, because its unit is not
// known to be stopped. unitOn names the member's unit on a host.
func (w *World) WithStarted(unitOn func(host string) string) *World {
	later := w.Clone()
	for i := range later.Cluster.Members {
		m := &later.Cluster.Members[i]
		if h := w.Hosts[m.Host]; h != nil && (h.Units[unitOn(m.Host)] == "stopped" || h.Units[unitOn(m.Host)] == "masked") {
			continue
		}
		m.Name = cmp.Or(m.Name, m.Given, m.ID)
		m.Health, m.Why, m.Silent, m.Lag, m.Connected = Healthy, "", false, 0, time.Hour
	}
	return later
}

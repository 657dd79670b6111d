// Package world describes a cluster and its hosts as plain values, and decides
// whether a change to them is safe. It must not know connections, playbooks or the
// clock. A survey fills a World with what it found; a plan moves a copy of it on,
// task by task. Both call the same functions.
//
// Begin with Cluster and Member, then with Rules, the list of all safety rules. The
// functions May… evaluate them: MayAdd, MayPromote, MayRemove, MayStop and others.
// Each returns a Verdict.
package world

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/lists"
)

// World is what is known of one cluster and its hosts at one moment.
type World struct {
	Cluster Cluster
	Hosts   map[string]*Host // by inventory name; a host of which nothing is known is absent

	// Roles has the roles of etcd that tasks have declared, and whether each exists then.
	Roles map[string]bool
	// Authenticates says that a task has turned authentication on, and EndsAuthentication that one has turned it off.
	Authenticates, EndsAuthentication bool
}

// Cluster is the membership of one etcd cluster and the state of its members.
type Cluster struct {
	Known     bool   // false: no member answered, or they do not belong to one cluster; the other fields mean nothing
	Why       string // when not Known: the reason, in one line
	Refused   bool   // when not Known: the credentials were refused or are unusable, so the members may well serve
	Split     bool   // when not Known: several clusters serve with one ID, and only a person can choose
	ID        string // lower-case hex without leading zeros
	Leader    string // member ID; empty when there is none
	Version   string // cluster version, for example "3.6.0"
	Downgrade string // the cluster version to which a downgrade is under way, "3.5.0"; else ""
	Members   []Member
	Alarms    []Alarm // including those raised by members that were removed

	// Inventory holds the peer URLs of every host of the inventory. They say which
	// member belongs to which host. Empty means that nothing is known of hosts.
	Inventory map[string][]string
	Unit      string // the systemd unit that a member runs as; "" if not known
	// Units has the unit of each host, if they may differ. See UnitOn.
	Units map[string]string

	// Replaced says that a restore has replaced the former cluster by this one:
	// neither its ID nor its members follow from the former ones.
	Replaced bool

	// ClientOptions is what etcdctl needs to be let in, such as --cacert=ca.pem; "" if
	// nothing. Advice has it in its commands.
	ClientOptions string

	// Compacted says that, in a plan, a compaction comes before, which frees a part of what
	// is in use that nobody knows yet.
	Compacted bool

	// Uncertain says that a task of the plan changes members, and which ones is known only during
	// the run. So the plan cannot answer for the cluster any more.
	Uncertain bool

	// Vague says that a task of the plan changes the cluster, but not its members, and how is known
	// only during the run. So the plan cannot say who leads, nor how large a database is.
	Vague bool

	// Abridged says that the survey has not waited for an endpoint that was known to be silent.
	Abridged bool `json:"-"`

	// Outage is the budget of an earlier try of the same survey, which found no quorum; else zero.
	Outage Budget

	// Elsewhere lists further endpoints of such a cluster, while it is kept away from
	// the clients that use the endpoints of the inventory.
	Elsewhere []string
}

// Health says whether a member serves: a voter answers a linearizable read, a
// learner any read. Only this counts for the quorum. Alarms and lag are separate:
// see WhyUnhealthy.
type Health int

// In every rule, Unknown counts as not serving.
const (
	Unknown Health = iota
	Healthy
	Unhealthy
)

// Member is one entry of the member list.
type Member struct {
	ID         string // lower-case hex without leading zeros; "" in a plan, before the addition
	Name       string // "" until the member has started once
	PeerURLs   []string
	ClientURLs []string // empty until the member has published itself
	Learner    bool
	Host       string // the inventory host that has these peer URLs; "" if none has
	Planned    string // in a plan: the address of the task that adds it, since its ID is not known yet
	Given      string // the name that it was added for, until it has started and published one

	Health         Health
	Standing       Standing      // what its own answers prove; a survey never says Down
	Refused        bool          // it answered but refused the credentials, so it may well serve
	Hidden         bool          `json:",omitempty"` // no route leads to it, because its host prohibits forwarding, so it may well serve
	Silent         bool          // it gave no answer in time, not even a refusal, so it may only be slow or paused
	Why            string        // when not Healthy: the reason, in one line
	Foreign        string        // ID of another cluster, if it runs on data of that one; else ""
	Version        string        // server version, for example "3.6.16"
	StorageVersion string        // of its data, for example "3.6.0"; "" before etcd 3.6
	Revision       int64         // of its key space
	Applied        uint64        // raft applied index
	Term           uint64        // raft term of the last entry that it has applied; zero if not known
	Lag            uint64        // entries behind the leader
	Lacks          int64         // revisions that it has lost, and that another member has; see Lacking
	Leader         string        // ID of the leader that it knows; "" if it knows none
	Endpoint       string        // the client URL at which it answered; "" if it did not
	Size           int64         // of its database, in bytes; zero if not known
	Quota          int64         // the Size from which on it refuses writes; zero if not known (before etcd 3.6) or off
	InUse          int64         // of Size, without the free pages; only a defragmentation makes the file smaller
	Connected      time.Duration // for how long it has been seen healthy; zero if not known
}

// Host is what is known of one host beyond its membership.
type Host struct {
	Units  map[string]string // unit name to "started", "starting" or "stopped"
	Masked map[string]bool   // unit name to true if the plan masks it, false if it unmasks it
	Files  *Files            // what the plan writes, moves and removes; nil if nothing

	// Reloaded says that a task of the plan has systemd read its files again.
	Reloaded bool

	// Enabled says that a task of the plan makes the unit of the cluster start at each boot.
	Enabled bool

	// Program is the version of etcd that the plan installs there; "" if it installs none.
	Program string

	// RunsCommand says that the plan runs a command there, which may change anything.
	RunsCommand bool
	// WrittenWhole has the files that the plan writes whole after its last command there.
	WrittenWhole []string
}

// Label is how texts name the member: by its name, or else by the name that it was
// added for, its host, its ID or its first peer URL, whichever is known first.
func (m Member) Label() string {
	fallback := "a member without a name"
	if len(m.PeerURLs) > 0 {
		fallback = m.PeerURLs[0]
	}
	return cmp.Or(m.Name, m.Given, m.Host, m.ID, fallback)
}

// Member returns the member with this ID, or nil.
func (c *Cluster) Member(id string) *Member {
	return lists.Find(c.Members, func(m Member) bool { return id != "" && m.ID == id })
}

// AtURLs returns the member that has any of these peer URLs, with http or https, or nil.
func (c *Cluster) AtURLs(urls []string) *Member {
	return lists.Find(c.Members, func(m Member) bool { return SharesAddress(m.PeerURLs, urls) })
}

// OnHost returns the member that runs on the inventory host, or nil.
func (c *Cluster) OnHost(host string) *Member {
	return lists.Find(c.Members, func(m Member) bool { return host != "" && m.Host == host })
}

// Budget is the count of members from which the rules compute whether a quorum is
// left.
type Budget struct {
	Known    bool `json:"known"`
	Voters   int  `json:"voters"`
	Learners int  `json:"learners"`
	Quorum   int  `json:"quorum"`  // voters that must agree: ⌊voters/2⌋+1
	Healthy  int  `json:"healthy"` // voters known to serve
}

// Quorum is how many of n voters must agree.
func Quorum(n int) int { return n/2 + 1 }

// Tolerance is how many more voters may fail without the loss of the quorum. If it is
// negative, the quorum is already lost.
func (b Budget) Tolerance() int { return b.Healthy - b.Quorum }

// IsExposed reports whether the cluster cannot tolerate a failure.
func (b Budget) IsExposed() bool { return b.Known && b.Voters > 0 && b.Tolerance() <= 0 }

// LacksQuorum reports whether too few voters serve for the cluster to accept writes.
func (b Budget) LacksQuorum() bool { return b.Known && b.Voters > 0 && b.Tolerance() < 0 }

// Budget counts the members.
func (c *Cluster) Budget() Budget {
	b := Budget{Known: c.Known}
	for _, m := range c.Members {
		switch {
		case m.Learner:
			b.Learners++
		default:
			b.Voters++
			if m.Health == Healthy {
				b.Healthy++
			}
		}
	}
	b.Quorum = Quorum(b.Voters)
	return b
}

// Clone returns a deep copy of w.
func (w *World) Clone() *World {
	c := &World{Cluster: w.Cluster, Hosts: map[string]*Host{}, Roles: maps.Clone(w.Roles), Authenticates: w.Authenticates, EndsAuthentication: w.EndsAuthentication}
	c.Cluster.Members = slices.Clone(w.Cluster.Members)
	c.Cluster.Alarms = slices.Clone(w.Cluster.Alarms)
	c.Cluster.Inventory = maps.Clone(w.Cluster.Inventory)
	for i, m := range c.Cluster.Members {
		c.Cluster.Members[i].PeerURLs = slices.Clone(m.PeerURLs)
		c.Cluster.Members[i].ClientURLs = slices.Clone(m.ClientURLs)
	}
	for name, h := range w.Hosts {
		c.Hosts[name] = h.clone()
	}
	return c
}

// Host returns the entry of a host. It creates an absent one.
func (w *World) Host(name string) *Host {
	if w.Hosts == nil {
		w.Hosts = map[string]*Host{}
	}
	if w.Hosts[name] == nil {
		w.Hosts[name] = &Host{Units: map[string]string{}}
	}
	return w.Hosts[name]
}

func (h *Host) clone() *Host {
	c := &Host{Units: map[string]string{}, Masked: maps.Clone(h.Masked), Files: h.Files.clone(), Program: h.Program, Reloaded: h.Reloaded, Enabled: h.Enabled, RunsCommand: h.RunsCommand}
	c.WrittenWhole = slices.Clone(h.WrittenWhole)
	maps.Copy(c.Units, h.Units)
	return c
}

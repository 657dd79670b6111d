// Package facts is what a check has observed, as plain data that survives a round trip through JSON. Its methods only
// look things up. It must not know how a host is read, or what a fact means for the cluster.
//
// Some fields have a text of the reader that found a problem. A decision may ask whether that text is empty, but never
// what it says. The exception is Host.Failure, which quotes etcd.
package facts

import (
	"cmp"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// Facts is the whole input of a diagnosis.
type Facts struct {
	examine.Examination
	Endpoints []string // that were asked
	// Client is the inventory's cluster. Without an inventory, it has only the credentials and the certificates.
	Client         engine.Cluster
	ClientUntil    time.Time // when etcdplay's client certificate expires; zero without one
	InventoryHosts []engine.HostSpec
	Hosts          []*Host         // in the order of InventoryHosts
	Outsider       string          `json:",omitempty"` // see gather.Options
	LiveV2Keys     int             // that a member is seen to have, if one serves; see also Host.V2
	KeyComparisons []KeyComparison `json:",omitempty"` // only if serving voters disagree
	LeftOut        LeftOut         `json:",omitzero"`
	OpenURLs       []string        `json:",omitempty"` // at which other machines can write without credentials
	Strays         []Stray
	Instances      []Instance `json:",omitempty"` // set if the endpoints lead to several clusters with the same IDs
	Rivals         []Instance `json:",omitempty"` // all clusters that answer, if another one than the inventory's does
	Move           Move
	Backups        []Destination
	Sources        sources.List `json:",omitzero"` // what the destinations have together, compared with the cluster
	LostSpares     []string     // that do not answer; read only if a spare may be advised
	Runs           []Run
	Witnesses      []world.Witness `json:",omitempty"` // of the notes on the hosts
	LeftRuns       []LeftRun       `json:",omitempty"` // the newest first
	EndedElsewhere []string        `json:",omitempty"` // the IDs of the Runs that only a note shows to have ended
	LeftHooks      []runs.LeftHooks
	Timers         []Timer
	Rejoining      []string // hosts whose members were removed only so that they can join again
	RenewalVars    []string // variables for renew-certificates, each NAME=VALUE
	Pace           Pace
	PeerProbes     []PeerProbe `json:",omitempty"` // only if a member runs, and does not serve or lacks a connection
	NotRead        []NotRead   `json:",omitempty"` // only the readings of the live cluster; see ListNotRead
	IsRepetition   bool        `json:",omitempty"` // the readings had more time than usual
	Naming
	Now time.Time
}

// Focus says what deserves a closer look, apart from the hosts on which no member serves.
type Focus struct {
	AllHosts     bool     // the backups suggest that the cluster serves on the wrong data
	Disconnected []string // the hosts of members that lack a connection to another member
}

// Destination is the contents of a backup destination.
type Destination struct {
	Name    string
	MaxAge  time.Duration // zero if backups may have any age
	Backups []backup.Backup
	Ranges  []backup.Range `json:",omitempty"` // of a continuous backup, the newest last
	NotRead *NotRead       `json:",omitempty"` // nil if it was read
}

// NewDestination leaves out how the destination is reached.
func NewDestination(c backup.Contents) Destination {
	d := Destination{Name: c.Place.Name, MaxAge: c.Place.MaxAge, Backups: c.Backups, Ranges: c.Ranges}
	if c.Err != nil {
		d.NotRead = &NotRead{Subject: StoredBackups, Of: d.Name, Why: c.Err.Error()}
	}
	return d
}

// Stray is what listens at the URLs of a host that belongs to no cluster of the inventory, or another cluster that
// serves at the URLs of a missing member.
type Stray struct {
	Host string
	examine.Stray
	Twin     *Instance `json:",omitempty"` // set for a cluster by itself that has the IDs of a member, or that a package has left unused
	UnitRuns bool      // etcd is started by the unit that the inventory names, or is about to be
	Why      string    // why the unit could not be read; "" if it was
}

// Move is what is known of a cluster of which no member answers at the inventory's endpoints.
type Move struct {
	ClusterID string
	Hosts     []string // the spares that have members; empty if the cluster has not moved
	IsWhole   bool     // a run has left no member on the inventory's hosts
}

// Run is a run on the cluster, as this machine has recorded it.
type Run struct {
	ID, Playbook string
	Going        bool // a process works on it
	Open         bool // it has stopped, and can be resumed
	Succeeded    bool
	UsesV2       bool   // it has used the task types for the v2 API, which can force a new cluster
	Rejoins      bool   // it has removed members only so that their hosts can join again
	By           string // run, process and user, if it was found at work by its lock or lease
	ClusterID    string
	PeerURLs     []string // of the voters after its last task
	Hosts        []string `json:",omitempty"` // that an open run has changed, or that its variables name
	Intent       Intent   `json:",omitzero"`  // only of a run that is known from its note
}

// Timer is a playbook that a timer runs regularly on the cluster.
type Timer struct {
	Playbook, Host string
	Unit           string // without its suffix
	Failed         bool   // its last run
	Off            bool
	Outdated       string // a sentence about its copy of the inventory; "" if that is up to date
	Missing        string `json:",omitempty"` // a sentence, if it was installed from this machine and is gone
	Update         string // the command that updates it, or installs it again
	// FollowsAt has the client URLs at which it finds changed members by itself; none if Outdated has more than the members.
	FollowsAt   []string `json:",omitempty"`
	Certificate string   `json:",omitempty"` // that was issued for it, in PEM
	Remove      string   `json:",omitempty"` // the command after which it is no longer missed
}

// Naming is what the commands of a report need, so that they concern this cluster.
type Naming struct {
	// Select is the flags that select the inventory and the cluster, such as --cluster NAME.
	Select []string
	// Spares is the hosts of the inventory that belong to no cluster.
	Spares []string
	// Draft is the file to which a command writes an inventory; "" means inventory.hcl.
	Draft string
	// Init is the arguments with which init writes the inventory, if the hosts were found without one.
	Init []string
}

// InitCommand returns the command that writes the inventory; "" unless Init is set.
func (n Naming) InitCommand() string {
	if n.Init == nil {
		return ""
	}
	return advice.Command(append([]string{"init"}, n.Init...)...) + " > " + advice.Shell(cmp.Or(n.Draft, "inventory.hcl"))
}

// Command returns a command of etcdplay that concerns this cluster.
func (n Naming) Command(words ...string) string {
	return advice.Selection(n.Select).Command(words...)
}

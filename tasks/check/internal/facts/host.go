package facts

import (
	"net/netip"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/compaction"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/trust"
	"github.com/etcdplay/etcdplay/tasks/internal/data/lineage"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
	"github.com/etcdplay/etcdplay/tasks/internal/host/datatrial"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/nextstart"
)

// Host is all that was read on a host of the inventory. What could not be read is zero; see NotRead.
type Host struct {
	Name   string
	Why    string        // why it could not be read; "" if it was
	Unread UnreadCause   // the kind of Why
	Login  *RefusedLogin `json:",omitempty"` // set if the host answers, but no login was made

	NotRead []NotRead `json:",omitempty"` // the readings without a result, on a host that has answered
	// ReadingAdvances is set if data was still being read there when the time ran out. Only a repetition measures it.
	ReadingAdvances bool `json:",omitempty"`

	// The unit.
	Manager               string // the tool that runs etcd instead of a unit: kubeadm, k3s or rke2
	Unit                  string // that the inventory names
	NoUnit                bool   // the unit has no file
	State                 string // such as "active" or "failed"; "" if the host has no such unit
	Loops                 bool   // etcd exits soon after each start, and systemd starts it again
	EngineStopped         bool   // the daemon that would run its container does not run
	AtBoot                bool   // the host starts the unit when it boots
	Masked                string // "masked", or "masked-runtime" until the next boot, if nothing can start the unit
	HeldBy                string // the run of etcdplay that has masked the unit
	Failure               string // what etcd logged when it exited, if it does not run
	ExitCode              int    // of the last process
	OnlyMask, OnlyMaskFix string // see etcdunit.WhyOnlyMask
	Uncontrolled          string // why playbooks could not stop etcd, or determine its settings
	Incompatible          string // why etcdplay cannot run there, which a restore needs
	Pod                   Pod

	Neighbours Neighbours `json:",omitzero"`

	// What the LeftRuns have on the host. It is read only if there are any.
	Leftovers      Leftovers `json:",omitzero"`
	RestorePoints  []string  `json:",omitempty"` // those of the runs HeldBy and RestoredBy that have saved one
	HasForceDropIn bool      `json:",omitempty"` // ForcesNew is the drop-in of force-new-cluster-v2

	// The exit that Failure quotes.
	FailedAt         time.Time // when etcd logged Failure
	FailureIsCurrent bool      // none of etcd's files has changed since that process began; read only if Examined

	// The etcd that runs.
	Process     *Process // nil if none is seen
	OutsideUnit string   // which process runs etcd, if the unit has not started it
	// RestartedInVain is the run that has restarted it, if it has not served since, and nothing has changed since its start.
	RestartedInVain string

	AutoCompaction compaction.Setting // of Process

	// For the judgement of the quorum. They are read only if no voter serves.
	Activity       *world.HostEvidence // what the unit and the peer port show; see ActivityOrState
	OpenWALUnknown bool                // the process does not show where its WAL is

	// The next start.
	Start       Start
	NewCluster  string               // the setting that calls the cluster new, with its file and line
	Alone       bool                 // the initial cluster has no other member
	ForcesNew   string               // the setting that would remove all other members
	Next        *nextstart.NextStart // how it differs from the etcd that runs; nil if that is not known
	Ineffective []Ineffective        `json:",omitempty"`
	Changes     []Change             // the values of Next.Settings

	// How the host differs from the inventory.
	Unapplied   []Unapplied             `json:",omitempty"`
	Successions []provenance.Succession `json:",omitempty"` // read only if the host has another cluster ID

	// The data and its disk.
	DataDir, WALDir string
	NoData          bool  // DataDir is shown to have no data of a member
	Free            int64 // bytes on the disk of DataDir
	FreeKnown       bool
	Unmounted       Mount
	OtherDataDir    string // how the settings differ from the inventory in the data directory
	LeftData        bool   // they differ, and the inventory's data directory has data
	Ephemeral       string // why a stop would delete the data
	LostAtBoot      string `json:",omitempty"` // why a reboot would delete the data
	Lost            string // which of the files that etcd has open are gone
	Abandoned       string // how the next start would use another directory than the etcd that runs
	Denied          string // why the next start could not open the data
	Displaced       bool   // other files are now where etcd has opened its own
	WALLacksWrites  bool   // see memberdata.Observation; read only of the leader, and only if there is a reason

	UnusedData []UnusedData `json:",omitempty"` // read only if the cluster has never had a key

	// TLS and the network.
	Certificates   trust.CertificateProblems
	ClientFile     string    // the client certificate that etcdplay uses from this host
	ClientUntil    time.Time // when that expires
	Reach          Reach
	AskedElsewhere bool // its member was asked at another address than it advertises

	// Unconfigured is set if no member serves on the host, it has no unit or one without a member's settings, and the
	// inventory's data directory is DataDir or has no data. Unmounted, OtherWALs and IdleDisks are then read too, and
	// Unmounted includes the disks for the binary.
	Unconfigured bool `json:",omitempty"`

	Setup Setup // read on all hosts if any of them is examined or disconnected

	// Examined is set if no member serves on the host, or with Focus.AllHosts. The fields below are read only then,
	// except that a disconnected host also has Journal, BrokenCommand, Addresses and MayDial.
	Examined bool
	Evidence
	V2            V2
	Lineage       lineage.Comparison // of Data with the cluster, if that has a quorum
	WALEntries    []lineage.Entry    `json:",omitempty"` // the last ones; read only without a quorum
	Trial         datatrial.Result   // see NeedsTrial
	Salvage       *Salvage           `json:",omitempty"` // nil if none was tried
	Journal       Journal
	IsMoved       bool     // the data directory has the marker of move-data instead of the data
	MovedTo       string   // the directory that this marker names; "" if it names none
	OtherWALs     []string // directories with a WAL at which etcd does not look
	StrayWALFiles []string // what etcd takes for WAL segments, and did not write
	IdleDisks     []string // devices with a file system that nothing has mounted
	ClosedFiles   []string // data files that even their owner cannot use
	Confined      string   // why no etcd can work under the limits and the hardening of the unit
	BrokenCommand string   // the file that the unit starts, if it cannot be run
	LacksInodes   bool
	Addresses     []netip.Addr `json:",omitempty"` // of its network interfaces; nil if they are not known
	MayDial       bool         // sshd lets etcdplay connect from there, so Unreached can be trusted
}

// UnusedData is a data directory that no etcd has open, and that may have keys.
type UnusedData struct {
	Dir      string
	Revision int64 // 0 if its database was not read
}

// V2 is what a host has of the v2 API. The last three fields are read only if it has keys.
type V2 struct {
	Keys    int
	Refused bool // etcd 3.6 does not start with this data

	IsAPIOff      bool
	HasConfigFile bool // so etcd ignores environment variables
	LacksEtcdctl  bool // that can back up v2 data
}

// UnreadCause is the kind of reason for which something was not read.
type UnreadCause int

const (
	OtherCause  UnreadCause = iota // also if it was read
	TimedOut                       // it has not answered in time
	Unreachable                    // the connection has failed
)

// Evidence is what a host shows of why no member serves there. What could not be read is zero.
type Evidence struct {
	nextstart.StartProblems
	Data *memberdata.Observation // nil if it was not read

	RestoredBy string   // the run that has made the data from a snapshot
	Forked     bool     // the cluster lacks the last write in Data; unless a member runs on it, only if it has passed that revision
	ReadOnly   bool     // the file system of the data is mounted so
	Unowned    string   // a file of the data that belongs to another user than etcd's
	Frozen     bool     // the process was stopped by a signal, and has not ended
	Listening  string   // an address of its member at which something accepts connections
	Unreached  []string // the other hosts at whose peer URLs it gets no connection
}

// Process is an etcd that runs.
type Process struct {
	PID                              int
	Began                            time.Time // by the host's clock
	Unit                             string    // to which it belongs
	Contained                        bool      // it runs in a container
	ShowsFiles                       bool      // the SSH user can see which database it has open
	Listeners                        []netip.AddrPort
	ListenClientURLs, ListenPeerURLs Setting
}

// Start is the settings of the next start, as far as a diagnosis needs them.
type Start struct {
	Known              bool // false if the unit starts nothing
	InContainer        bool
	PeerURLs           []string // that it advertises
	ListenClientURLs   []string
	ListenHTTPURLs     []string `json:",omitempty"` // of listen-client-http-urls
	ListenPeerURLs     Setting
	PeerListeners      []netip.AddrPort
	PeerListenersKnown bool
	PeerCertFile       string
	HasClientCA        bool
	// InitialCluster is not set if it is unclear.
	InitialCluster Setting `json:",omitzero"`
	LostEnvFile    string  `json:",omitempty"` // see etcdunit.Start.LostEnvFile
}

// Setting is the value of a flag, with secrets masked.
type Setting struct {
	IsSet bool
	Value string
	At    string // file and line
}

// Change is a flag that a restart would change.
type Change struct {
	Flag      string
	Now, Next Setting
}

// Ineffective is a setting that is written, and that etcd does not use. Secrets are masked.
type Ineffective struct{ Setting, Why string }

// Unapplied is one of the inventory's settings that a host does not have. Secrets are masked, and "" means not set.
type Unapplied struct{ Flag, Wanted, Actual string }

// Pod is the manifests of a static pod; zero for a unit.
type Pod struct {
	Dir          string   // kubelet's manifest directory
	Path         string   // where etcd's manifest belongs
	File         string   // where it is; "" if it is missing
	Parked       bool     // kubelet does not see it
	ParkedServer string   // the manifest of the API server, if a run has moved it away
	Rivals       []string // further manifests for the same pods
}

// Reach is what connections between a host and the others have shown.
type Reach struct {
	// CutOff are the hosts at whose peer URLs it gets no connection. If packets are dropped, etcd reports a peer
	// as connected for about three more minutes. They are tried only if a connection of the host is stalled.
	CutOff []string

	Reached   []string // its URLs at which another machine has a connection
	Unreached []string // those at which the host From gets none
	From      string
}

// Mount is a file system that is configured for the data or the log, and is not mounted.
type Mount struct {
	Dir    string
	At     string // the file and line that name it
	AtBoot bool   // else somebody may have left it there on purpose
}

// Journal is what the journal and the times of files show.
type Journal struct {
	Errors  []string  // the lines of this start that etcd has not recovered from, each with its time, the newest first
	Result  string    // what systemd says of the last end, if that was a failure
	Served  time.Time // when etcd last began to serve; zero if the journal does not go back so far
	Missing []string  // the environment files that systemd skips, since they do not exist
	Changed []string  // the files that have changed since; without that time, the one that has changed last

	// Worked and Untried are Served and Changed without the starts that have failed right after they began to serve.
	Worked  time.Time
	Untried []string

	// RejectedSources are addresses from which peers connect, and which their certificates lack.
	RejectedSources []netip.Addr `json:",omitempty"`
}

// IsObserved is false for the empty Host that stands for a name outside the inventory's members.
func (h *Host) IsObserved() bool { return h.Name != "" }

// WasRead reports whether the host has answered.
func (h *Host) WasRead() bool { return h.IsObserved() && h.Why == "" }

// Answers reports whether the host is up, even if no login was made.
func (h *Host) Answers() bool { return h.WasRead() || h.Login != nil }

// IsIdle reports whether the host shows that no etcd runs there.
func (h *Host) IsIdle() bool {
	showsUnit := h.WasRead() && h.Manager == "" && h.State != ""
	return showsUnit && !h.Runs() && h.OutsideUnit == ""
}

// Runs reports whether the unit has a process that does not end by itself.
func (h *Host) Runs() bool { return h.State == "active" || h.IsStarting() }

// IsStarting reports whether etcd runs and has not said yet that it is ready.
func (h *Host) IsStarting() bool { return h.State == "activating" && !h.Loops }

// ActivityOrState returns Activity. If that was not read, it shows only the state of the unit.
func (h *Host) ActivityOrState() world.HostEvidence {
	if h.Activity != nil {
		return *h.Activity
	}
	return world.HostEvidence{
		Host:     h.Name,
		Looked:   h.WasRead(),
		Running:  h.Runs() || h.Loops || h.OutsideUnit != "",
		Starting: h.State == "activating",
		Failing:  h.Loops,
		Frozen:   h.Frozen,
	}
}

// IsFull reports whether etcd cannot write its log: it creates files of 64 MB for that.
func (h *Host) IsFull() bool { return h.FreeKnown && h.Free < 64e6 }

// Supervisor returns the traits of what the inventory names as the host's unit.
func (h *Host) Supervisor() etcdunit.Traits { return etcdunit.TraitsOf(h.Unit) }

// IsRestored reports whether this program has restored the data on the host.
func (h *Host) IsRestored() bool { return h.RestoredBy != "" }

// LacksData reports whether the data directory is shown to have no data of a member.
func (h *Host) LacksData() bool {
	d := h.Data
	return h.NoData || (d != nil && !d.Exists)
}

// Salvage is what a salvage of a host's data has given. A complete one is among the sources, and a failed one in NotRead.
type Salvage struct {
	IsPartial bool
}

// NeedsTrial reports whether only etcd can tell if it starts with the data.
func (h *Host) NeedsTrial() bool {
	d := h.Data
	return d != nil && (d.Rebuildable || (d.LogTrails && d.Whole))
}

// Outline returns what the database on the host says; nil if that is not known.
func (h *Host) Outline() *memberdata.Outline {
	if d := h.Data; d != nil {
		return d.Outline
	}
	return nil
}

// ListCertificateProblems returns what in the TLS files keeps the member from starting, from joining or from serving
// clients, now or after its next start.
func (h *Host) ListCertificateProblems() []string {
	return slices.Concat(h.Certificates.Other, h.Certificates.Expired, h.Certificates.Names)
}

// HasCertificateProblems reports whether ListCertificateProblems has any.
func (h *Host) HasCertificateProblems() bool { return len(h.ListCertificateProblems()) > 0 }

// LacksAddress reports whether no network interface of the host is shown to have an address.
func (h *Host) LacksAddress(a netip.Addr) bool {
	isOfOneHost := a.IsValid() && !a.IsLoopback() && !a.IsUnspecified()
	return isOfOneHost && len(h.Addresses) > 0 && !slices.Contains(h.Addresses, a.WithZone(""))
}

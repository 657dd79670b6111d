package diagnose

import (
	"time"

	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/check/internal/facts"
	"github.com/etcdplay/etcdplay/tasks/check/internal/flaws"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/compaction"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/trust"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// Problem is one of the types in this file. A test holds that package wording describes each of them.
type Problem any

// Problems of the quorum, and of the cluster's identity.
type (
	// Outage is a cluster without a quorum.
	Outage struct {
		Voters, Running, Quorum int
		Down                    []Down
		Leader                  *world.Member  // that a quorum names, although reads time out
		Moved                   []world.Member // their new addresses keep the members from finding each other
	}
	// HostBlocked is an obstacle during an outage.
	HostBlocked struct{ Down Down }
	// LockedOut is a cluster that refuses etcdplay.
	LockedOut struct{}
	// TwoVoters tolerate no failure.
	TwoVoters struct{}
	// SingleVoter tolerates no failure.
	SingleVoter struct{}
	// EvenVoters tolerate no more failures than one voter less.
	EvenVoters struct{}
	// OtherClusters is hosts with the data of other clusters than the inventory means.
	OtherClusters struct{ HostsByID map[string][]string }
	// SeparateClusters answer with the same IDs.
	SeparateClusters struct{ Choices []Choice }
	// RemovedMembersServe has the hosts whose members a recovery has removed, and that have formed a quorum all the same.
	RemovedMembersServe struct {
		Removed, Recovered []string // hosts
		Witness            string   // the run or backup that shows the recovery, if no recovered host does
	}
	// SeparateData is hosts that each have the data of a cluster of one. Not all of them answer.
	SeparateData struct{ Hosts, Silent []string }
	// SpareIsCluster has the IDs of a member, and is a cluster by itself.
	SpareIsCluster struct{ Instance facts.Instance }
	// PeerURLsDiffer is a member whose settings have other peer URLs than the member list and the inventory.
	PeerURLsDiffer struct{ Listed, Configured []string }
	// PeerURLIsLoopback is a member that the other hosts of the inventory cannot reach.
	PeerURLIsLoopback struct{ Listed []string }
	// OutdatedID is an inventory with the cluster ID from before a restore, or before its undo.
	OutdatedID struct {
		RunID, NewID string
		IsUndo       bool
		CanUpdate    bool // init --update finds the new ID
	}
	// UnexplainedID is a cluster with another ID than its backups, although no restore has made it.
	UnexplainedID struct{ BackupID string }
	// MovedAway is a cluster that a run has moved, and that does not answer on its new hosts.
	MovedAway struct{}
	// StrayEtcd runs where the cluster has no member.
	StrayEtcd struct {
		ClusterID   string
		WasMember   bool
		State       StrayState
		AtEndpoints bool // it serves on a host that the inventory lists as a member
		HasOnlyKeys bool // it has keys, and the inventory's cluster has never had any
	}
)

// Problems of members.
type (
	// MemberDown does not serve.
	MemberDown struct {
		Down          Down
		EndsTolerance bool // no further voter may fail
	}
	// MemberNotStarted was added, and has never served.
	MemberNotStarted struct{ EndsTolerance, CannotJoin bool }
	// MemberInOtherCluster runs on the data of another cluster.
	MemberInOtherCluster struct{ ClusterID string }
	// MemberHidden does not answer here, but the cluster could have no quorum without such members.
	MemberHidden struct {
		Down   Down
		CopyOn string // the host that runs on a copy of the member's data, if any
	}
	// MemberWithoutRoute cannot be asked, because its host prohibits forwarding.
	MemberWithoutRoute struct{ Member world.Member }
	// MemberRefuses does not accept etcdplay, or the other way round.
	MemberRefuses struct{ Member world.Member }
	// MemberRefusesOnBadData has the users of data that it should not run on.
	MemberRefusesOnBadData struct{ Down Down }
	// MemberBehind lags by so many entries.
	MemberBehind struct{ Lag uint64 }
	// LearnerLeft serves, and was not promoted.
	LearnerLeft struct{}
	// MemberWithoutHost belongs to no host of the inventory.
	MemberWithoutHost struct {
		PeerURLs   []string
		NewVoterID string // its ID, if it is a voter that has served and whose name no host has
	}
	// MembersOnSpares are voters on hosts that the inventory does not list as members.
	MembersOnSpares struct{ AllVoters, Unlisted, Vacated []string }
	// SettingsDiffer are hosts that lack some of the inventory's settings.
	SettingsDiffer struct{ Hosts []string }
	// AddressesChanged is members with other peer URLs in the inventory than in the member list.
	AddressesChanged struct{ Members []world.Member }
	// NameTaken is a member that is listed under the name of another host.
	NameTaken struct{ Other string }
	// ClientURLTaken is a member that advertises the client URL of another member's host.
	ClientURLTaken struct{ URL, Other string }
	// HostWithoutMember is among the inventory's members, and has no member.
	HostWithoutMember struct {
		Unread  bool
		Blocked *Down  // why it cannot join
		OtherID string // the cluster of its data, if that may be the right one
	}
	// MembershipUnknown is a host whose unread data may be that of a member with another peer URL.
	MembershipUnknown struct{ Candidates []world.Member }
	// HostsRetired are among the inventory's members, but etcd was stopped there on purpose.
	HostsRetired struct{ Replaced bool }
	// PeersDisconnected answer, and do not reach each other.
	PeersDisconnected struct {
		Cuts       []Cut
		URLs       []string // of the members that are probably the cause
		HostsCut   bool     // a connection between their hosts has failed
		HostsReach bool     // all connections between their hosts were tried, and work
	}
	// AdvertisesLocalhost is members that could not be asked at their client URL.
	AdvertisesLocalhost struct{ URL string }
)

// Problems of the data.
type (
	// NoSpaceAlarm remains until it is disarmed, also if there is room again.
	NoSpaceAlarm struct {
		RaisedBy []string
		Fullest  examine.MemberFacts
	}
	// CorruptAlarm says that etcd has found members with different data.
	CorruptAlarm struct {
		RaisedBy []string
		IsOver   bool // all voters have the same data now
	}
	// UnknownAlarm is of a kind that etcdplay does not know.
	UnknownAlarm struct {
		Kind     string
		RaisedBy []string
	}
	// LacksWrites is a member that serves with fewer writes than another.
	LacksWrites struct {
		Member     world.Member
		VotersDown bool
	}
	// DataDiffers is a member with other data than the majority, or with a database that cannot be read.
	DataDiffers struct{ Damage string }
	// NoMajority is voters with different data, of which no majority agrees.
	NoMajority struct{}
	// HashDenied is a comparison that etcd's user may not make.
	HashDenied struct{}
	// HashMissing is members that gave no hash.
	HashMissing struct{}
	// SkipsWrites, ServesDamage and DatabaseUnread are what Facts.Database shows.
	SkipsWrites    struct{}
	ServesDamage   struct{}
	DatabaseUnread struct{}
	// HistoryChanged is a break that only a single member has shown.
	HistoryChanged struct{ sources.Break }
	// DataReturned is a break that has ended.
	DataReturned struct {
		sources.Break
		Interim *sources.Source // the last one with writes from in between; nil if there is none
	}
	// DataWentBack is a cluster with fewer writes than a source, or than the database on a host.
	DataWentBack struct {
		// MayHaveOwnWrites holds unless the cluster is empty, since nothing shows at which revision it has gone on.
		MayHaveOwnWrites bool

		Source   *sources.Source
		Break    *sources.Break // nil if only the host shows the loss
		Host     string
		Revision int64
	}
	// LeaderWALIncomplete is a leader whose WAL lacks writes of its database.
	LeaderWALIncomplete struct{}
	// Fragmented is databases with so many unused bytes.
	Fragmented struct{ Unused int64 }
	// NearQuota is the fullest database.
	NearQuota struct {
		Member  examine.MemberFacts
		Percent int64
		Mostly  Content
	}
	// NoCompaction is a history that grows, and that nothing is seen to compact.
	NoCompaction struct {
		Settings compaction.Settings
		Fullest  examine.MemberFacts // zero if no quota is known
		Percent  int64               // of its quota that is in use
	}
)

// Problems of hosts.
type (
	// ForcesNewCluster is a next start that removes all other members.
	ForcesNewCluster struct{}
	// DataEphemeral would not survive a stop.
	DataEphemeral struct{}
	// DataLostAtBoot would survive a stop, but no reboot.
	DataLostAtBoot struct{}
	// DataUnused is other data directories on the hosts of a cluster that has never had a key.
	DataUnused struct{}
	// DataDeleted is a member that serves from files that were deleted or moved.
	DataDeleted struct{}
	// DataDirDiffers between the settings and the inventory.
	DataDirDiffers struct{}
	// ServesWithoutDisk is a member that serves although its disk is not mounted.
	ServesWithoutDisk struct{ Obstacle *Obstacle }
	// DiskNearlyFull is that of the data.
	DiskNearlyFull struct{}
	// NotAtBoot is units that are not enabled.
	NotAtBoot struct{}
	// PackagesInPlace are unused clusters on reinstalled hosts, which answer at the endpoints of members.
	PackagesInPlace struct{ Hosts []string }
	// HostsUnread have members that serve.
	HostsUnread struct {
		Why    string
		Cause  facts.UnreadCause
		Partly bool // only some probes have timed out
	}
	// InitialStateNew is settings that still call the cluster new.
	InitialStateNew struct{}
	// PodsWouldBootstrap a cluster of their own if they lost their data.
	PodsWouldBootstrap struct{}
	// SecondManifest is one more for the same pod.
	SecondManifest struct{}
	// ManifestParked is not where kubelet reads it.
	ManifestParked struct{}
	// NextStartFails is a member that would not come back.
	NextStartFails struct{}
	// NextVersionDiffers from the version that runs.
	NextVersionDiffers struct {
		Running                  string
		Incompatible, OtherMinor bool
	}
	// NextSettingsDiffer from the settings that are in use.
	NextSettingsDiffer struct{}
	// SettingsIneffective are written on these hosts, and not used by etcd.
	SettingsIneffective struct{}
	// Differences is those that have the same cure.
	Differences struct{ All []Difference }
)

// Problems of TLS and authentication.
type (
	// CertificatesExpire soon, or have expired.
	CertificatesExpire struct {
		Count int
		First trust.Certificate
	}
	// AutomaticCertificateExpires is one that etcd has generated itself.
	AutomaticCertificateExpires struct{ Certificate trust.Certificate }
	// CAExpires soon, or has expired.
	CAExpires struct {
		Name  string
		Until time.Time
	}
	// ClientCertificateExpires is etcdplay's own.
	ClientCertificateExpires struct {
		File  string
		Until time.Time
	}
	// CertificateMisnamed is not valid for these URLs.
	CertificateMisnamed struct {
		URLs     []string
		ValidFor string
	}
	// TLSFilesUnusable has what is wrong with the files, by host.
	TLSFilesUnusable struct{ ByHost map[string][]string }
	// CANotLoaded is a member that was started before its CA file changed.
	CANotLoaded struct{}
	// CAReplaced is such members that refuse etcdplay.
	CAReplaced struct{}
	// TLSPartlyEnabled has the members for which a step of enable-tls is left.
	TLSPartlyEnabled struct{ PlainClients, PlainPeers, StalePeerURLs, StaleEndpoints []string }
	// HTTPPartlyClosed has the members that still serve http.
	HTTPPartlyClosed struct{ Open []string }
	// HTTPInInventory has the members that have closed a client URL of the inventory.
	HTTPInInventory struct{ Members []string }
	// HTTPOpen is members that serve both http and https.
	HTTPOpen struct{}
	// ClientCertsOff has the members that admit clients without the certificate that the inventory requires.
	ClientCertsOff struct {
		OverHTTP, OverHTTPS []string
		NotRestarted        []string // those of OverHTTPS whose next start requires certificates
	}
	// AuthOff is an inventory with credentials that the cluster does not ask for.
	AuthOff struct{}

	// OpenToNetwork is a cluster that accepts writes from other machines without any credentials.
	OpenToNetwork struct{ URLs []string }

	// CALacksKeyUsage is a CA that strict clients refuse.
	CALacksKeyUsage struct{ Name string }
	// V2Keys are in no backup.
	V2Keys struct{ Count int }
	// SimpleTokens do not survive a restart.
	SimpleTokens struct{}
)

// Problems of speed.
type (
	// FsyncSlow is the disk of the WAL.
	FsyncSlow struct{ Member examine.MemberFacts }
	// CommitSlow is the disk of the database.
	CommitSlow struct{ Member examine.MemberFacts }
	// PeerSlow is the round trip to the member with the ID To.
	PeerSlow struct {
		Member examine.MemberFacts
		To     string
	}
	// LeaderChanges has the member that has seen most of them.
	LeaderChanges struct{ Member examine.MemberFacts }
	// DiskSlow was measured in the window, as were the following.
	DiskSlow struct {
		Member      world.Member
		Hangs       bool
		OnlyCommits bool         // the WAL is fast
		Neighbour   *facts.Usage // another process that writes much
	}
	// DiskSeemsSlow is slow fsyncs of a member that is short of CPU time.
	DiskSeemsSlow struct{ Member world.Member }
	// CPUShort is a member that waits for processors.
	CPUShort struct{ Member world.Member }
	// MemoryShort is a member that waits for memory.
	MemoryShort struct{ Member world.Member }
	// LoadHeavy is a member whose clients ask too much.
	LoadHeavy struct{ Member world.Member }
	// PacketsLost has the links that lose them, and the hosts that are probably the cause.
	PacketsLost struct {
		Hosts []string
		Pairs []Pair
	}
	// RoundTripsSlow has the links that take longer than a heartbeat.
	RoundTripsSlow struct{ Pairs []Pair }
	// LeaderChangesNow is elections within the window.
	LeaderChangesNow struct{ Count int64 }
	// RequestsSlow has no known cause.
	RequestsSlow struct{ Members []world.Member }
	// SpeedUnmeasured is members that wrote nothing in the window.
	SpeedUnmeasured struct{ Refused string }
	// MetricsUnread is members whose speed is not known.
	MetricsUnread struct{ Why string }
	// ManyWatchers is a member with an unusual number. Usual is the median of the other members; 0 without any.
	ManyWatchers struct{ Count, Usual int64 }
	// MuchMemory is a member whose database does not explain its resident memory. All are in bytes.
	MuchMemory struct{ Resident, Usual, Database int64 }
	// ManyLeases is a cluster with at least so many.
	ManyLeases struct{ Count, Keys int64 }
	// ClocksDiffer by at least so much.
	ClocksDiffer struct {
		Ahead, Behind string
		By            time.Duration
	}
)

// Problems of upkeep.
type (
	// VersionFlawed has known bugs, the worst first.
	VersionFlawed struct {
		Version string
		Flaws   []flaws.Flaw
		Target  string // the version to upgrade to; "" if none can be reached
	}
	// VersionsDiffer between the members.
	VersionsDiffer struct {
		Versions []string            // the oldest first
		Members  map[string][]string // by version
		Target   string
	}
	// DowngradeEnabled has the members that already run the lower version.
	DowngradeEnabled struct {
		Version string
		Members []string
	}
	// BackupsUnread is a destination that could not be read.
	BackupsUnread struct{ Why string }
	// BackupSmall is much smaller than the backup before it.
	BackupSmall struct{ Backup *backup.Backup }
	// BackupUnverified names the destinations whose newest backup has had no test restore.
	BackupUnverified struct{ Destinations []string }
	// RecordingStopped has the newest range of each destination in which a continuous backup no longer grows.
	RecordingStopped struct{ Ranges []backup.Range }
	// RecordingUnusable has the newest range of each destination in which that has no backup to begin with.
	RecordingUnusable struct{ Ranges []backup.Range }
	// BackupsOld has the destinations without a recent backup of the cluster.
	BackupsOld struct {
		ClusterID      string
		Overdue        []Overdue
		Empty, Foreign []string
		Unreadable     []string // by the etcd that the members run
	}
	// TimerOutdated has an old copy of the inventory.
	TimerOutdated struct {
		Timer   facts.Timer
		Follows bool // it finds the present members by itself
	}
	// TimerCertificate is about the client certificate that was issued for a timer.
	TimerCertificate struct {
		Timer        facts.Timer
		Until        time.Time
		IsDistrusted bool // else it expires
	}
	// TimerMissing was installed, and is gone.
	TimerMissing struct{ Timer facts.Timer }
	// TimerOff is not active.
	TimerOff struct{ Timer facts.Timer }
	// TimerFailed in its last run.
	TimerFailed struct{ Timer facts.Timer }
	// RunAtWork may explain why members are down.
	RunAtWork struct{ Run facts.Run }
	// RunOpen was interrupted.
	RunOpen struct{ Run facts.Run }
	// HooksLeft were not finished by their run.
	HooksLeft struct{ Hooks runs.LeftHooks }
)

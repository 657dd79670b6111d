// Package memberdata reads the data directory of a member: its WAL, its raft snapshots and its
// database. It knows what etcd would start with. It must not write, nor know task types.
// Begin reading at Read, which works on this machine. ReadOnHost runs it on a host.
package memberdata

import (
	"cmp"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/examine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/quorum"
	"github.com/etcdplay/etcdplay/tasks/internal/data/oldcluster"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbrows"
)

// Observation is what was read of a member's data directory.
type Observation struct {
	Exists  bool   `json:"exists"`  // the directory has a member's data
	Locked  bool   `json:"locked"`  // an etcd is running with it, so the database was not read
	Problem string `json:"problem"` // why the data is incomplete or damaged; "" if it is good
	// LogReadable reports that the log could be read, to its end or to the position where
	// etcd is writing.
	LogReadable bool   `json:"log_readable"`
	Member      string `json:"member"` // IDs, lower-case hex without leading zeros
	Cluster     string `json:"cluster"`
	Term        uint64 `json:"term"`   // of the last entry of the log
	Index       uint64 `json:"index"`  // of that entry
	Commit      uint64 `json:"commit"` // the highest index that the member knew to be committed
	Snap        uint64 `json:"snap"`   // index of the newest raft snapshot that etcd would use
	// Ahead is how many writes the log is ahead of the database, at most; -1 if one of them
	// was not read.
	Ahead    int64  `json:"ahead"`
	Missed   int64  `json:"missed,omitempty"` // those of them that the database counts as applied
	Applied  uint64 `json:"applied"`          // the last log index that the database includes
	Revision int64  `json:"revision"`         // the last in the database
	Size     int64  `json:"size"`             // of the database, in bytes
	Version  string `json:"version"`          // of the cluster that wrote it, such as 3.6.0
	Learner  bool   `json:"learner"`
	Removed  bool   `json:"removed"` // the member knows that it was removed
	Mount    bool   `json:"mount"`   // the directory is a mount point
	Free     uint64 `json:"free"`    // bytes, where a restore creates data
	// Immovable is why data or log cannot be renamed, and what to do; "" if they can.
	Immovable string `json:"immovable,omitempty"`

	RestoredFrom string   `json:"restored_from,omitempty"` // the checksum at the end of the snapshot
	Whole        bool     `json:"whole,omitempty"`         // the database was read, and can be restored
	KeysHash     string   `json:"keys_hash,omitempty"`     // of the present keys in the database
	KeysSum      uint32   `json:"keys_sum,omitempty"`      // the same for a comparison with etcd.SumKeys
	Auth         bool     `json:"auth,omitempty"`          // clients have to log in
	LastWrite    uint64   `json:"last_write,omitempty"`    // the last index of the log that may have raised the revision
	WriteTerm    uint64   `json:"write_term,omitempty"`    // the term of that entry
	Members      []string `json:"members,omitempty"`       // the IDs in the database
	Learners     []string `json:"learners,omitempty"`      // those without a vote
	Gone         []string `json:"gone,omitempty"`          // the IDs of removed members

	// The indexes of the last entries of the log that change data without a revision; 0 if it has none.
	LastAuthChange uint64 `json:"last_auth_change,omitempty"`
	LastV2Write    uint64 `json:"last_v2_write,omitempty"`

	hasCrashed bool // the process that read a part

	// RaisedBy is the revision_bump of the restore that made the data, and RaisedTo the revision after it.
	RaisedBy int64 `json:"raised_by,omitempty"`
	RaisedTo int64 `json:"raised_to,omitempty"`
	// Skips are those of all restores that the database records. They are read even while it is locked.
	Skips []world.Skip `json:"skips,omitempty"`

	// HasOpenChange is set if the log has a change of the members that is not known to be committed.
	HasOpenChange bool `json:"open_change,omitempty"`
	// LogLacksWrites is set if the log has no raft snapshot, and too few entries for the revision of the database.
	LogLacksWrites bool `json:"log_lacks_writes,omitempty"`
	// LogTrails is set if the log ends before the database and has the same members. That is no damage if the
	// member's etcd accepts it and another member has the entries. One directory cannot show this, so Problem calls the log cut.
	LogTrails bool `json:"log_trails,omitempty"`
	// Rebuildable is set if the database is missing or empty, and the other files have all that was in it.
	Rebuildable bool `json:"rebuildable,omitempty"`
	// Missing has the revisions that a database lacks although it is Whole. etcd starts on it, and serves what is left.
	Missing dbrows.Missing `json:"missing,omitzero"`
	// DatabaseUnused is set if etcd has created the database, and has exited before it stored anything.
	DatabaseUnused bool `json:"database_unused,omitempty"`
	// IsBlank is set if there is neither a WAL nor a raft snapshot beside such a database, as after a failed first start.
	IsBlank bool `json:"blank,omitempty"`

	Outline *Outline `json:"outline,omitempty"` // nil if the database is missing or damaged
}

// IsLogCut reports whether the log ends before a database that etcd has locked. Of any other, Problem says so.
func (o *Observation) IsLogCut() bool {
	return o.LogReadable && o.Outline != nil && o.Index < o.Outline.Applied
}

// ForQuorum returns what the data of a running etcd shows about its quorum.
func (o *Observation) ForQuorum() quorum.OpenData {
	data := quorum.OpenData{Member: o.Member}
	if !o.Locked || !o.LogReadable || o.Outline == nil {
		return data
	}
	data.IsWALCut = o.IsLogCut()
	data.Members = MembershipOf(o).Members
	return data
}

// MembershipOf returns the member list in the data.
func MembershipOf(o *Observation) oldcluster.Membership {
	list := oldcluster.Membership{Cluster: o.Cluster, Own: o.Member}
	if o.Outline == nil {
		return list
	}
	list.Index = o.Outline.Applied
	if o.Snap <= list.Index { // the WAL continues the database
		list.Index = max(list.Index, o.Commit)
	}
	for _, m := range o.Outline.Members {
		list.Members = append(list.Members, world.Member{ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs, Learner: m.Learner})
	}
	return list
}

// Outline is what can be read of a database even while etcd has it locked. Its members are corrected
// by raft's snapshot and log, where these can be read.
type Outline struct {
	Revision int64           `json:"revision"`
	Applied  uint64          `json:"applied"`
	Version  string          `json:"version"` // of the cluster, such as 3.6.0
	Members  []OutlineMember `json:"members"`
	LastPut  *examine.Write  `json:"last_put,omitempty"` // nil if it has no key
	HasAlarm bool            `json:"has_alarm,omitempty"`
	Corrupt  []string        `json:"corrupt,omitempty"` // the IDs of the members with that alarm
	skips    []world.Skip
	// Ahead is Observation.Ahead for a database that etcd has locked; nil if the log was not read.
	Ahead *int64 `json:"ahead,omitempty"`
	// KeysHash is Observation.KeysHash for a small database that etcd has locked. It is reliable only without a quorum.
	KeysHash string `json:"keys_hash,omitempty"`
}

// OutlineMember is an entry of the member list in a database, with the names that it has there.
type OutlineMember struct {
	ID       string   `json:"member"` // lower-case hex without leading zeros
	Name     string   `json:"name"`   // "" if it has never started
	PeerURLs []string `json:"peerURLs"`
	Learner  bool     `json:"isLearner"`
}

// Request is the request of the verb data-dir.
type Request struct {
	DataDir   string `json:"data_dir"`
	WALDir    string `json:"wal_dir"` // "" for the default
	SkipPages bool   `json:"skip_pages"`
	Stamp     string `json:"stamp,omitempty"` // of an earlier answer
	// IsMember says that DataDir is what a data directory has under the name member.
	IsMember bool `json:"is_member,omitempty"`
}

// Answer is its answer. Holdings is zero if Stamp is that of the request, and not "".
type Answer struct {
	Observation
	Stamp string `json:"stamp,omitempty"`
}

// WhyUnusable says why no new cluster should be made of the database; "" if it is a usable source. check and the recovery
// playbooks both decide by it. Whether the data is of the right cluster, and whether other copies go further, is up to them.
func (o Observation) WhyUnusable() string {
	switch {
	case o.Whole && o.Missing.Count > 0:
		return "the database lacks revisions"
	case o.Whole:
		return ""
	case o.Locked:
		return "etcd runs with the database, so it was not read"
	case !o.Exists:
		return "there is no data"
	}
	return cmp.Or(o.Problem, "the database was not read")
}

// IsUsable reports whether WhyUnusable has no reason.
func (o Observation) IsUsable() bool { return o.WhyUnusable() == "" }

// Package backup reads, verifies and fetches the backups and recordings of a cluster, and says which of them retention
// keeps. A backup is a snapshot, compressed and encrypted, and a record beside it. The record is written last, so what has
// none is not restored. The package must not know task types, nor how a destination stores files: see store. Begin reading
// at Record.
package backup

import (
	"time"

	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/sources"
)

// Format is the version of the record's format.
const Format = 1

// Record describes a backup. It is the file CLUSTER/NAME.json of a place.
type Record struct {
	Format    int       `json:"format"`
	Etcdplay  string    `json:"etcdplay"` // the version that wrote it
	Name      string    `json:"name"`     // the run's ID, such as 20261224T021500Z-48c6
	Cluster   string    `json:"cluster"`
	ClusterID string    `json:"cluster_id"`
	MemberID  string    `json:"member_id"`
	Taken     time.Time `json:"taken"` // when the snapshot was complete
	Revision  int64     `json:"revision"`
	TotalKeys int64     `json:"total_keys"`
	Version   string    `json:"version"` // the oldest etcd that accepts the snapshot; "" before etcd 3.6
	// Server is the version of the member's etcd, such as 3.5.21; "" if the record has none.
	Server string `json:"server,omitempty"`

	Kubernetes bool `json:"kubernetes"`
	// HasAlarm says that a cluster with this data refuses writes. A record may omit an alarm.
	HasAlarm bool `json:"has_alarm,omitempty"`
	// V2Keys is how many keys of the v2 API the cluster had, which no snapshot contains; zero if they were not counted.
	V2Keys int `json:"v2_keys,omitempty"`
	// MissingRevisions is how many revisions above the compaction the snapshot lacks, because its member has lost pages.
	MissingRevisions int64 `json:"missing_revisions,omitempty"`
	// MemberIDs and Index are the members and the last raft index in the snapshot, and Skips the revisions that restores and
	// recoveries have passed over. A record may omit them.
	MemberIDs []string     `json:"member_ids,omitempty"`
	Index     uint64       `json:"index,omitempty"`
	Skips     []world.Skip `json:"skips,omitempty"`
	// Breaks says where the cluster has lost writes under this ID. Each record repeats them, so retention cannot hide a loss.
	Breaks []sources.Break `json:"breaks,omitempty"`
	// Hashes is the state of the daily comparison of the members. Each record repeats it too.
	Hashes sources.HashCheck `json:"hashes,omitzero"`

	Snapshot Sum `json:"snapshot"` // as etcd gave it
	Object   Sum `json:"object"`   // as it is stored
	// File is the name of the stored object, in the folder of the record.
	File       string   `json:"file"`
	Recipients []string `json:"recipients,omitempty"` // none if it is not encrypted
	// Files is nil unless the place asks for files of Kubernetes.
	Files *Files `json:"kubernetes_files,omitempty"`

	Trial   *Trial  `json:"trial"`   // nil if it was not tried
	Seconds float64 `json:"seconds"` // from the beginning of the run until the record was written
	// Stored is when the record was written, by the clock of Taken; zero if the record does not say.
	Stored time.Time `json:"stored,omitzero"`
	// Checksum covers the fields that describe the snapshot, which could otherwise be checked only with the private key.
	// It is "" if the record has none.
	Checksum string `json:"checksum,omitempty"`
}

// AsWitness returns what the backup shows of its cluster's members.
func (r Record) AsWitness() world.Witness {
	return world.Witness{ClusterID: r.ClusterID, MemberIDs: r.MemberIDs, Index: r.Index, Time: r.Taken, Name: "backup " + r.Name}
}

// Sum is the size and the SHA-256 of a file.
type Sum struct {
	Size   int64  `json:"size"`
	SHA256 string `json:"sha256"`
}

// Trial is the result of running an etcd with the snapshot.
type Trial struct {
	Etcd   string `json:"etcd"`    // its version
	HashKV string `json:"hash_kv"` // hex
}

// Backup is a backup that a place has.
type Backup struct {
	Record
	Place string `json:"place"`
	State State  `json:"state"`
	// Problem says why the backup cannot be restored; "" if it is complete.
	Problem string `json:"problem,omitempty"`
	// SmallerThan is set if the backup is empty or much smaller than the good one before it.
	SmallerThan *Larger `json:"smaller_than,omitempty"`
	// Archived reports that the storage may have to bring the object back before it can be read.
	Archived bool `json:"archived,omitempty"`

	isSuspect  bool // see markSuspects
	LostObject bool `json:"-"` // it is damaged, since only its record is left
	isUnread   bool // it counts as damaged only because the storage did not deliver its record
}

// State says whether a backup can be restored, as far as that can be seen without reading it.
type State string

const (
	// Complete means that the object exists and has the size that the record says.
	Complete State = "complete"
	// Damaged means that the object is missing or has another size, or that the record is missing
	// or cannot be read. Only Name, Cluster and Taken of such a record are set.
	Damaged State = "damaged"
	// Newer means that a later release of etcdplay wrote the backup, in a format that this one does
	// not know. Only Format, Etcdplay, Name, Cluster and Taken are set.
	Newer State = "newer"
)

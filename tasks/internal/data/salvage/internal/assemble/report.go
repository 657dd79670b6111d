package assemble

import (
	"fmt"

	"github.com/etcdplay/etcdplay/engine/prose"
)

// ReportFormat is raised when a field of Report changes its meaning.
const ReportFormat = 1

// The values of Report.BaseKind.
const (
	FromWAL      = "wal"
	FromSnapshot = "snapshot"
	FromDatabase = "database"
)

// Report describes a salvaged snapshot. It is stored beside it; docs/reference/formats.md has the fields.
type Report struct {
	Format    int    `json:"format"`
	Source    string `json:"source"`
	Snapshot  string `json:"snapshot"`
	Size      int64  `json:"size"`
	SHA256    string `json:"sha256"`
	ClusterID string `json:"cluster_id"`
	MemberID  string `json:"member_id"`

	Complete bool `json:"complete"`
	// CompleteUpTo is below Revision if the last entries may be uncommitted. It is zero for a partial result.
	CompleteUpTo int64 `json:"complete_up_to"`
	Revision     int64 `json:"revision"`
	// HighestRevision is the highest that the files show the member may have reached. It is at least Revision.
	HighestRevision int64  `json:"highest_revision"`
	Keys            int64  `json:"keys"`
	Index           uint64 `json:"index"` // the last entry that HighestRevision accounts for
	// LaterRows is the number of puts and deletions after Revision that have survived, but are not in the snapshot.
	LaterRows int `json:"later_rows"`

	Base         string `json:"base"`
	BaseKind     string `json:"base_kind"`
	BaseRevision int64  `json:"base_revision"`
	Replayed     int    `json:"replayed_entries"`
	Compared     int    `json:"compared_rows"`
	Etcd         string `json:"etcd"`
	EtcdVersion  string `json:"etcd_version"`
	DataVersion  string `json:"data_version"`

	Problems      []string      `json:"problems,omitempty"` // why the result is partial
	Lost          []Range       `json:"lost_revisions,omitempty"`
	DoubtfulCount int           `json:"doubtful_count"`
	Doubtful      []DoubtfulKey `json:"doubtful_keys,omitempty"`
	Unproven      []string      `json:"unproven"`
	Notes         []string      `json:"notes,omitempty"`
}

// Range is revisions whose rows are lost, in whole or in part. It includes both ends.
type Range struct {
	First int64 `json:"first"`
	Last  int64 `json:"last"`
}

func (r Range) String() string {
	if r.First == r.Last {
		return fmt.Sprint(r.First)
	}
	return fmt.Sprintf("%d to %d", r.First, r.Last)
}

// DoubtfulKey is a key that may be wrong or missing.
type DoubtfulKey struct {
	Key    string `json:"key"` // as etcdplay keys shows it
	Reason string `json:"reason"`
}

// Verdict returns the result as a clause, such as "complete up to revision 7, with 3 keys".
func (r Report) Verdict() string {
	keys := prose.Count(int(r.Keys), "key")
	switch {
	case !r.Complete:
		return fmt.Sprintf("partial, with %s at revision %d", keys, r.Revision)
	case r.CompleteUpTo < r.Revision:
		return fmt.Sprintf("complete up to revision %d, with %s at revision %d", r.CompleteUpTo, keys, r.Revision)
	}
	return fmt.Sprintf("complete up to revision %d, with %s", r.Revision, keys)
}

// Method says how the snapshot was made.
func (r Report) Method() string {
	base := fmt.Sprintf("%s up to revision %d", r.Base, r.BaseRevision)
	if r.BaseKind == FromWAL {
		base = r.Base
	}
	if r.Replayed == 0 {
		return base + ", and nothing from the WAL"
	}
	return fmt.Sprintf("%s, and %s from the WAL, replayed by etcd %s (%s)", base, prose.Count(r.Replayed, "request"), r.EtcdVersion, r.Etcd)
}

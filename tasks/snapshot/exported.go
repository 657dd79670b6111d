package snapshot

import (
	"context"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/data/datadir"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbfile"
	"github.com/etcdplay/etcdplay/tasks/internal/format/snaprecord"
	"github.com/etcdplay/etcdplay/tasks/snapshot/internal/verify"
)

// What other packages use of the internal ones, which have the details.
type (
	// Contents describes a snapshot.
	Contents = dbfile.Contents
	// Holdings is what was read of a member's data directory.
	Holdings = datadir.Observation
	// Record describes a snapshot, in the file PATH.json next to it.
	Record = snaprecord.Record
	// TrialRecord is the result of a test restore, in the file PATH.trial.json.
	TrialRecord = snaprecord.Trial
	// Succession is a restore, or the undo of a restore, that has given a cluster another ID.
	Succession = provenance.Succession
	// PracticeMember is a member of a new cluster on this machine that practises with the data of a snapshot.
	PracticeMember = verify.PracticeMember
	// PracticeCopy is the copy of a snapshot that a cluster with credentials of its own can be restored from.
	PracticeCopy = verify.PracticeCopy
)

// Inspect checks a snapshot on this machine, as the task type etcd_snapshot_status does, and
// describes it. path is absolute.
func Inspect(ctx context.Context, path string) (c Contents, err error) {
	return verify.Inspect(ctx, path)
}

// ReadSuccessions returns the restores and undos that a host records, in and beside its data directory.
func ReadSuccessions(ctx context.Context, r conn.Reader, dataDir string) ([]Succession, error) {
	return provenance.ReadSuccessions(ctx, r, dataDir)
}

// ExplainID returns the last of the successions that lead from one cluster ID to another; nil if none do. recorded has
// the successions of all hosts. isProven is false if the way begins with a restore of which no host knows what it replaced.
func ExplainID(recorded []Succession, from, to string) (last *Succession, isProven bool) {
	return provenance.ExplainID(recorded, from, to)
}

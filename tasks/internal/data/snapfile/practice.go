package snapfile

import (
	"cmp"
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/onhost"
	"github.com/etcdplay/etcdplay/tasks/internal/data/accounts"
	"github.com/etcdplay/etcdplay/tasks/internal/format/dbcheck"
)

// Inspect checks a snapshot on this machine, as the task type etcd_snapshot_status does, and
// describes it. path is absolute.
func Inspect(ctx context.Context, path string) (c dbcheck.Contents, err error) {
	err = AsDamaged(path, onhost.Here(ctx, "snapshot-status", StatusRequest{Path: path}, &c))
	return c, dbcheck.RequireChecksum(path, err)
}

// PracticeMember is a member of a new cluster on this machine that practises with the data of a
// snapshot.
type PracticeMember struct {
	Snapshot       string           `json:"snapshot"` // its absolute path
	Contents       dbcheck.Contents `json:"contents"` // as Inspect has described it
	Name           string           `json:"name"`
	PeerURL        string           `json:"peer_url"`
	InitialCluster string           `json:"initial_cluster"`
	Token          string           `json:"token"`
	DataDir        string           `json:"data_dir"` // it must not exist
	Version        string           `json:"version"`  // of its etcd; "" if that accepts every snapshot
	// RootHash is the bcrypt hash of the password that root gets. Without it, authentication is off.
	RootHash []byte `json:"root_hash,omitempty"`
}

// Seed creates the data directory of the member. No lease expires soon in it.
func (m PracticeMember) Seed(ctx context.Context) error {
	return onhost.Here(ctx, "snapshot-practice", m, &struct{}{})
}

// PracticeCopy is the copy of a snapshot that a cluster with credentials of its own can be restored from.
type PracticeCopy struct {
	Snapshot     string `json:"snapshot"`      // its absolute path, or that of a data directory
	Unhashed     bool   `json:"unhashed"`      // it needs no checksum
	To           string `json:"to"`            // the copy, which must not exist
	RootPassword string `json:"root_password"` // in the copy; "" turns authentication off there
}

// Write writes the copy only if the snapshot is intact, and it or the copy has authentication. problem says why the
// snapshot itself would refuse the credentials of the real cluster; "" if it would not, or if the password cannot be read.
func (c PracticeCopy) Write(ctx context.Context, real engine.Cluster) (isWritten bool, problem string, err error) {
	var status StatusAnswer
	err = onhost.Here(ctx, "snapshot-status", StatusRequest{Path: c.Snapshot, Unhashed: c.Unhashed}, &status)
	if err != nil || (!status.Auth && c.RootPassword == "") {
		return false, "", ctx.Err() // the restore makes the same check, and reports its error
	}
	c.Snapshot = cmp.Or(status.Database, c.Snapshot)
	err = onhost.Here(ctx, "snapshot-practice-copy", c, &struct{}{})
	return err == nil, accounts.Summarize(real, status.Accounts).LoginProblem, err
}

package snapshot

import (
	"context"

	"github.com/etcdplay/etcdplay/tasks/onhost"
	"github.com/etcdplay/etcdplay/tasks/snapshot/internal/dbfile"
)

// Inspect checks a snapshot on this machine, as the task type etcd_snapshot_status does, and
// describes it. path is absolute.
func Inspect(ctx context.Context, path string) (c Contents, err error) {
	err = asDamaged(path, onhost.Here(ctx, "snapshot-status", statusRequest{Path: path}, &c))
	return c, dbfile.RequireChecksum(path, err)
}

// PracticeMember is a member of a new cluster on this machine that practises with the data of a
// snapshot.
type PracticeMember struct {
	Snapshot       string   `json:"snapshot"` // its absolute path
	Contents       Contents `json:"contents"` // as Inspect has described it
	Name           string   `json:"name"`
	PeerURL        string   `json:"peer_url"`
	InitialCluster string   `json:"initial_cluster"`
	Token          string   `json:"token"`
	DataDir        string   `json:"data_dir"` // it must not exist
	Version        string   `json:"version"`  // of its etcd; "" if that accepts every snapshot
}

// Seed creates the data directory of the member. Authentication is disabled in it, since the
// passwords are not known here, and no lease expires soon.
func (m PracticeMember) Seed(ctx context.Context) error {
	return onhost.Here(ctx, "snapshot-practice", m, &struct{}{})
}

//go:build !companion

package dbfile

import (
	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"golang.org/x/mod/semver"
)

// ReadVersion returns the oldest minor version of etcd that accepts a database, such as 3.6.0; "" if that is before 3.6.
//
// The storage version alone can be too low. It follows the cluster version with a delay of seconds, after an upgrade, and
// whenever a member replays an upgrade from its WAL. An older etcd panics at the cluster version of such a database.
func ReadVersion(tx *bbolt.Tx) (version string) {
	if v := schema.ReadStorageVersionFromSnapshot(tx); v != nil {
		version = v.String()
	}
	cluster := tx.Bucket(schema.Cluster.Name())
	if cluster == nil {
		return version
	}
	agreed := string(cluster.Get(schema.ClusterClusterVersionKeyName))
	if semver.Compare("v"+agreed, "v3.6.0") >= 0 && semver.Compare("v"+agreed, "v"+version) > 0 {
		return agreed
	}
	return version
}

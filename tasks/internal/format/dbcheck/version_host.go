//go:build !companion

package dbcheck

import (
	"fmt"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/etcdplay/etcdplay/engine/releases"
)

// ReadVersion returns the oldest minor version of etcd that accepts a database, such as 3.6.0; "" if that is before 3.6.
//
// The storage version alone can be too low. It follows the cluster version with a delay of seconds, after an upgrade, and
// whenever a member replays an upgrade from its WAL. An older etcd panics at the cluster version of such a database.
func ReadVersion(tx *bbolt.Tx) string {
	var minor int64
	if cluster := tx.Bucket(schema.Cluster.Name()); cluster != nil {
		n := releases.Numbers(string(cluster.Get(schema.ClusterClusterVersionKeyName)))
		if n != nil { // a new cluster has no version
			minor = int64(n[1])
		}
	}
	storage := schema.ReadStorageVersionFromSnapshot(tx)
	switch {
	case storage != nil && storage.Minor >= minor:
		return storage.String()
	case minor >= 6:
		return fmt.Sprintf("3.%d.0", minor)
	}
	return ""
}

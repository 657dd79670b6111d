// Package storedversion reads what a member's database records about versions and members, also while etcd has it locked. It
// must not know how an upgrade is done. Begin reading at StorageVersion.
package storedversion

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// StorageVersion returns the version of the data on the task's host, such as "3.6.0", also if
// its member does not run. It is "" before etcd 3.6, and if the database cannot be read.
func StorageVersion(ctx context.Context, l engine.Look, start etcdunit.Start) string {
	data, err := ObserveData(ctx, l.Host, start, l.Cluster.DataDir)
	if err != nil {
		return ""
	}
	db, err := ReadDatabase(ctx, l.Host, data.Database())
	if err != nil {
		return ""
	}
	return db.StorageVersion
}

package upgrade

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// StorageVersion returns the version of the data on the task's host, such as "3.6.0", also if
// its member does not run. It is "" before etcd 3.6, and if the database cannot be read.
func StorageVersion(ctx context.Context, l engine.Look, start etcdunit.Start) string {
	data, err := observeData(ctx, l.Host, start, l.Cluster.DataDir)
	if err != nil {
		return ""
	}
	db, err := readDatabase(ctx, l.Host, data.Database())
	if err != nil {
		return ""
	}
	return db.storageVersion
}

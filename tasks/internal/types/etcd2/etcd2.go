// Package etcd2 has the task types that read and change a cluster over etcd's v2 API, and those that make a one-member
// cluster of a survivor. It knows what a member has on disk. It must not know how requests reach the cluster (v2client), nor
// whether a change is safe (engine/world). Begin reading at Types, then add.go.
package etcd2

import (
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/v2client"
)

// Types lists the task types of this package.
func Types() []*engine.Type {
	return []*engine.Type{
		membersType(),
		healthType(),
		memberAddType(settleFor),
		memberRemoveType(settleFor),
		memberUpdateType(settleFor),
		backupType(),
		dataType(),
		forceNewClusterType(),
		proxiesType(),
	}
}

// accessFor is newAccess for the arguments of a task.
func accessFor[A interface{ Route() v2client.Reach }](l engine.Look, a A) (*v2client.Cluster, error) {
	return v2client.New(l, a.Route())
}

// Package cluster has the task types for the members, the health and the space of a running cluster, over the v3 API. It
// knows etcd's requests. It must not know how they reach the cluster (etcdclient), nor whether a change is safe
// (engine/world). Begin reading at Types, then add.go.
package cluster

import (
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
)

// Types lists the task types of this package.
func Types() []*engine.Type {
	return []*engine.Type{
		membersType(),
		healthType(),
		memberAddType(etcdclient.SettleFor),
		memberRemoveType(etcdclient.SettleFor),
		memberPromoteType(etcdclient.SettleFor),
		memberUpdateType(etcdclient.SettleFor),
		moveLeaderType(etcdclient.SettleFor),
		defragmentType(),
		spaceType(),
		compactType(etcdclient.SettleFor),
		disarmType(etcdclient.SettleFor),
		downgradeType(etcdclient.SettleFor),
	}
}

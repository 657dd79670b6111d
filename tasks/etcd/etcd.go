// Package etcd has the task types for the members and the space of a cluster with API 3, and the examination of
// its members. It lists those of internal/auth and internal/trust too. It knows etcd's requests. It must not know
// how they reach the cluster (internal/access), nor whether a change is safe (engine/world).
// Begin reading at Types, then add.go.
package etcd

import (
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/etcd/internal/access"
	"github.com/etcdplay/etcdplay/tasks/etcd/internal/auth"
	"github.com/etcdplay/etcdplay/tasks/etcd/internal/trust"
)

// Types lists the task types of this package.
func Types() []*engine.Type {
	return []*engine.Type{
		membersType(),
		healthType(),
		memberAddType(access.SettleFor),
		memberRemoveType(access.SettleFor),
		memberPromoteType(access.SettleFor),
		memberUpdateType(access.SettleFor),
		moveLeaderType(access.SettleFor),
		defragmentType(),
		trust.Type(),
		spaceType(),
		compactType(access.SettleFor),
		disarmType(access.SettleFor),
		downgradeType(access.SettleFor),
		auth.RoleType(),
		auth.UserType(),
		auth.SwitchType(),
		auth.KeyType(),
	}
}

// Package snapshot lists the task types that save, verify and restore snapshots of etcd, and those that find out what a
// failed cluster has left. Each job has a package: save, verify, remains, restore, swap and undo. They process files on
// their own host, by verbs (see engine/onhost). They must not know how a host is reached, nor when a restore is needed.
package snapshot

import (
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/types/snapshot/remains"
	"github.com/etcdplay/etcdplay/tasks/internal/types/snapshot/restore"
	"github.com/etcdplay/etcdplay/tasks/internal/types/snapshot/save"
	"github.com/etcdplay/etcdplay/tasks/internal/types/snapshot/swap"
	"github.com/etcdplay/etcdplay/tasks/internal/types/snapshot/undo"
	"github.com/etcdplay/etcdplay/tasks/internal/types/snapshot/verify"
)

// Types lists the task types of this package.
func Types() []*engine.Type {
	return []*engine.Type{
		remains.DataDir(), restore.Installed(), save.Member(), remains.Type(), restore.Type(), save.Type(), verify.Status(), remains.Survivor(), swap.Type(), verify.Trial(),
		undo.PointType(), undo.CheckType(), undo.OldClusterType(), undo.ExportType(), undo.ImportType(), undo.Type(), restore.Access(), swap.LossCheckType(),
	}
}

// Package snapshot has the task types that save, verify and restore snapshots of etcd, and those that find out what a
// failed cluster has left. It only gives public names to its internal packages, one for each job: save, verify,
// remains, restore, swap and undo. They process files on their own host, by verbs (see tasks/onhost). They must not
// know how a host is reached, nor when a restore is needed.
package snapshot

import (
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/snapshot/internal/remains"
	"github.com/etcdplay/etcdplay/tasks/snapshot/internal/restore"
	"github.com/etcdplay/etcdplay/tasks/snapshot/internal/save"
	"github.com/etcdplay/etcdplay/tasks/snapshot/internal/swap"
	"github.com/etcdplay/etcdplay/tasks/snapshot/internal/undo"
	"github.com/etcdplay/etcdplay/tasks/snapshot/internal/verify"
)

// Types lists the task types of this package.
func Types() []*engine.Type {
	return []*engine.Type{
		DataDir(), Installed(), Member(), Remains(), Restore(), Save(), Status(), Survivor(), Swap(), Trial(),
		undo.PointType(), undo.CheckType(), undo.OldClusterType(), undo.Type(),
	}
}

// Member chooses the member to take a snapshot of.
func Member() *engine.Type { return save.Member() }

// Save saves a snapshot of one member.
func Save() *engine.Type { return save.Type() }

// Status checks a snapshot and describes its contents.
func Status() *engine.Type { return verify.Status() }

// Trial test-restores a snapshot and runs a real etcd with it.
func Trial() *engine.Type { return verify.Trial() }

// Remains finds out what is left of a failed cluster.
func Remains() *engine.Type { return remains.Type() }

// DataDir reads a member's data directory.
func DataDir() *engine.Type { return remains.DataDir() }

// Survivor chooses the member whose data to continue with.
func Survivor() *engine.Type { return remains.Survivor() }

// Installed finds out which version of etcd the hosts will start.
func Installed() *engine.Type { return restore.Installed() }

// Restore creates a data directory from a snapshot.
func Restore() *engine.Type { return restore.Type() }

// Swap replaces a member's data directory with a restored one.
func Swap() *engine.Type { return swap.Type() }

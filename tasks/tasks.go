// Package tasks lists the task types, and what a run needs to know of etcd. It must not know playbooks. Begin reading at
// Types.
//
// Each directory imports only those before it:
//
//   - internal has the libraries in five ordered groups, and then the task types, in internal/types.
//   - check judges whether a cluster is healthy, and keyspace reads its keys.
//   - etcdunit and export give sites and commands the names that they need from the libraries.
package tasks

import (
	"context"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/runs"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/etcdclient"
	"github.com/etcdplay/etcdplay/tasks/internal/cluster/survey"
	"github.com/etcdplay/etcdplay/tasks/internal/data/lineage"
	"github.com/etcdplay/etcdplay/tasks/internal/data/memberdata"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
	"github.com/etcdplay/etcdplay/tasks/internal/host/neighbour"
	"github.com/etcdplay/etcdplay/tasks/internal/types/auth"
	"github.com/etcdplay/etcdplay/tasks/internal/types/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/types/bootstrap"
	"github.com/etcdplay/etcdplay/tasks/internal/types/certs"
	"github.com/etcdplay/etcdplay/tasks/internal/types/clients"
	"github.com/etcdplay/etcdplay/tasks/internal/types/cluster"
	"github.com/etcdplay/etcdplay/tasks/internal/types/configure"
	"github.com/etcdplay/etcdplay/tasks/internal/types/control"
	"github.com/etcdplay/etcdplay/tasks/internal/types/datamove"
	"github.com/etcdplay/etcdplay/tasks/internal/types/defrag"
	"github.com/etcdplay/etcdplay/tasks/internal/types/etcd2"
	"github.com/etcdplay/etcdplay/tasks/internal/types/file"
	"github.com/etcdplay/etcdplay/tasks/internal/types/flags"
	"github.com/etcdplay/etcdplay/tasks/internal/types/keys"
	"github.com/etcdplay/etcdplay/tasks/internal/types/network"
	"github.com/etcdplay/etcdplay/tasks/internal/types/program"
	"github.com/etcdplay/etcdplay/tasks/internal/types/salvage"
	"github.com/etcdplay/etcdplay/tasks/internal/types/snapshot"
	"github.com/etcdplay/etcdplay/tasks/internal/types/systemd"
	"github.com/etcdplay/etcdplay/tasks/internal/types/upgrade"
)

// Types lists every task type.
func Types() []*engine.Type {
	return slices.Concat(
		cluster.Types(),
		auth.Types(),
		etcd2.Types(),
		bootstrap.Types(),
		snapshot.Types(),
		backup.Types(),
		keys.Types(),
		salvage.Types(),
		systemd.Types(),
		file.Types(),
		certs.Types(),
		flags.Types(),
		configure.Types(),
		datamove.Types(),
		defrag.Types(),
		program.Types(),
		upgrade.Types(),
		control.Types(),
		network.Types(),
		clients.Types(),
	)
}

// DataOf reads which member and cluster the data directory on the task's host belongs to.
func DataOf(ctx context.Context, l engine.Look) (world.Data, error) { return inspect.DataOf(ctx, l) }

// ReadDataDir reads a data directory on a host, without checking the pages of its database.
func ReadDataDir(ctx context.Context, r conn.Reader, dir string) (memberdata.Observation, error) {
	return memberdata.ReadOnHost(ctx, r, dir, "", true)
}

// AwaitDependents is for runs.Env.AwaitDependents.
func AwaitDependents(ctx context.Context, l engine.Look) error {
	return etcdunit.RunnerOf(l.Cluster.Unit).AwaitDependents(ctx, l.Host)
}

// NeighbourGuard is for runs.Env.GuardNeighbours. onlyClears reports whether the playbook neither configures nor starts a
// member. Such a playbook may stop a stray cluster on a host that has no other etcd.
func NeighbourGuard(onlyClears func() bool) func(context.Context, engine.Look, world.Cluster, *engine.Type, []string, []string) error {
	return func(ctx context.Context, l engine.Look, c world.Cluster, t *engine.Type, units, paths []string) error {
		return neighbour.Guard(ctx, l, c, neighbour.Change{Type: t, Units: units, Paths: paths, OnlyClears: onlyClears})
	}
}

// StartProber is for runs.Env.Prober.
func StartProber() engine.StartProber { return systemd.StartProber() }

// HasSimpleTokens is for runs.Env.SimpleTokens.
func HasSimpleTokens(ctx context.Context, l engine.Look, c world.Cluster) bool {
	return etcdclient.HasSimpleTokens(ctx, l, c)
}

// CanLogIn reports whether authentication is on, and the cluster accepts the user of l.
func CanLogIn(ctx context.Context, l engine.Look) bool {
	return Survey(ctx, l, l.Cluster.Endpoints).Known && etcdclient.IsLoggedIn(l)
}

// Survey reads the state of the cluster.
func Survey(ctx context.Context, l engine.Look, endpoints []string) world.Cluster {
	c := survey.Cluster(ctx, l, endpoints)
	lineage.NoteSurvey(l.Kept, c)
	return c
}

// Find returns the task type of a name; nil if there is none.
func Find(name string) *engine.Type {
	all := Types()
	if i := slices.IndexFunc(all, func(t *engine.Type) bool { return t.Name == name }); i >= 0 {
		return all[i]
	}
	return nil
}

// BackupStore returns the task type that stores a backup.
func BackupStore() *engine.Type { return backup.Store() }

// MakeRoomForBackup removes the old snapshots that the run of a plan would remove, from a state directory that is too full
// for the run to begin.
func MakeRoomForBackup(stateDir string, plan *runs.Plan) { backup.MakeRoom(stateDir, plan) }

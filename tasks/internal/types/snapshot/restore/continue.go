package restore

import (
	"cmp"
	"path"
	"strconv"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// continuation is what the data of one member need not show of its cluster.
type continuation struct {
	ClusterID string   `play:"cluster_id"`
	MemberIDs []string `play:"member_ids"`

	EvenIfCorrupt bool `play:"even_if_corrupt"`
}

func (a restoreArgs) checkContinuation() error {
	if a.Continues == nil {
		return nil
	}
	wrong := func(arg, text string) error { return &engine.ArgError{Arg: arg, Text: text} }
	members, _ := world.ParseInitialCluster(a.InitialCluster) // checkRestore has checked it
	switch {
	case len(members) != 1:
		return wrong("initial_cluster", "A cluster continues with one member. Add the others afterwards.")
	case a.RaftIndex == nil:
		return wrong("raft_index", "continues requires a raft_index above that of the old cluster.")
	case a.findOldDirs().Database() != a.Snapshot:
		return wrong("snapshot", "With continues, this must be the file "+rawformat.DatabaseFile+" of a data directory.")
	}
	for _, id := range append([]string{cmp.Or(a.Continues.ClusterID, "0")}, a.Continues.MemberIDs...) {
		if _, err := strconv.ParseUint(id, 16, 64); err != nil {
			return wrong("continues", strconv.Quote(id)+" is not a hexadecimal ID.")
		}
	}
	return nil
}

// findOldDirs returns the directories of the member whose database is the snapshot.
func (a restoreArgs) findOldDirs() rawformat.Dirs {
	dirs := rawformat.DefaultDirs(path.Dir(path.Dir(path.Dir(a.Snapshot))))
	dirs.WAL = plans.ValueOr(a.WALDir, dirs.WAL)
	return dirs
}

// computeIDs returns the IDs of the cluster and of the member. checkRestore has checked the arguments.
func (a restoreArgs) computeIDs(c engine.Cluster) (cluster, member string) {
	cluster, member, _ = ComputeIDs(a.InitialCluster, a.Token, a.Name)
	if a.Continues != nil {
		cluster = cmp.Or(a.Continues.ClusterID, c.ID, cluster)
	}
	return cluster, member
}

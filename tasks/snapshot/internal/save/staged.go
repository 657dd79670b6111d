package save

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/format/ondisk"
	"github.com/etcdplay/etcdplay/tasks/internal/format/snaprecord"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
)

// listStaged returns the incomplete file. A complete snapshot stays, because somebody has asked for it. The exception
// is the one that a restore takes as its source, under the name that restore-v3 gives it.
func listStaged(ctx context.Context, l engine.Look, a saveArgs, _ saveState) ([]engine.StagedCopy, error) {
	staged := []engine.StagedCopy{{Path: saveRequest{Path: a.Path, Run: l.RunID}.partPath()}}
	if a.Path != l.Cluster.DataDir+".snapshot-"+l.RunID+".db" {
		return staged, nil
	}
	// If the member's database was deleted while etcd runs, the snapshot is all that would survive a restart.
	hasDatabase, err := pathstate.Exists(ctx, l.Host, ondisk.DefaultDirs(l.Cluster.DataDir).Database())
	if err != nil || !hasDatabase {
		return staged, err
	}
	for _, file := range []string{a.Path + ".trial.json", a.Path, snaprecord.Path(a.Path)} {
		staged = append(staged, engine.StagedCopy{Path: file, IsRollbackData: true})
	}
	return staged, nil
}

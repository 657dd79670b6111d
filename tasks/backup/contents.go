package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// Contents is what a place has of the backups of a cluster.
type Contents struct {
	Cluster   string
	ClusterID string // as the inventory states it; "" if it does not
	Place     engine.BackupPlace
	Backups   []Backup // newest first
	Ranges    []Range  // of a continuous backup, the newest last
	Err       error    // the place could not be read
}

// OfCluster returns the backups that may be of the cluster with this ID; all if id is "".
func OfCluster(all []Backup, id string) []Backup {
	return slices.DeleteFunc(slices.Clone(all), func(b Backup) bool { return !wanted{clusterID: id}.isOwn(b) })
}

// ReadPlaces reads all places of the task's cluster at once.
func ReadPlaces(ctx context.Context, l engine.Look) []Contents {
	return lists.MapParallel(l.Cluster.Backups, func(p engine.BackupPlace) Contents {
		start := time.Now()
		found, err := List(ctx, l, []engine.BackupPlace{p}, l.Cluster.Name)
		var ranges []Range
		if err == nil {
			ranges, err = readRanges(ctx, l, p, found)
		}
		if errors.Is(err, context.DeadlineExceeded) {
			err = engine.Tag(fmt.Errorf("backup destination %q did not answer within %s", p.Name, time.Since(start).Round(time.Second)), conn.ErrUnreachable)
		}
		return Contents{Cluster: l.Cluster.Name, ClusterID: l.Cluster.ID, Place: p, Backups: found, Ranges: ranges, Err: err}
	})
}

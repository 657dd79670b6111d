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
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/format/segment"
)

// Contents is what a place has of the backups of a cluster.
type Contents struct {
	Cluster   string
	ClusterID string // as the inventory states it; "" if it does not
	Place     engine.BackupPlace
	Backups   []Backup // newest first
	Ranges    []Range  // of a continuous backup, the newest last
	Err       error    // the place could not be read

	Copies []SegmentCopy `json:"-"` // also those that wait for the place
}

// OfCluster returns the backups that may be of the cluster with this ID; all if id is "".
func OfCluster(all []Backup, id string) []Backup {
	return slices.DeleteFunc(slices.Clone(all), func(b Backup) bool { return !Wanted{clusterID: id}.isOwn(b) })
}

// ReadWitnesses returns those of the backups in a destination. One that cannot be read must not stop backups, and has none.
func ReadWitnesses(ctx context.Context, l engine.Look, p engine.BackupPlace) []world.Witness {
	all, _ := List(ctx, l, []engine.BackupPlace{p}, l.Cluster.Name)
	return lists.Map(all, Backup.AsWitness)
}

// ReadPlaces reads all places of the task's cluster at once.
func ReadPlaces(ctx context.Context, l engine.Look) []Contents {
	return lists.MapParallel(l.Cluster.Backups, func(p engine.BackupPlace) Contents { return ReadPlace(ctx, l, p) })
}

func ReadPlace(ctx context.Context, l engine.Look, p engine.BackupPlace) Contents {
	start := time.Now()
	c := Contents{Cluster: l.Cluster.Name, ClusterID: l.Cluster.ID, Place: p}
	c.Backups, c.Err = List(ctx, l, []engine.BackupPlace{p}, l.Cluster.Name)
	if c.Err == nil {
		c.Err = c.readSegments(ctx, l)
	}
	if errors.Is(c.Err, context.DeadlineExceeded) {
		c.Err = engine.Tag(fmt.Errorf("backup destination %q did not answer within %s", p.Name, time.Since(start).Round(time.Second)), conn.ErrUnreachable)
	}
	return c
}

// readSegments sets the ranges that the place has with its Backups, and the copies.
func (c *Contents) readSegments(ctx context.Context, l engine.Look) error {
	waiting := listWaiting(l, c.Place) // before the listing, which then has those that are stored meanwhile
	names, others, err := ListSegmentFolder(ctx, l, c.Place)
	c.Ranges = NewRanges(c.Place, segment.ListRanges(names, ListBases(c.Backups, c.Place.Name)), others)
	stored := lists.Map(names, func(n segment.Name) SegmentCopy { return SegmentCopy{Name: n, place: c.Place.Name} })
	c.Copies = append(stored, waiting...)
	return err
}

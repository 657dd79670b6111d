package cluster

import (
	"context"
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
)

const (
	// diskTimeout limits the reading of a host. A defragmentation needs no access to it.
	diskTimeout = 3 * time.Second
	// diskReserve has to stay free while the copy exists, for etcd's log.
	diskReserve = 128 << 20
)

// checkDisk refuses if the disk of the member's data has no room for the copy of the database
// that a defragmentation makes. A host that cannot be asked is no reason to refuse.
func checkDisk(ctx context.Context, l engine.Look, m world.Member) error {
	l.Cluster = l.Cluster.On(m.Host)
	if m.Host == "" || l.At == nil || l.Cluster.DataDir == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, diskTimeout)
	defer cancel()
	r, err := l.At(ctx, m.Host)
	if err != nil {
		return nil
	}
	dir := rawformat.DefaultDirs(l.Cluster.DataDir).SnapDir()
	if _, err := r.Stat(ctx, dir); err != nil {
		return nil // the data is elsewhere
	}
	free, err := r.FreeBytes(ctx, dir)
	if err != nil || int64(free) >= m.InUse+diskReserve {
		return nil
	}
	return world.Verdict{Checks: []world.Check{{
		ID: "disk-space",
		Text: fmt.Sprintf("the disk with %s on %s has %s free, but a defragmentation copies the used part of the database (%s), and the WAL needs %s",
			l.Cluster.DataDir, m.Host, size.Format(int64(free)), size.Format(m.InUse), size.Format(diskReserve)),
		Help: fmt.Sprintf("Free up space on that disk, for example by deleting old data that was moved aside next to %s, or remove history first with %s.", l.Cluster.DataDir, advice.Run("free-space")),
	}}}.Err()
}

package file

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/data/inuse"
)

// followPath is statPath of what a symbolic link leads to.
func followPath(ctx context.Context, r conn.Reader, p string) (pathState, error) {
	return pathStateOf(conn.Follow(ctx, r, p))
}

// leadsToData reports whether p is the data directory or a folder above it. The installation itself may
// have a symbolic link there: to another disk, or systemd's own with DynamicUser=.
func leadsToData(c engine.Cluster, p string) bool { return inuse.IsWithin(c.DataDir, p) }

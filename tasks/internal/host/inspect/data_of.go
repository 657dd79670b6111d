package inspect

import (
	"cmp"
	"context"
	"errors"
	"io/fs"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// DataOf reads which member and cluster the data on the task's host belongs to, wherever the settings of its unit place
// the WAL. If it cannot be read, the result is unknown, not an error: one check is skipped.
func DataOf(ctx context.Context, l engine.Look) (world.Data, error) {
	if l.Cluster.DataDir == "" {
		return world.Data{}, nil
	}
	dirs, unread := ReadDirs(ctx, l.Host, l.Cluster.Unit, l.Cluster.DataDir)
	if errors.Is(unread, conn.ErrUnreachable) {
		return world.Data{}, unread
	}
	found, err := ReadOwner(ctx, l.Host, dirs)
	if err == nil && found.LacksWAL && dirs.HasSeparateWAL() { // the data may be older than the setting
		found, err = ReadOwner(ctx, l.Host, rawformat.DefaultDirs(dirs.Data))
	}
	return found.Data, err
}

// OwnerOfData reads whose data a host has in dir, wherever the settings of its etcd place the WAL.
func OwnerOfData(ctx context.Context, host conn.Reader, dir string, start etcdunit.Start) (world.Data, error) {
	owner, _, err := FollowOwner(ctx, host, dir, start)
	return owner.Data, err
}

// FollowOwner is OwnerOfData that also returns the directories after their links, each "" if nothing is there.
func FollowOwner(ctx context.Context, host conn.Reader, dir string, start etcdunit.Start) (owner Owner, real rawformat.Dirs, err error) {
	wal := FindDirs(start, dir).WAL // a start is refused if the settings are unclear (Q11)
	if real.Data, err = realPath(ctx, host, dir); err != nil {
		return owner, real, err
	}
	if real.WAL, err = realPath(ctx, host, wal); err != nil {
		return owner, real, err
	}
	owner, err = ReadOwner(ctx, host, rawformat.Dirs{Data: cmp.Or(real.Data, dir), WAL: cmp.Or(real.WAL, wal)})
	return owner, real, err
}

// realPath returns a path after its symbolic links; "" if nothing is there. A link that etcd's user could
// have made is not followed.
func realPath(ctx context.Context, r conn.Reader, name string) (string, error) {
	info, err := conn.Follow(ctx, r, name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "", nil
	case errors.Is(err, conn.ErrForeignLink):
		return name, nil
	}
	return info.Path, err
}

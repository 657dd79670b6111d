package flags

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
)

// followLinks reads the symbolic links that lead to the data in dir and to the log.
func (st *settingsResults) followLinks(ctx context.Context, r conn.Reader, a settingsArgs, start etcdunit.Start, dir string) error {
	all := pathstate.StatAll(ctx, r, dir, path.Join(dir, "member"), cmp.Or(st.WALDir, rawformat.DefaultDirs(dir).WAL))
	data, member, log := all[0], all[1], all[2]
	if data.Err != nil && !errors.Is(data.Err, fs.ErrNotExist) {
		return data.Err
	}
	st.Mounted = data.Info.Mount
	if member.Info.IsLink() && a.Joins {
		st.addProblem("%s is a symbolic link, so a new member would have its data elsewhere (make %s the link instead)", member.Path, dir)
	}
	if log.Info.IsLink() && a.MovesLog {
		switch target, err := conn.Follow(ctx, r, log.Path); {
		case errors.Is(err, conn.ErrForeignLink):
			st.addProblem("%v", err)
		case err != nil && !errors.Is(err, fs.ErrNotExist):
			return err
		case !start.InContainer():
			st.WALDir, st.LogLinked = target.Path, true
		case a.Joins:
			st.addProblem("%s is a symbolic link, which etcd replaces with a directory when it creates a WAL (mount that directory in the container as a volume, and set --wal-dir)", log.Path)
		}
	}
	if st.WALDir == "" || !a.Joins {
		return nil
	}
	return st.checkAboveLog(ctx, r, start)
}

// checkAboveLog adds a problem if etcd could not create a log. It creates that beside the log
// directory, and then renames it.
func (st *settingsResults) checkAboveLog(ctx context.Context, r conn.Reader, start etcdunit.Start) error {
	above, err := conn.Follow(ctx, r, path.Dir(st.WALDir))
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, conn.ErrForeignLink):
		return nil
	case err != nil:
		return err
	}
	if start.UserSetting() != "" && above.Mode&0o022 == 0 && !etcdunit.IsSameUser(ctx, r, start.User(), above.Owner) {
		st.addProblem("etcd runs as %s and cannot create a new WAL in %s, which belongs to %s (chown %[1]s %[2]s)", start.User(), above.Path, above.Owner)
	}
	return nil
}

// Package layout knows which directories of a member a restore replaces, and how they are moved, if the data directory
// is a mount point or a symbolic link, or the WAL is elsewhere. It must not know task types, nor read the data.
package layout

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
)

// MemberOnly reports whether restored replaces only the directory member in the data directory,
// and not all of it. Its path is then that of member with an ending. That is for a data directory
// that is a mount point, which cannot be renamed, or a symbolic link.
func MemberOnly(dataDir, restored string) bool {
	return path.Dir(restored) == dataDir && strings.HasPrefix(path.Base(restored), "member.")
}

// ReplacedDir returns the directory that is replaced with restored.
func ReplacedDir(dataDir, restored string) string {
	if MemberOnly(dataDir, restored) {
		return path.Join(dataDir, "member")
	}
	return dataDir
}

// RestoredLog returns the path at which a restore creates the log of a member that uses dataDir
// and walDir, "" for member/wal. Usually the log is in the directory that is replaced with
// restored. Otherwise it is created beside the old log.
func RestoredLog(dataDir, restored, walDir, run string) string {
	live := ReplacedDir(dataDir, restored)
	switch {
	case walDir == "" && live == dataDir:
		return rawformat.DefaultDirs(restored).WAL
	case walDir == "":
		return path.Join(restored, "wal")
	case pathstate.IsWithin(walDir, live):
		return restored + strings.TrimPrefix(walDir, live)
	case restored == dataDir:
		return walDir
	}
	return walDir + ".restored-" + run
}

// WhyImmovable returns the reason why a member's data or its log cannot be moved aside, with
// the remedy; "" if there is none. A data directory that is itself a mount point is none:
// its directory member can be moved. walDir is "" for a log in the data directory.
func WhyImmovable(ctx context.Context, r conn.Reader, dataDir, walDir string) (string, error) {
	member, defaults := path.Join(dataDir, "member"), rawformat.DefaultDirs(dataDir)
	paths := []string{member, defaults.SnapDir(), defaults.WAL}
	if walDir != "" && walDir != defaults.WAL {
		paths = append(paths, walDir)
	}
	all, err := pathstate.StatEach(ctx, r, paths...)
	if err != nil {
		return "", err
	}
	for i, s := range all {
		switch p := paths[i]; {
		case i == 0 && s.IsLink():
			return fmt.Sprintf("%s is a symbolic link, and the restored data would not be where it points. Stop etcd, and make %s the link instead", p, dataDir), nil
		case !s.Mount:
		case i < 2:
			return fmt.Sprintf("%s is a mount point, which cannot be renamed. Stop etcd, and mount that file system at %s instead, with the directory member in it", p, dataDir), nil
		default:
			return fmt.Sprintf("the WAL directory %s is a mount point. It cannot be renamed, and etcd itself cannot create a WAL there. Stop etcd, "+
				"mount that file system outside %s, move the WAL to a directory in it, and set --wal-dir to that directory", p, dataDir), nil
		}
	}
	return "", nil
}

// RenameAll makes all renames or, if one of them fails, none.
func RenameAll(ctx context.Context, h conn.Host, all [][2]string) error {
	for i, r := range all {
		err := h.Rename(ctx, r[0], r[1])
		if err == nil {
			continue
		}
		if errors.Is(err, conn.ErrOutcomeUnknown) {
			return err
		}
		for ; i > 0; i-- {
			if uerr := h.Rename(ctx, all[i-1][1], all[i-1][0]); uerr != nil {
				return fmt.Errorf("%w; also, %s could not be moved back to %s: %w", err, all[i-1][1], all[i-1][0], uerr)
			}
		}
		return err
	}
	return nil
}

// LogOutside returns the directory of the member's log if the unit's settings place it outside
// member/wal in the data directory. Settings that cannot be determined are reported by
// etcd_settings.
func LogOutside(ctx context.Context, l engine.Look) (string, error) {
	dirs, err := inspect.ReadDirs(ctx, l.Host, l.Cluster.Unit, l.Cluster.DataDir)
	if err != nil || !dirs.HasSeparateWAL() {
		return "", err
	}
	return dirs.WAL, nil
}

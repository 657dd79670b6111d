package schedulecmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/schedule"
	"github.com/etcdplay/etcdplay/engine/conn"
)

// chooseUser returns the user of the service. That is etcdplay's own, unless a directory of the backups belongs
// to one of the operators. Such a person works there without being root, and would lose all access.
func chooseUser(ctx context.Context, host conn.Reader, backups []string, operators ...string) (string, error) {
	for _, dir := range backups {
		info, err := conn.Follow(ctx, host, dir)
		if errors.Is(err, fs.ErrNotExist) {
			info, err = conn.Follow(ctx, host, path.Dir(dir))
		}
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return "", err
		case info.Owner != "root" && slices.Contains(operators, info.Owner):
			return info.Owner, nil
		}
	}
	return schedule.User, nil
}

// findClosed returns the backup places that the service cannot enter, such as one that a backup by hand has
// created, with the mode that lets it. The folders of other clusters there stay closed.
func findClosed(ctx context.Context, host conn.Reader, job schedule.Job) (map[string]string, error) {
	modes := map[string]string{}
	for _, dir := range job.Backups {
		switch info, err := conn.Follow(ctx, host, path.Dir(dir)); {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return nil, err
		case info.Owner != job.User && info.Mode&0o001 == 0:
			modes[info.Path] = fmt.Sprintf("%04o", info.Mode.Perm()|0o011)
		}
	}
	return modes, nil
}

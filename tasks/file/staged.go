package file

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
)

// listStagedUpload returns what killed transfers have left beside the target, and the target if it is a staged copy.
func listStagedUpload(ctx context.Context, l engine.Look, a uploadArgs, _ uploadState) (staged []engine.StagedCopy, err error) {
	if staged, err = listAbandoned(ctx, l.Host, path.Dir(a.Path)); err != nil {
		return nil, err
	}
	isStaged, err := a.isStaged(ctx, l)
	if isStaged {
		staged = append(staged, engine.StagedCopy{Path: a.Path + ".trial.json"}, engine.StagedCopy{Path: a.Path})
	}
	return staged, err
}

// isStaged reports whether the target is a copy of data for this run only. A certificate or a binary may be in use
// although it has the run's ID in its name, and a snapshot on a host without a member may be an archive.
func (a uploadArgs) isStaged(ctx context.Context, l engine.Look) (bool, error) {
	switch {
	case !isOfRun(l.RunID, path.Base(a.Path)):
		return false, nil
	case l.Cluster.DataDir != "" && path.Dir(a.Path) == path.Dir(l.Cluster.DataDir) && strings.HasPrefix(a.Path, l.Cluster.DataDir+"."):
		return true, nil
	case !slices.Contains(l.Cluster.Members, l.Host.Name()):
		return false, nil
	}
	if hasSource, err := a.hasSource(ctx, l); !hasSource {
		return false, err
	}
	other, err := queryLines(ctx, l.Host, []string{"/bin/sh", "-c", noDatabaseScript, "sh", a.Path})
	return err == nil && len(other) == 0, err
}

// noDatabaseScript prints $1 if that file exists, and lacks the magic number of bbolt.
const noDatabaseScript = `[ -e "$SANDBOX_ROOT$1" ] || exit 0
[ "$(od -An -tx1 -j16 -N4 "$SANDBOX_ROOT$1" 2>/dev/null | tr -d ' ')" = edda0ced ] || echo "$1"`

// hasSource reports whether the file could be sent again. What is in the state directory is fetched again.
func (a uploadArgs) hasSource(ctx context.Context, l engine.Look) (bool, error) {
	if a.FromHost == nil {
		_, err := os.Stat(a.From)
		return err == nil || (l.StateDir != "" && pathstate.IsWithin(a.From, l.StateDir)), nil
	}
	r, err := l.At(ctx, *a.FromHost)
	if err != nil {
		return false, err
	}
	return pathstate.Exists(ctx, r, a.From)
}

// isTemporary reports whether a file has a name under which conn.Host.WriteFile writes.
func isTemporary(file string) bool {
	return strings.HasPrefix(path.Base(file), ".etcdplay-") && path.Ext(file) == ".tmp"
}

// closedScript prints those of its arguments that no process has open.
const closedScript = `for file do
	for fd in /proc/[0-9]*/fd/*; do
		[ ! "$fd" -ef "$SANDBOX_ROOT$file" ] || continue 2
	done
	echo "$file"
done`

// listAbandoned returns the temporary files of conn.Host.WriteFile in dir whose writers have died. Their names do not say
// which run they are of, but nothing ever reads them.
func listAbandoned(ctx context.Context, r conn.Reader, dir string) (abandoned []engine.StagedCopy, err error) {
	real, err := conn.Resolve(ctx, r, dir)
	if err != nil {
		return nil, err
	}
	entries, err := r.ReadDir(ctx, real)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var files []string
	for _, e := range entries {
		if isTemporary(e.Path) && e.Mode.IsRegular() {
			files = append(files, e.Path)
		}
	}
	if len(files) == 0 {
		return nil, nil
	}
	closed, err := queryLines(ctx, r, append([]string{"/bin/sh", "-c", closedScript, "sh"}, files...))
	for _, file := range closed {
		abandoned = append(abandoned, engine.StagedCopy{Path: file})
	}
	return abandoned, err
}

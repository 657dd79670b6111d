package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/data/backup"
	"github.com/etcdplay/etcdplay/tasks/internal/data/fetchdir"
	"github.com/etcdplay/etcdplay/tasks/internal/data/inuse"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// listStagedUpload returns what killed transfers have left beside the target, and the target if it is a staged copy.
func listStagedUpload(ctx context.Context, l engine.Look, a uploadArgs, _ uploadState) (staged []engine.StagedCopy, err error) {
	if staged, err = listAbandoned(ctx, l.Host, path.Dir(a.Path)); err != nil {
		return nil, err
	}
	isStaged, err := a.isStaged(ctx, l)
	if isStaged {
		staged = append(staged, engine.StagedCopy{Path: a.Path + ".trial.json"}, engine.StagedCopy{Path: a.Path, Source: a.asSource(l)})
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
	other, err := inuse.QueryLines(ctx, l.Host, []string{"/bin/sh", "-c", noDatabaseScript, "sh", a.Path})
	return err == nil && len(other) == 0, err
}

// noDatabaseScript prints $1 if that file exists, and lacks the magic number of bbolt.
const noDatabaseScript = `[ -e "$SANDBOX_ROOT$1" ] || exit 0
[ "$(od -An -tx1 -j16 -N4 "$SANDBOX_ROOT$1" 2>/dev/null | tr -d ' ')" = edda0ced ] || echo "$1"`

func (a uploadArgs) asSource(l engine.Look) *engine.StagedSource {
	check := func(ctx context.Context) error { return a.checkSource(ctx, l) }
	return &engine.StagedSource{Host: plans.ValueOr(a.FromHost, "localhost"), Path: a.From, Check: check}
}

// checkSource returns an error unless the file to copy is seen to exist, with the content that was sent. For a file
// that etcdplay itself removes from the state directory, it looks at what that file was made from.
func (a uploadArgs) checkSource(ctx context.Context, l engine.Look) error {
	isFetched := l.StateDir != "" && a.FromHost == nil && path.Dir(a.From) == fetchdir.Locate(l.StateDir, "")
	if !isFetched {
		return a.checkSourceFile(ctx, l)
	}
	for _, host := range l.Cluster.Members {
		if strings.HasPrefix(path.Base(a.From), l.RunID+fetchdir.SalvageEnding(l.Cluster.Name, host)) {
			return checkSalvaged(ctx, l, host)
		}
	}
	return backup.CheckOrigin(ctx, l, a.From)
}

func (a uploadArgs) checkSourceFile(ctx context.Context, l engine.Look) error {
	sum, _, err := a.readSourceSum(ctx, l)
	isOfMember := a.FromHost != nil && pathstate.IsWithin(a.From, l.Cluster.On(*a.FromHost).DataDir) // etcd goes on writing it
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("its source, %s, is gone", a.describeSource())
	case err != nil:
		return fmt.Errorf("its source, %s, cannot be read: %w", a.describeSource(), err)
	case a.SHA256 != nil && *a.SHA256 != sum && !isOfMember:
		return fmt.Errorf("its source, %s, has changed", a.describeSource())
	}
	return nil
}

// checkSalvaged returns an error unless a host is seen to have a member's data still.
func checkSalvaged(ctx context.Context, l engine.Look, host string) error {
	dir := path.Join(l.Cluster.On(host).DataDir, "member")
	r, err := l.At(ctx, host)
	if err == nil {
		_, err = r.Stat(ctx, dir)
	}
	if err != nil {
		return fmt.Errorf("it was salvaged from %s on %s, which cannot be read: %w", dir, host, err)
	}
	return nil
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
	closed, err := inuse.QueryLines(ctx, r, append([]string{"/bin/sh", "-c", closedScript, "sh"}, files...))
	for _, file := range closed {
		abandoned = append(abandoned, engine.StagedCopy{Path: file})
	}
	return abandoned, err
}

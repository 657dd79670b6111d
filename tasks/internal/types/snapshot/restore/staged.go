package restore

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
	"github.com/etcdplay/etcdplay/tasks/internal/data/inuse"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
)

// listStaged returns the temporary directories, and the restored data unless it has become a member's. The data comes
// before its WAL, because data without its WAL looks like a swap that has begun.
func listStaged(ctx context.Context, l engine.Look, a restoreArgs, _ restoreState) (staged []engine.StagedCopy, err error) {
	paths := []string{a.stagingDir(l.RunID), a.buildDir(l.Cluster, l.RunID)}
	log, isApart := a.logDir(l.Cluster, l.RunID)
	if isApart {
		paths = append(paths, a.stagingLog(l.Cluster, l.RunID))
	}
	isUnused, err := a.isUnused(ctx, l, log)
	if err != nil {
		return nil, err
	}
	if isUnused {
		paths = append(paths, a.DataDir)
	}
	if isUnused && isApart {
		paths = append(paths, log)
	}
	source := &engine.StagedSource{Host: l.Host.Name(), Path: a.Snapshot, Check: func(ctx context.Context) error {
		if _, err := l.Host.Stat(ctx, a.Snapshot); err != nil {
			return fmt.Errorf("its source, %s on %s, cannot be read: %w", a.Snapshot, l.Host.Name(), err)
		}
		return nil
	}}
	for _, p := range paths { // a temporary directory may have consumed the snapshot
		staged = append(staged, engine.StagedCopy{Path: p, Source: source})
	}
	return staged, nil
}

// isUnused reports whether the data directory and the WAL in log are missing, or as this run has restored them. A site's
// playbook may point the member's settings at them, instead of renaming them.
func (a restoreArgs) isUnused(ctx context.Context, l engine.Look, log string) (bool, error) {
	for _, dir := range []string{a.DataDir, log} {
		if why, err := inuse.FindUse(ctx, l.Host, l.Cluster, dir); why != "" || err != nil {
			return false, err
		}
	}
	found, err := pathstate.StatEach(ctx, l.Host, a.DataDir, log)
	if err != nil {
		return false, err
	}
	data, wal := found[0], found[1]
	if !data.Exists {
		return !wal.Exists || strings.Contains(path.Base(log), l.RunID), nil
	}
	if !wal.Exists { // a swap has put it in place
		return false, nil
	}
	m, hasMarker, err := provenance.ReadMarker(ctx, l.Host, a.DataDir)
	if err != nil || !hasMarker || m.Run != l.RunID {
		return false, err
	}
	hasRun, err := hasEtcdRun(ctx, l.Host, a.DataDir, log)
	return err == nil && !hasRun, err
}

// hasEtcdRun reports whether an etcd may have written to restored data. The marker is written after the WAL, and
// etcd changes nothing without its WAL.
func hasEtcdRun(ctx context.Context, r conn.Reader, dataDir, log string) (bool, error) {
	marker, err := r.Stat(ctx, path.Join(dataDir, provenance.MarkerName))
	if errors.Is(err, fs.ErrNotExist) { // move-data has put it elsewhere
		return true, nil
	}
	if err != nil {
		return true, err
	}
	files, err := r.ReadDir(ctx, log)
	return slices.ContainsFunc(files, func(f conn.Info) bool { return f.MTime.After(marker.MTime) }), err
}

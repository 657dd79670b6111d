package restore

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/data/snapfile"
	"github.com/etcdplay/etcdplay/tasks/internal/host/layout"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
	"github.com/etcdplay/etcdplay/tasks/internal/host/preserve"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// logState is what exists where the log is created, if it is not in the data directory.
type logState struct {
	Target  pathstate.State `json:"target"`
	Parent  pathstate.State `json:"parent"`
	Staging pathstate.State `json:"staging"`
	Free    uint64          `json:"free"` // bytes, on its file system
}

// logDir returns where the log is created. apart is true if that is not in the data directory.
func (a restoreArgs) logDir(c engine.Cluster, run string) (dir string, apart bool) {
	dir = layout.RestoredLog(c.DataDir, a.DataDir, plans.ValueOr(a.WALDir, ""), run)
	return dir, !pathstate.IsWithin(dir, a.DataDir)
}

// stagingLog is where the log is created.
func (a restoreArgs) stagingLog(c engine.Cluster, run string) string {
	dir, apart := a.logDir(c, run)
	if apart {
		return stagingName(dir, run)
	}
	inside := strings.TrimPrefix(dir, a.DataDir)
	if a.memberOnly(c) {
		inside = "/member" + inside
	}
	return a.buildDir(c, run) + inside
}

// memberOnly reports whether only the directory member of a data directory is created.
func (a restoreArgs) memberOnly(c engine.Cluster) bool {
	return layout.MemberOnly(c.DataDir, a.DataDir)
}

// buildDir is the data directory that the snapshot is restored into. It is the temporary one,
// unless only its directory member is wanted.
func (a restoreArgs) buildDir(c engine.Cluster, run string) string {
	if a.memberOnly(c) {
		return a.stagingDir(run) + ".all"
	}
	return a.stagingDir(run)
}

func stagingName(dir, run string) string { return dir + ".etcdplay." + run + ".new" }

// stagingDir is the temporary name of the data directory while it is created.
func (a restoreArgs) stagingDir(run string) string { return stagingName(a.DataDir, run) }

// observeLog reads what exists where the log is created; nil if that is in the data directory.
func (a restoreArgs) observeLog(ctx context.Context, l engine.Look) (*logState, error) {
	dir, apart := a.logDir(l.Cluster, l.RunID)
	if !apart {
		return nil, nil
	}
	all, err := pathstate.StatEach(ctx, l.Host, dir, path.Dir(dir), a.stagingLog(l.Cluster, l.RunID))
	if err != nil {
		return nil, err
	}
	if all[1], err = pathstate.Follow(ctx, l.Host, all[1], path.Dir(dir)); err != nil {
		return nil, err
	}
	free, err := l.Host.FreeBytes(ctx, dir)
	return &logState{Target: all[0], Parent: all[1], Staging: all[2], Free: free}, err
}

// checkLog checks the place of a log that is not in the data directory. If the data is
// complete except for its name, the log may have got its name already.
func (a restoreArgs) checkLog(s restoreState) []world.Check {
	if s.Log == nil {
		return nil
	}
	return []world.Check{
		plans.Check("log-target-is-free", !s.Log.Target.Exists || (s.Staged && !s.Log.Staging.Exists),
			"move away what is there; an existing WAL is never overwritten", "the path of the new WAL for %q %s", *a.WALDir, s.Log.Target.Describe()),
		plans.Check("log-directory-exists", s.Log.Parent.Exists && s.Log.Parent.Mode.IsDir(),
			"correct wal_dir, or mount the file system that it is on", "%q %s", path.Dir(*a.WALDir), s.Log.Parent.Describe()),
		plans.Check("enough-space-for-log", s.Staged || s.Log.Free >= snapfile.WALSpace,
			"free some space there", "%d bytes are needed next to %q, %d are free", snapfile.WALSpace, *a.WALDir, s.Log.Free),
	}
}

// removeLeft removes what an earlier attempt has left at temporary paths.
func removeLeft(ctx context.Context, h engine.Hands, paths ...string) error {
	for _, p := range paths {
		h.Say("removing %s, left by an earlier attempt", p)
		if err := h.Host.Remove(ctx, p, true); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// finish gives a complete directory its attributes and its final name. live is the directory that it is going to replace.
func (a restoreArgs) finish(ctx context.Context, h engine.Hands, staging, dir, live string) error {
	attr := conn.Attr{Mode: 0o700, Owner: plans.ValueOr(a.Owner, ""), Group: plans.ValueOr(a.Group, "")}
	if a.Owner == nil {
		attr.Owner = h.Cluster.User
	}
	if a.Group == nil {
		attr.Group = h.Cluster.Group
	}
	inheriting := preserve.Directory{Path: staging, Old: cmp.Or(preserve.FindMovedAside(h.Look, live), live), Final: live, WithContent: true}
	if path.Dir(live) == h.Cluster.DataDir {
		inheriting.Final = "" // it has the label of the data directory, which stays
	}
	old, err := inheriting.Inherit(ctx, h.Host)
	if err != nil {
		return err
	}
	if err := h.Host.SetAttr(ctx, staging, attr, true); err != nil {
		return err
	}
	wasOpenOnPurpose := old.HasACL || (old.Owner == attr.Owner && old.Mode != attr.Mode)
	if wasOpenOnPurpose && old.Mode != 0 && a.Group == nil {
		if err := h.Host.SetAttr(ctx, staging, conn.Attr{Mode: old.Mode, Group: old.Group}, false); err != nil {
			return err
		}
	}
	return h.Host.Rename(ctx, staging, dir)
}

// liveDir returns the directory that the restored data is going to replace.
func (a restoreArgs) liveDir(c engine.Cluster) string {
	if a.memberOnly(c) {
		return path.Join(c.DataDir, "member")
	}
	return c.DataDir
}

// Package keptsettings finds the original settings files that a run has kept on a host, and puts them back. It must not know
// why the settings were changed. Begin reading at FindKept.
package keptsettings

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
)

// The original of a file is kept beside it, as a hard link, with all its attributes. Systemd reads
// no unit or drop-in with such a name, and the dot hides it from patterns such as
// EnvironmentFile=/etc/etcd/*. Where there was no file, an empty directory has the name.

func KeptName(file, run string) string {
	return path.Join(path.Dir(file), "."+path.Base(file)+".before-"+run)
}

// Kept is a file that the run has kept.
type Kept struct {
	Path    string `json:"path"`
	Created bool   `json:"created"` // by the run: there was no file
}

// keptFile matches the name of a kept file: the name of the file itself, and the run.
var keptFile = lazyregexp.New(`^\.(.+)\.before-([^.]+)$`)

// FindKept returns the files of the unit that the run has kept, the unit file last, and those
// that other runs have kept and not removed: they are under way, or were killed.
func FindKept(ctx context.Context, l engine.Look, c *etcdunit.Configuration) (all []Kept, others []Left, err error) {
	dirs := c.EditableDirs(ctx)
	listed := lists.Map(dirs, func(dir string) *conn.Glance { return &conn.Glance{What: conn.ReadDir, Path: dir} })
	conn.LookAt(ctx, l.Host, listed...)
	for _, g := range listed {
		if g.Err != nil && !errors.Is(g.Err, fs.ErrNotExist) {
			return nil, nil, g.Err
		}
		for _, info := range g.Infos {
			m := keptFile.FindStringSubmatch(path.Base(info.Path))
			switch {
			case m == nil:
			case m[2] == l.RunID:
				all = append(all, Kept{path.Join(path.Dir(info.Path), m[1]), info.Mode.IsDir()})
			default:
				others = append(others, Left{Path: path.Join(path.Dir(info.Path), m[1]), Run: m[2]})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b Kept) int { return RankOf(a.Path) - RankOf(b.Path) })
	return all, others, nil
}

// FindUnfinished returns another run that still keeps old settings files on the host of l, and the settings that this
// run has changed. run is "" if there is none.
func FindUnfinished(ctx context.Context, l engine.Look) (run string, settings []string, err error) {
	c, err := etcdunit.ReadConfiguration(ctx, l.Host, l.Cluster.Unit, "")
	if err != nil {
		return "", nil, err
	}
	_, others, err := FindKept(ctx, l, c)
	if len(others) == 0 {
		return "", nil, err
	}
	l.RunID = others[0].Run
	all, _, err := FindKept(ctx, l, c)
	if err == nil {
		_, settings, err = ReadChanges(ctx, l, c, all)
	}
	return l.RunID, settings, err
}

// Left is a file that another run has changed, and whose former content it still keeps.
type Left struct{ Path, Run string }

// RankOf is the place of a file in the order in which files are written: those that systemd
// reads come last.
func RankOf(file string) int {
	switch {
	case !strings.Contains(file, "/systemd/system/"):
		return 0
	case strings.HasSuffix(path.Dir(file), ".d"):
		return 1
	}
	return 2
}

// ReadChanges returns how the files and the settings change when the run of l puts back what it has kept. Afterwards, c has
// the old settings.
func ReadChanges(ctx context.Context, l engine.Look, c *etcdunit.Configuration, all []Kept) (diffs []engine.Diff, settings []string, err error) {
	files, err := c.Files(ctx)
	if err != nil {
		return nil, nil, err
	}
	if diffs, err = readKept(ctx, l, files, all); err != nil {
		return nil, nil, err
	}
	settings, err = compareKept(ctx, c, diffs)
	return diffs, settings, err
}

// readKept returns how the files change when they are put back.
func readKept(ctx context.Context, l engine.Look, files []etcdunit.File, all []Kept) (diffs []engine.Diff, err error) {
	for _, k := range all {
		d := engine.Diff{Path: k.Path, Action: "remove", Removed: k.Created}
		if f := lists.Find(files, func(f etcdunit.File) bool { return f.Path == k.Path }); f != nil {
			d.Before, d.Exists = f.Before, f.Exists
		}
		if !k.Created {
			text, err := l.Host.ReadFile(ctx, KeptName(k.Path, l.RunID))
			if err != nil {
				return nil, err
			}
			d.Action, d.After = "put back", string(text)
		}
		diffs = append(diffs, d)
	}
	return diffs, nil
}

// compareKept returns the settings that the files have with other values than what was kept.
func compareKept(ctx context.Context, c *etcdunit.Configuration, diffs []engine.Diff) (differ []string, err error) {
	now := map[string]string{}
	for _, flag := range c.Flags() {
		now[flag], _ = c.Value(flag)
	}
	for _, d := range diffs {
		if err := c.Put(ctx, d.Path, d.After, etcdunit.OtherFile); err != nil {
			return nil, err
		}
	}
	return lists.Filter(lists.Union(slices.Collect(maps.Keys(now)), c.Flags()), func(flag string) bool {
		before, _ := c.Value(flag)
		return before != now[flag]
	}), nil
}

// PutBack puts the original of a file back. What was kept is removed last, so
// that an interrupted task can begin again.
func (k Kept) PutBack(ctx context.Context, h engine.Hands, unit string) error {
	name := KeptName(k.Path, h.RunID)
	if k.Created {
		if err := pathstate.Remove(ctx, h.Host, k.Path); err != nil {
			return err
		}
		return h.Host.Remove(ctx, name, false)
	}
	text, err := h.Host.ReadFile(ctx, name)
	if err != nil {
		return err
	}
	info, err := h.Host.Stat(ctx, name)
	if err != nil {
		return err
	}
	attr := conn.Attr{Mode: info.Mode.Perm(), Owner: info.Owner, Group: info.Group}
	if err := etcdunit.PutBack(ctx, h.Host, unit, name, k.Path, string(text), attr); err != nil {
		return err
	}
	return h.Host.Remove(ctx, name, false)
}

package configure

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/preserve"
)

// The original of a file is kept beside it, as a hard link, with all its attributes. Systemd reads
// no unit or drop-in with such a name, and the dot hides it from patterns such as
// EnvironmentFile=/etc/etcd/*. Where there was no file, an empty directory has the name.

func keptName(file, run string) string {
	return path.Join(path.Dir(file), "."+path.Base(file)+".before-"+run)
}

// keep keeps a file as it is, unless the run has kept it before.
func keep(ctx context.Context, h engine.Hands, e edit) error {
	name := keptName(e.Path, h.RunID)
	if _, err := h.Host.Stat(ctx, name); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if e.Before == "" {
		return h.Host.Mkdir(ctx, name, conn.Attr{Mode: 0o700, Owner: e.Attr.Owner})
	}
	if isKept, err := preserve.Keep(ctx, h.Host, e.Path, e.before, name); isKept || err != nil {
		return err
	}
	return h.Host.WriteFile(ctx, name, conn.TextFile(e.before, e.Attr))
}

// kept is a file that the run has kept.
type kept struct {
	Path    string `json:"path"`
	Created bool   `json:"created"` // by the run: there was no file
}

// keptFile matches the name of a kept file: the name of the file itself, and the run.
var keptFile = lazyregexp.New(`^\.(.+)\.before-([^.]+)$`)

// findKept returns the files of the unit that the run has kept, the unit file last, and those
// that other runs have kept and not removed: they are under way, or were killed.
func findKept(ctx context.Context, l engine.Look, c *etcdunit.Configuration) (all []kept, others []left, err error) {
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
				all = append(all, kept{path.Join(path.Dir(info.Path), m[1]), info.Mode.IsDir()})
			default:
				others = append(others, left{path: path.Join(path.Dir(info.Path), m[1]), run: m[2]})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b kept) int { return rankOf(a.Path) - rankOf(b.Path) })
	return all, others, nil
}

// FindUnfinished returns another run that still keeps old settings files on the host of l, and the settings that this
// run has changed. run is "" if there is none.
func FindUnfinished(ctx context.Context, l engine.Look) (run string, settings []string, err error) {
	c, err := etcdunit.ReadConfiguration(ctx, l.Host, l.Cluster.Unit, "")
	if err != nil {
		return "", nil, err
	}
	_, others, err := findKept(ctx, l, c)
	if len(others) == 0 {
		return "", nil, err
	}
	l.RunID = others[0].run
	all, _, err := findKept(ctx, l, c)
	if err == nil {
		_, settings, err = readChanges(ctx, l, c, all)
	}
	return l.RunID, settings, err
}

// left is a file that another run has changed, and whose former content it still keeps.
type left struct{ path, run string }

// refuseLeft returns the state of a host where other runs have not ended. Nobody has seen etcd
// start with the present files then, so a failed start with them could not be undone.
func refuseLeft(host string, others []left) state {
	if len(others) == 0 {
		return state{}
	}
	f := others[0]
	return state{
		Problem: fmt.Sprintf("on %s, run %s has changed %s and has not finished", host, f.run, f.path),
		Help: fmt.Sprintf("no file was changed. To undo that run's change: %s. To continue that run: %s. "+
			"If the run was started on another machine, run %s. If that finds nothing, put back the old file, %s, by hand",
			advice.Inline("abort", f.run), advice.Inline("resume", f.run), advice.Inline("repair"), keptName(f.path, f.run)),
	}
}

// rankOf is the place of a file in the order in which files are written: those that systemd
// reads come last.
func rankOf(file string) int {
	switch {
	case !strings.Contains(file, "/systemd/system/"):
		return 0
	case strings.HasSuffix(path.Dir(file), ".d"):
		return 1
	}
	return 2
}

// readChanges returns how the files and the settings change when the run of l puts back what it has kept. Afterwards, c has
// the old settings.
func readChanges(ctx context.Context, l engine.Look, c *etcdunit.Configuration, all []kept) (diffs []engine.Diff, settings []string, err error) {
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
func readKept(ctx context.Context, l engine.Look, files []etcdunit.File, all []kept) (diffs []engine.Diff, err error) {
	for _, k := range all {
		d := engine.Diff{Path: k.Path, Action: "remove", Removed: k.Created}
		if f := lists.Find(files, func(f etcdunit.File) bool { return f.Path == k.Path }); f != nil {
			d.Before, d.Exists = f.Before, f.Exists
		}
		if !k.Created {
			text, err := l.Host.ReadFile(ctx, keptName(k.Path, l.RunID))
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

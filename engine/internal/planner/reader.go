package planner

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io/fs"
	"net"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
)

// planReader is a host after the changes that are planned so far: changed files and units
// are answered from the model, everything else by the real host.
type planReader struct {
	conn.Reader
	host *world.Host // the planned changes; nil if there are none
	// inDoubt says that some of these are perhaps not made. without has the others; it may be nil.
	inDoubt bool
	without *world.Host
	// readsDrafts says that a file whose content is not known yet has that of its draft.
	readsDrafts bool
}

// lookUp returns what the plan does to a path. It is not known if it depends on a change that is
// perhaps not made.
func (r planReader) lookUp(path string) (world.FileState, string, []byte) {
	state, origin, content := r.host.Look(path)
	if r.inDoubt {
		s, o, c := r.without.Look(path)
		if s != state || o != origin || (c == nil) != (content == nil) || !bytes.Equal(c, content) {
			return world.Opaque, "", nil
		}
	}
	if r.readsDrafts && state == world.File && content == nil {
		content = r.host.Draft(path)
	}
	return state, origin, content
}

// doubtsUnit reports whether the state of a unit depends on a change that is perhaps not made.
func (r planReader) doubtsUnit(name string) bool {
	if !r.inDoubt || r.host == nil {
		return false
	}
	if r.without == nil {
		return r.host.Units[name] != "" || len(r.host.Masked) > 0
	}
	masked, planned := r.host.Masked[name]
	m, p := r.without.Masked[name]
	return r.host.Units[name] != r.without.Units[name] || masked != m || planned != p
}

func notExist(op, path string) error {
	return &fs.PathError{Op: op, Path: path, Err: fs.ErrNotExist}
}

// Glance asks the host at once for everything that the model does not answer.
func (r planReader) Glance(ctx context.Context, all []*conn.Glance) {
	f := fetched{Reader: r.Reader}
	for _, g := range all {
		switch state, origin, _ := r.lookUp(g.Path); state {
		case world.Real:
			f.reads = append(f.reads, &conn.Glance{What: g.What, Path: g.Path})
		case world.Moved:
			f.reads = append(f.reads, &conn.Glance{What: g.What, Path: origin})
		}
	}
	conn.LookAt(ctx, r.Reader, f.reads...)
	for _, g := range all {
		inner := r
		inner.Reader = f
		g.Take(ctx, inner)
	}
}

// fetched is a host with some reads that have been made already.
type fetched struct {
	conn.Reader
	reads []*conn.Glance
}

func (f fetched) find(what conn.GlanceKind, path string) *conn.Glance {
	if i := slices.IndexFunc(f.reads, func(g *conn.Glance) bool { return g.What == what && g.Path == path }); i >= 0 {
		return f.reads[i]
	}
	return nil
}

func (f fetched) Stat(ctx context.Context, path string) (conn.Info, error) {
	if g := f.find(conn.Stat, path); g != nil {
		return g.Info, g.Err
	}
	return f.Reader.Stat(ctx, path)
}

func (f fetched) ReadDir(ctx context.Context, path string) ([]conn.Info, error) {
	if g := f.find(conn.ReadDir, path); g != nil {
		return g.Infos, g.Err
	}
	return f.Reader.ReadDir(ctx, path)
}

func (f fetched) ReadFile(ctx context.Context, path string) ([]byte, error) {
	if g := f.find(conn.ReadFile, path); g != nil {
		return g.Data, g.Err
	}
	return f.Reader.ReadFile(ctx, path)
}

func (r planReader) ReadFile(ctx context.Context, path string) ([]byte, error) {
	switch state, origin, content := r.lookUp(path); state {
	case world.Absent:
		return nil, notExist("read", path)
	case world.File:
		if content == nil {
			return nil, engine.ErrImagined
		}
		return content, nil
	case world.Moved:
		return r.Reader.ReadFile(ctx, origin)
	case world.Dir, world.Opaque, world.Ensured:
		return nil, engine.ErrImagined
	}
	return r.Reader.ReadFile(ctx, path)
}

func (r planReader) Stat(ctx context.Context, path string) (conn.Info, error) {
	switch state, origin, content := r.lookUp(path); state {
	case world.Absent:
		return conn.Info{}, notExist("stat", path)
	case world.File:
		info := conn.Info{Path: path, Mode: 0o600, Size: int64(len(content))}
		if content == nil {
			return info, engine.ErrPresent // its size is not known
		}
		return info, nil
	case world.Dir:
		return conn.Info{Path: path, Mode: fs.ModeDir | 0o700}, nil
	case world.Moved:
		info, err := r.Reader.Stat(ctx, origin)
		info.Path = path
		return info, err
	case world.Opaque:
		if r.host.IsPresent(path) && (!r.inDoubt || r.without.IsPresent(path)) {
			return conn.Info{}, engine.ErrPresent
		}
		return conn.Info{}, engine.ErrImagined
	case world.Ensured:
		// If the directory exists, the plan changes its owner or mode.
		if info, err := r.Reader.Stat(ctx, path); !errors.Is(err, fs.ErrNotExist) {
			return conn.Info{Path: info.Path, Mode: info.Mode.Type(), Mount: info.Mount}, cmp.Or(err, engine.ErrImagined)
		}
		return conn.Info{Path: path, Mode: fs.ModeDir | 0o700}, nil
	}
	return r.Reader.Stat(ctx, path)
}

func (r planReader) ReadDir(ctx context.Context, path string) ([]conn.Info, error) {
	if r.host == nil || r.host.Files == nil {
		return r.Reader.ReadDir(ctx, path)
	}
	switch state, origin, _ := r.lookUp(path); state {
	case world.Absent:
		return nil, notExist("readdir", path)
	case world.Moved:
		infos, err := r.Reader.ReadDir(ctx, origin)
		for i := range infos {
			infos[i].Path = path + strings.TrimPrefix(infos[i].Path, origin)
		}
		return infos, err
	case world.File, world.Opaque, world.Dir, world.Ensured:
		// The model does not list files that the plan writes into such a directory.
		return nil, engine.ErrImagined
	}
	written := r.host.Written(path)
	infos, err := r.Reader.ReadDir(ctx, path)
	if err != nil && (len(written) == 0 || !errors.Is(err, fs.ErrNotExist)) {
		return nil, err
	}
	var kept []conn.Info
	for _, file := range written {
		info, err := r.Stat(ctx, file)
		if err != nil {
			return nil, engine.ErrImagined
		}
		kept = append(kept, info)
	}
	for _, info := range infos {
		switch state, _, _ := r.lookUp(info.Path); state {
		case world.Absent:
		case world.Real:
			kept = append(kept, info)
		default:
			return nil, engine.ErrImagined
		}
	}
	slices.SortFunc(kept, func(a, b conn.Info) int { return strings.Compare(a.Path, b.Path) })
	return kept, nil
}

// Query runs only on a host without planned changes, which a program would not see, or if they
// do not matter.
func (r planReader) Query(ctx context.Context, c conn.Command) (conn.Result, error) {
	if r.hasChanged() && !c.Unaffected {
		return conn.Result{}, engine.ErrImagined
	}
	return r.Reader.Query(ctx, c)
}

func (r planReader) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if r.hasChanged() {
		return nil, engine.ErrImagined
	}
	return r.Reader.Dial(ctx, addr)
}

func (r planReader) Unit(ctx context.Context, name string) (conn.Unit, error) {
	u, err := r.Reader.Unit(ctx, name)
	if errors.Is(err, conn.ErrNoUnit) || (err == nil && u.LoadState == "not-found") {
		switch {
		case r.createsUnit(name) && r.host.Program != "": // the plan installs etcd, and goes on to configure it
			u = conn.Unit{Name: name, LoadState: "loaded", ActiveState: "inactive", SubState: "dead", UnitFileState: "disabled"}
			err = nil
		case r.createsUnit(name):
			return u, engine.ErrImagined
		}
	}
	if r.host == nil || err != nil {
		return u, err
	}
	if r.doubtsUnit(name) {
		return u, engine.ErrImagined
	}
	switch r.host.Units[name] {
	case "started":
		if u.ActiveState != "active" {
			u.ActiveState, u.SubState, u.Result = "active", "running", "success"
		}
	case "starting":
		u.ActiveState, u.SubState, u.Result = "activating", "start", "success"
	case "stopped":
		if u.ActiveState != "inactive" && u.ActiveState != "failed" {
			u.ActiveState, u.SubState, u.MainPID = "inactive", "dead", 0
		}
	}
	u.Planned = u.NeedDaemonReload && r.host.Reloaded // it then has the files that it has not read yet
	u.NeedDaemonReload = u.NeedDaemonReload && !r.host.Reloaded
	if masked, ok := r.host.Masked[name]; ok && masked {
		u.LoadState = "masked"
		isNew := u.FragmentPath == "" && r.createsUnit(name) // so it is known to be disabled
		if !isNew {
			u.UnitFileState = "masked-runtime"
		}
	} else if ok && u.LoadState == "masked" {
		u.LoadState, u.UnitFileState = "loaded", "enabled"
	}
	return r.withPlannedFiles(u, name), nil
}

// createsUnit reports whether the plan writes the file of a unit, or the one from which podman's Quadlet generates it.
func (r planReader) createsUnit(name string) bool {
	unitFile, _, _ := r.lookUp("/etc/systemd/system/" + name)
	source, _, _ := r.lookUp("/etc/containers/systemd/" + strings.TrimSuffix(name, ".service") + ".container")
	return unitFile == world.File || source == world.File
}

// withPlannedFiles returns a unit with the files that the plan writes for it.
func (r planReader) withPlannedFiles(u conn.Unit, name string) conn.Unit {
	const dir = "/etc/systemd/system/"
	state := func(path string) world.FileState { s, _, _ := r.lookUp(path); return s }
	if state(dir+name) == world.File {
		u.FragmentPath = dir + name
	}
	if s := state(dir + name + ".d"); s == world.Opaque || s == world.Moved {
		return u
	}
	u.DropInPaths = slices.Clone(u.DropInPaths)
	for _, file := range r.host.Written(dir + name + ".d") {
		if strings.HasSuffix(file, ".conf") && !slices.Contains(u.DropInPaths, file) {
			u.DropInPaths = append(u.DropInPaths, file)
		}
	}
	u.Planned = u.Planned || slices.ContainsFunc(append([]string{u.FragmentPath}, u.DropInPaths...), func(path string) bool { return state(path) != world.Real })
	return u
}

func (r planReader) hasChanged() bool {
	return r.host != nil && (r.host.Files != nil || r.host.Program != "" || len(r.host.Units)+len(r.host.Masked) > 0)
}

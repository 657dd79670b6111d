package systemd

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// probeFile is a file as a probe writes it.
type probeFile struct {
	path, text string
	attr       conn.Attr
	isPrivate  bool // it is new, and has mode 0600 only because its content is sensitive
	isDraft    bool // the task writes more than text, or something else
}

// stagingHost keeps written files in memory, and answers reads as if the host had them. It neither makes directories,
// which probe.sh does, nor reloads systemd or enables a unit.
type stagingHost struct {
	conn.Host
	reader conn.Reader // of the same host
	files  []probeFile
}

func (h *stagingHost) find(file string) int {
	return slices.IndexFunc(h.files, func(f probeFile) bool { return f.path == file })
}

func (h *stagingHost) stage(f probeFile) {
	if i := h.find(f.path); i >= 0 {
		h.files[i].text, h.files[i].attr, h.files[i].isDraft = f.text, f.attr, f.isDraft
		return
	}
	h.files = append(h.files, f)
}

func (f probeFile) info() conn.Info {
	return conn.Info{Path: f.path, Mode: f.attr.Mode, Size: int64(len(f.text)), Owner: f.attr.Owner, Group: f.attr.Group}
}

func (h *stagingHost) Glance(ctx context.Context, all []*conn.Glance) {
	conn.LookAt(ctx, h.reader, all...)
	for _, g := range all {
		switch i := h.find(g.Path); {
		case g.What == conn.ReadDir:
			h.listStaged(g)
		case i < 0:
		case g.What == conn.Stat:
			g.Info, g.Err = h.files[i].info(), nil
		default:
			g.Data, g.Err = []byte(h.files[i].text), nil
		}
	}
}

// listStaged adds the new files to the listing of a directory.
func (h *stagingHost) listStaged(dir *conn.Glance) {
	if dir.Err != nil && !errors.Is(dir.Err, fs.ErrNotExist) {
		return
	}
	infos := slices.Clone(dir.Infos)
	for _, f := range h.files {
		isListed := slices.ContainsFunc(infos, func(i conn.Info) bool { return i.Path == f.path })
		if path.Dir(f.path) == dir.Path && !isListed {
			infos, dir.Err = append(infos, f.info()), nil
		}
	}
	slices.SortFunc(infos, func(a, b conn.Info) int { return strings.Compare(a.Path, b.Path) })
	dir.Infos = infos
}

func (h *stagingHost) glance(ctx context.Context, what conn.GlanceKind, file string) conn.Glance {
	g := conn.Glance{What: what, Path: file}
	h.Glance(ctx, []*conn.Glance{&g})
	return g
}

func (h *stagingHost) ReadFile(ctx context.Context, file string) ([]byte, error) {
	g := h.glance(ctx, conn.ReadFile, file)
	return g.Data, g.Err
}

func (h *stagingHost) Stat(ctx context.Context, file string) (conn.Info, error) {
	g := h.glance(ctx, conn.Stat, file)
	return g.Info, g.Err
}

func (h *stagingHost) ReadDir(ctx context.Context, dir string) ([]conn.Info, error) {
	g := h.glance(ctx, conn.ReadDir, dir)
	return g.Infos, g.Err
}

func (h *stagingHost) Query(ctx context.Context, c conn.Command) (conn.Result, error) {
	return h.reader.Query(ctx, c)
}

func (h *stagingHost) Unit(ctx context.Context, name string) (conn.Unit, error) {
	u, err := h.reader.Unit(ctx, name)
	u.Planned = u.Planned || len(h.files) > 0 // so its files count, and not what systemd has read
	if own := "/etc/systemd/system/" + name; h.find(own) >= 0 {
		u.FragmentPath = own
	}
	return u, err
}

func (h *stagingHost) WriteFile(_ context.Context, file string, f conn.File) error {
	text, err := io.ReadAll(f.Content)
	h.stage(probeFile{path: file, text: string(text), attr: f.Attr})
	return err
}

func (*stagingHost) Mkdir(context.Context, string, conn.Attr) error { return nil }

func (h *stagingHost) Units() conn.Units { return untouchedUnits{h.Host.Units()} }

type untouchedUnits struct{ conn.Units }

func (untouchedUnits) Reload(context.Context) error         { return nil }
func (untouchedUnits) Enable(context.Context, string) error { return nil }

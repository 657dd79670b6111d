package unitfiles

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/source"
)

// quadletDirs are where Quadlet looks for the files of the system, in the order of their precedence.
var quadletDirs = []string{"/run/containers/systemd", "/etc/containers/systemd", "/usr/share/containers/systemd"}

// FindQuadletSource returns the .container file of a unit file with this text; "" if Quadlet has not generated it.
func FindQuadletSource(unitFile, text string) string {
	if source := findSourcePath(text); IsGenerated(unitFile) && path.Ext(source) == ".container" {
		return source
	}
	return ""
}

// quadletReference matches a key whose value begins with the name of another file of Quadlet.
var quadletReference = lazyregexp.New(`(?m)^[ \t]*\w+[ \t]*=[ \t]*(?:.*,(?:source|src)=)?([\w@.-]+\.(?:volume|network|image|build|pod))(?:[:,\s]|$)`)

// ReadQuadletFiles returns a .container file, the files beside it that it refers to, and its drop-ins in the order in
// which they take effect. Missing files are left out.
func ReadQuadletFiles(ctx context.Context, r conn.Reader, containerFile string) ([]source.File, error) {
	main := conn.Glance{What: conn.ReadFile, Path: containerFile}
	var listings []*conn.Glance
	for _, name := range []string{path.Base(containerFile) + ".d", "container.d"} {
		for _, dir := range lists.AppendNew(slices.Clone(quadletDirs), path.Dir(containerFile)) {
			listings = append(listings, &conn.Glance{What: conn.ReadDir, Path: path.Join(dir, name)})
		}
	}
	conn.LookAt(ctx, r, append(slices.Clone(listings), &main)...)

	dropins := map[string]string{}
	for _, g := range listings {
		if g.Err != nil && !errors.Is(g.Err, fs.ErrNotExist) {
			return nil, fmt.Errorf("%s: %w", g.Path, g.Err)
		}
		for _, info := range g.Infos {
			if name := path.Base(info.Path); path.Ext(name) == ".conf" && dropins[name] == "" {
				dropins[name] = info.Path
			}
		}
	}
	var paths []string
	for _, reference := range quadletReference.FindAllStringSubmatch(string(main.Data), -1) {
		paths = lists.AppendNew(paths, path.Join(path.Dir(containerFile), reference[1]))
	}
	others := lists.Map(append(paths, SortedByName(dropins)...), func(p string) *conn.Glance {
		return &conn.Glance{What: conn.ReadFile, Path: p}
	})
	if len(others) > 0 {
		conn.LookAt(ctx, r, others...)
	}

	var files []source.File
	for _, g := range append([]*conn.Glance{&main}, others...) {
		switch {
		case errors.Is(g.Err, fs.ErrNotExist):
		case g.Err != nil:
			return nil, fmt.Errorf("%s: %w", g.Path, g.Err)
		default:
			files = append(files, source.File{Path: g.Path, Text: string(g.Data)})
		}
	}
	return files, nil
}

package undo

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/data/provenance"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
)

// A restore point has whole files, and not the edits of one task. So the way back also undoes what a site's
// tasks or a called playbook have written there, and it does not have to understand a file that an edit has broken.

func pathsOf(files []provenance.SettingsFile) []string {
	return lists.Map(files, func(f provenance.SettingsFile) string { return f.Path })
}

// readSettingsFiles reads all files that a restore may edit.
func readSettingsFiles(ctx context.Context, l engine.Look, c *etcdunit.Configuration) ([]provenance.SettingsFile, error) {
	used, err := c.Files(ctx)
	if err != nil {
		return nil, err
	}
	var files []provenance.SettingsFile
	for _, f := range used {
		if !f.Packaged && f.Path != etcdunit.MaskPath(l.Cluster.Unit) {
			files = append(files, provenance.SettingsFile{Path: f.Path, Exists: f.Exists, Content: []byte(f.Before), Attr: attrOf(f.Info)})
		}
	}
	more, err := listDropins(ctx, l)
	if err != nil {
		return nil, err
	}
	if l.Cluster.EnvFile != "" {
		more = append(more, l.Cluster.EnvFile)
	}
	unused, err := readFiles(ctx, l, c, lists.Without(more, pathsOf(files)...))
	return append(files, unused...), err
}

// rereadSettingsFiles reads the files of a restore point as they are now, and the drop-ins that were added since.
func rereadSettingsFiles(ctx context.Context, l engine.Look, c *etcdunit.Configuration, p provenance.RestorePoint) ([]provenance.SettingsFile, error) {
	dropins, err := listDropins(ctx, l)
	if err != nil {
		return nil, err
	}
	return readFiles(ctx, l, c, lists.Union(pathsOf(p.Files), dropins))
}

// listDropins returns the unit's drop-ins in /etc, without the mask.
func listDropins(ctx context.Context, l engine.Look) (paths []string, err error) {
	mask := etcdunit.MaskPath(l.Cluster.Unit)
	entries, err := l.Host.ReadDir(ctx, path.Dir(mask))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if path.Ext(e.Path) == ".conf" && e.Path != mask {
			paths = append(paths, e.Path)
		}
	}
	return paths, err
}

// readFiles reads through c, which has the manifest of a static pod under its own name while it is parked.
func readFiles(ctx context.Context, l engine.Look, c *etcdunit.Configuration, paths []string) (files []provenance.SettingsFile, err error) {
	for _, stat := range pathstate.StatAll(ctx, l.Host, paths...) {
		if stat.Err != nil && !errors.Is(stat.Err, fs.ErrNotExist) {
			return nil, stat.Err
		}
		content, err := c.ReadFile(ctx, stat.Path)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		files = append(files, provenance.SettingsFile{Path: stat.Path, Exists: err == nil, Content: content, Attr: attrOf(stat.Info)})
	}
	return files, nil
}

func attrOf(i conn.Info) conn.Attr {
	if i.IsLink() { // its mode is not that of the file
		return conn.Attr{Mode: 0o644}
	}
	return conn.Attr{Mode: i.Mode.Perm(), Owner: i.Owner, Group: i.Group}
}

// findFile returns the file with this path. A file that is not listed does not exist.
func findFile(files []provenance.SettingsFile, p string) provenance.SettingsFile {
	if i := slices.IndexFunc(files, func(f provenance.SettingsFile) bool { return f.Path == p }); i >= 0 {
		return files[i]
	}
	return provenance.SettingsFile{Path: p}
}

// listDiffering returns the paths of the files that were changed, created or removed.
func listDiffering(saved, now []provenance.SettingsFile) []string {
	return lists.Filter(lists.Union(pathsOf(saved), pathsOf(now)), func(p string) bool {
		before, after := findFile(saved, p), findFile(now, p)
		return before.Exists != after.Exists || !bytes.Equal(before.Content, after.Content)
	})
}

// putBack puts the original back, or removes the file if it did not exist.
func putBack(ctx context.Context, h engine.Hands, f provenance.SettingsFile) error {
	if !f.Exists {
		return pathstate.Remove(ctx, h.Host, f.Path)
	}
	return etcdunit.PutBack(ctx, h.Host, h.Cluster.Unit, f.Original, f.Path, string(f.Content), f.Attr)
}

// Package overlay shows a host's files with edits that are not written yet. It must not know what the files say.
package overlay

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// Cache is a host that is asked for each file only once: a configuration is read
// again after each edit.
type Cache struct {
	conn.Reader
	mu     sync.Mutex // a script may read several files at once
	common map[lookup]*conn.Glance
	memory *conn.Memory // of queries
}

type lookup struct {
	what conn.GlanceKind
	path string
}

// NewCache returns a Cache that has read nothing yet.
func NewCache(r conn.Reader) *Cache {
	return &Cache{Reader: r, common: map[lookup]*conn.Glance{}, memory: conn.Remember(r)}
}

// Query asks the host once for what is brief, such as an engine's answer about an image.
func (f *Cache) Query(ctx context.Context, c conn.Command) (conn.Result, error) {
	return f.memory.Query(ctx, c)
}

// Glance answers from the cache, and asks the host once for all that is missing.
func (f *Cache) Glance(ctx context.Context, all []*conn.Glance) {
	f.mu.Lock()
	defer f.mu.Unlock()
	var missing []*conn.Glance
	for _, g := range all {
		if at := (lookup{g.What, g.Path}); f.common[at] == nil {
			f.common[at] = &conn.Glance{What: g.What, Path: g.Path}
			missing = append(missing, f.common[at])
		}
	}
	if len(missing) > 0 {
		conn.LookAt(ctx, f.Reader, missing...)
	}
	for _, g := range all {
		*g = *f.common[lookup{g.What, g.Path}]
	}
	for _, g := range missing {
		if g.Err != nil && !errors.Is(g.Err, fs.ErrNotExist) {
			delete(f.common, lookup{g.What, g.Path}) // it may succeed the next time
		}
	}
}

func (f *Cache) ReadFile(ctx context.Context, path string) ([]byte, error) {
	g := conn.Glance{What: conn.ReadFile, Path: path}
	f.Glance(ctx, []*conn.Glance{&g})
	return g.Data, g.Err
}

func (f *Cache) Stat(ctx context.Context, path string) (conn.Info, error) {
	g := conn.Glance{What: conn.Stat, Path: path}
	f.Glance(ctx, []*conn.Glance{&g})
	return g.Info, g.Err
}

func (f *Cache) ReadDir(ctx context.Context, path string) ([]conn.Info, error) {
	g := conn.Glance{What: conn.ReadDir, Path: path}
	f.Glance(ctx, []*conn.Glance{&g})
	return g.Infos, g.Err
}

// Assume makes the cache answer with this file, whatever the host has at its path.
func (f *Cache) Assume(path, text string, info conn.Info) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.common[lookup{conn.ReadFile, path}] = &conn.Glance{What: conn.ReadFile, Path: path, Data: []byte(text)}
	f.common[lookup{conn.Stat, path}] = &conn.Glance{What: conn.Stat, Path: path, Info: info}
}

// With returns the host with other texts of these files, by their paths.
func (f *Cache) With(edits map[string]string) *Edited { return &Edited{Cache: f, edits: edits} }

// Edited is a host whose files have been edited. It notes which files are read.
type Edited struct {
	*Cache
	edits map[string]string
	read  []string
}

// Glance answers from the edits, and for all other files from the host.
func (f *Edited) Glance(ctx context.Context, all []*conn.Glance) {
	f.Cache.Glance(ctx, all)
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, g := range all {
		text, edited := f.edits[g.Path]
		switch {
		case edited && g.What == conn.ReadFile:
			g.Data, g.Err = []byte(text), nil
		case edited && g.What == conn.Stat:
			if g.Err != nil {
				g.Info, g.Err = conn.Info{Path: g.Path, Mode: 0o644}, nil
			}
			g.Info.Size = int64(len(text))
		case g.What == conn.ReadDir && strings.HasSuffix(g.Path, ".d"):
			f.addNewDropins(g)
		}
		if g.What == conn.ReadFile && g.Err == nil && !slices.Contains(f.read, g.Path) {
			f.read = append(f.read, g.Path)
		}
	}
}

// addNewDropins adds the files that the edits create to the listing of a directory of drop-ins.
func (f *Edited) addNewDropins(listing *conn.Glance) {
	if listing.Err != nil && !errors.Is(listing.Err, fs.ErrNotExist) {
		return
	}
	for file := range f.edits {
		isListed := slices.ContainsFunc(listing.Infos, func(i conn.Info) bool { return i.Path == file })
		if path.Dir(file) == listing.Path && !isListed {
			listing.Infos = append(slices.Clone(listing.Infos), conn.Info{Path: file, Mode: 0o644})
			listing.Err = nil
		}
	}
}

func (f *Edited) ReadFile(ctx context.Context, path string) ([]byte, error) {
	g := conn.Glance{What: conn.ReadFile, Path: path}
	f.Glance(ctx, []*conn.Glance{&g})
	return g.Data, g.Err
}

func (f *Edited) Stat(ctx context.Context, path string) (conn.Info, error) {
	g := conn.Glance{What: conn.Stat, Path: path}
	f.Glance(ctx, []*conn.Glance{&g})
	return g.Info, g.Err
}

// Paths returns the files that were read, in that order.
func (f *Edited) Paths() []string { return f.read }

// Unnoted returns a host with the same files, whose reads do not appear in Paths.
func Unnoted(host conn.Reader) conn.Reader {
	if f, ok := host.(*Edited); ok {
		return f.With(f.edits)
	}
	return host
}

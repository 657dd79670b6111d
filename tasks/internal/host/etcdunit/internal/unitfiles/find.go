package unitfiles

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
)

// unitDirs are the directories with unit files, in the order of their precedence.
var unitDirs = []string{"/etc/systemd/system", "/run/systemd/system", "/usr/local/lib/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system"}

// Reads returns reads of all places of a unit's files: first at those where a unit file can
// be, in the order of their precedence, then at the directories of drop-ins.
func Reads(u conn.Unit, unit string) (reads []*conn.Glance, fragments int) {
	names := []string{unit}
	if prefix, _, instance := strings.Cut(unit, "@"); instance {
		names = append(names, prefix+"@.service")
	}
	if u.FragmentPath != "" {
		reads = append(reads, &conn.Glance{What: conn.ReadFile, Path: u.FragmentPath})
	}
	for _, name := range names {
		for _, dir := range unitDirs {
			reads = append(reads, &conn.Glance{What: conn.ReadFile, Path: path.Join(dir, name)})
		}
	}
	fragments = len(reads)
	for _, name := range names {
		for _, dir := range unitDirs {
			reads = append(reads, &conn.Glance{What: conn.ReadDir, Path: path.Join(dir, name+".d")})
		}
	}
	return reads, fragments
}

// Find returns the unit file and the drop-ins in the order in which they take
// effect: those that systemd has read, and those that it will read after a reload. u is
// the unit in systemd. It may be masked: then the result is what unmasking it brings back.
// Without a unit file, the result is the drop-ins that one would have.
func Find(ctx context.Context, r conn.Reader, u conn.Unit, unit string) ([]string, error) {
	reads, fragments := Reads(u, unit)
	conn.LookAt(ctx, r, reads...)
	fragment, dropins := "", map[string]string{}
	for i, g := range reads {
		switch {
		case errors.Is(g.Err, fs.ErrNotExist):
		case g.Path == u.FragmentPath && errors.Is(g.Err, engine.ErrImagined): // it exists, but the plan may rewrite it
			fragment = g.Path
		case u.Planned && errors.Is(g.Err, engine.ErrImagined): // the unit has the drop-ins of the plan
		case i >= fragments && g.Err != nil:
			return nil, g.Err
		case i >= fragments:
			for _, info := range g.Infos {
				if name := path.Base(info.Path); strings.HasSuffix(name, ".conf") && dropins[name] == "" {
					dropins[name] = info.Path
				}
			}
		case fragment == "" && g.Err == nil && len(g.Data) > 0: // a mask is empty or a link to /dev/null
			fragment = g.Path
		}
	}
	for _, p := range u.DropInPaths { // also those for a group of units
		if _, err := r.Stat(ctx, p); dropins[path.Base(p)] == "" && (err == nil || errors.Is(err, engine.ErrImagined)) {
			dropins[path.Base(p)] = p
		}
	}
	if fragment == "" {
		return SortedByName(dropins), nil
	}
	return append([]string{fragment}, SortedByName(dropins)...), nil
}

// SortedByName returns the paths of drop-ins in the order in which they take effect.
func SortedByName(dropins map[string]string) []string {
	return slices.SortedFunc(maps.Values(dropins), func(a, b string) int { return strings.Compare(path.Base(a), path.Base(b)) })
}

// IsDropin reports whether a file is in a directory of drop-ins.
func IsDropin(file string) bool { return strings.HasSuffix(path.Dir(file), ".d") }

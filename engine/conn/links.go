package conn

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"strings"
)

// ErrForeignLink says that a user's symbolic link leads to what belongs to another user. Its owner
// could have made it to direct a change by root elsewhere.
var ErrForeignLink = errors.New("the link is not followed")

// maxLinks is how many symbolic links one path may lead through, as in Linux.
const maxLinks = 40

// IsLink reports whether the file is a symbolic link.
func (i Info) IsLink() bool { return i.Mode&fs.ModeSymlink != 0 }

// Follow is Stat of what the symbolic link p leads to; for any other file it is Stat. For a link, the
// Path of the result is the real one, also if the error wraps fs.ErrNotExist or ErrForeignLink.
//
// A link must belong to root, or to the owner of what it leads to. If that does not exist, its
// nearest existing folder counts.
func Follow(ctx context.Context, r Reader, p string) (Info, error) {
	first, err := r.Stat(ctx, p)
	if err != nil || !first.IsLink() {
		return first, err
	}
	way, err := walk(ctx, r, p)
	if err != nil {
		return Info{}, err
	}
	for _, link := range way.links {
		if last := way.last; link.Owner != "root" && last.Owner != "" && link.Owner != last.Owner {
			return Info{Path: way.real}, fmt.Errorf("%w: %s belongs to %s, but its target %s belongs to %s; if the link is right, run on %s: chown -h root %s",
				ErrForeignLink, link.Path, link.Owner, last.Path, last.Owner, r.Name(), link.Path)
		}
	}
	found, err := r.Stat(ctx, way.real)
	found.Path = way.real
	return found, err
}

// Resolve returns p without symbolic links. It need not exist.
func Resolve(ctx context.Context, r Reader, p string) (string, error) {
	way, err := walk(ctx, r, p)
	return way.real, err
}

// way is how a path leads to its file.
type way struct {
	real  string // the path without symbolic links
	links []Info // on the way, in order
	last  Info   // of the real path, or else of its nearest folder that exists
}

// walk follows the links in p. Each of them takes two round trips to the host.
func walk(ctx context.Context, r Reader, p string) (w way, err error) {
	for len(w.links) <= maxLinks {
		w.real = p
		if w.last, err = lastOnPath(ctx, r, p); err != nil || !w.last.IsLink() {
			return w, err
		}
		link := w.last
		target, err := readLink(ctx, r, link.Path)
		if err != nil {
			return w, err
		}
		if !path.IsAbs(target) {
			target = path.Join(path.Dir(link.Path), target)
		}
		p, w.links = path.Join(target, strings.TrimPrefix(p, link.Path)), append(w.links, link)
	}
	return w, fmt.Errorf("%s on %s: too many levels of symbolic links", w.links[0].Path, r.Name())
}

// lastOnPath describes the first symbolic link on the way to p, or else the last file that exists.
func lastOnPath(ctx context.Context, r Reader, p string) (last Info, err error) {
	all := GlancesTo(p)
	LookAt(ctx, r, all...)
	for _, g := range all {
		switch {
		case errors.Is(g.Err, fs.ErrNotExist):
			return last, nil
		case g.Err != nil && !g.Info.Mode.IsDir(): // of a directory that a plan changes, only that much is known
			return last, g.Err
		}
		if last = g.Info; last.IsLink() {
			break
		}
	}
	return last, nil
}

// GlancesTo returns a Stat for each folder on the way to the absolute path p, from the root on, and
// one for p.
func GlancesTo(p string) []*Glance {
	if p == "/" || !path.IsAbs(p) {
		return []*Glance{{What: Stat, Path: p}}
	}
	return append(GlancesTo(path.Dir(p)), &Glance{What: Stat, Path: p})
}

// readLink returns the text of a link. The path is relative to the root, where a program of a sandbox
// starts too.
func readLink(ctx context.Context, r Reader, link string) (string, error) {
	if IsLocalhost(r) {
		return os.Readlink(link)
	}
	result, err := r.Query(ctx, Command{Argv: []string{"readlink", "." + link}, Unaffected: true})
	if err == nil && result.ExitCode != 0 {
		err = fmt.Errorf("cannot read the symbolic link %s on %s: readlink exited with code %d", link, r.Name(), result.ExitCode)
	}
	return strings.TrimSuffix(string(result.Stdout), "\n"), err
}

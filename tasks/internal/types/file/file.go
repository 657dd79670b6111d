// Package file has the task types that work on a host's files: file, directory, move,
// remove, chown, stat, upload and download. It knows paths, modes, owners and inodes. It
// must not know how a host is reached, nor what the files are for, except that etcd may read
// one of them at its start. Begin reading at Directory, the simplest type.
package file

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strconv"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// Types lists the task types of this package.
func Types() []*engine.Type {
	return []*engine.Type{Chown(), Directory(), Download(), Move(), Remove(), Stat(), Upload(), linkType(), Write()}
}

type pathState = pathstate.State

// statPath reads the state of a path. A missing path is a state, not an error.
func statPath(ctx context.Context, r conn.Reader, path string) (pathState, error) {
	g := pathstate.StatAll(ctx, r, path)[0]
	return pathStateOf(g.Info, g.Err)
}

// statPaths reads the states of several paths in one round trip.
func statPaths(ctx context.Context, r conn.Reader, paths ...string) ([]pathState, error) {
	return pathstate.Read(ctx, r, pathStateOf, paths...)
}

// pathStateOf returns what is known of a path. In a plan, a file may be there whose size is not known
// yet, such as one that was uploaded: it has a path in spite of the error.
func pathStateOf(i conn.Info, err error) (pathState, error) {
	if errors.Is(err, engine.ErrImagined) && i.Path != "" {
		err = nil
	}
	return pathstate.Of(i, err)
}

// symlinkAbove returns the first parent of p that is a symbolic link, or "". A user who
// can replace the link could redirect the path. Links that lead to the member's data do not count.
func symlinkAbove(ctx context.Context, r conn.Reader, c engine.Cluster, p string) (string, error) {
	parts := strings.Split(strings.Trim(p, "/"), "/")
	var above []string
	for i := 1; i < len(parts); i++ {
		above = append(above, "/"+path.Join(parts[:i]...))
	}
	for _, g := range pathstate.StatAll(ctx, r, above...) {
		switch s, err := pathStateOf(g.Info, g.Err); {
		case err != nil:
			return "", err
		case !s.Exists:
			return "", nil
		case s.IsLink() && leadsToData(c, g.Path):
			if _, err := followPath(ctx, r, g.Path); err != nil {
				return "", err
			}
		case s.IsLink():
			return g.Path, nil
		}
	}
	return "", nil
}

// parseMode parses four octal digits. It returns 0 for nil, which leaves the mode unchanged.
func parseMode(mode *string) fs.FileMode {
	n, err := strconv.ParseUint(plans.ValueOr(mode, "0"), 8, 12)
	if err != nil {
		return 0 // the argument's kind was checked before
	}
	m := fs.FileMode(n & 0o777)
	for bit, f := range map[uint64]fs.FileMode{0o4000: fs.ModeSetuid, 0o2000: fs.ModeSetgid, 0o1000: fs.ModeSticky} {
		if n&bit != 0 {
			m |= f
		}
	}
	return m
}

const permissions = fs.ModePerm | fs.ModeSetuid | fs.ModeSetgid | fs.ModeSticky

// compareAttrs lists the attributes that differ from the wanted ones; nil stands for any.
func compareAttrs(ctx context.Context, r conn.Reader, s pathState, mode, owner, group *string) (mismatch []string) {
	if mode != nil && s.Mode&permissions != parseMode(mode) {
		mismatch = append(mismatch, fmt.Sprintf("mode %04o -> %s", chmodBits(s.Mode), *mode))
	}
	who := readOwners(ctx, r, plans.ValueOr(owner, ""), plans.ValueOr(group, ""))
	if !who.isUser(s.Owner, plans.ValueOr(owner, "")) {
		mismatch = append(mismatch, "owner "+s.Owner+" -> "+*owner)
	}
	if !who.isGroup(s.Group, plans.ValueOr(group, "")) {
		mismatch = append(mismatch, "group "+s.Group+" -> "+*group)
	}
	return mismatch
}

// owners compares owners by name, and by decimal ID with the host's user and group lists.
type owners struct{ users, groups string }

// readOwners reads the host's lists of users and groups if one of want is a decimal ID. A
// host without these lists (a sandbox) reports IDs only.
func readOwners(ctx context.Context, r conn.Reader, want ...string) owners {
	for _, w := range want {
		if _, err := strconv.ParseUint(w, 10, 32); err == nil {
			users, _ := r.ReadFile(ctx, "/etc/passwd") // if it is missing, names are compared as text: see isUser
			groups, _ := r.ReadFile(ctx, "/etc/group")
			return owners{string(users), string(groups)}
		}
	}
	return owners{}
}

func (o owners) isUser(have, want string) bool  { return sameID(o.users, have, want) }
func (o owners) isGroup(have, want string) bool { return sameID(o.groups, have, want) }

// sameID reports whether want is the same user or group as have. want is a name, a
// decimal ID, or "" for any. list has the format of /etc/passwd and /etc/group:
// name:password:id:….
func sameID(list, have, want string) bool {
	if want == "" || have == want {
		return true
	}
	for line := range strings.Lines(list) {
		if f := strings.Split(strings.TrimSpace(line), ":"); len(f) > 2 && f[0] == have && f[2] == want {
			return true
		}
	}
	return false
}

// atPath returns the Footprint of a type that changes the one file that its arguments name.
func atPath[A, S any](path func(A) string) func(context.Context, engine.Look, A, S) engine.Footprint {
	return func(_ context.Context, _ engine.Look, a A, _ S) engine.Footprint {
		return plans.OwnerFootprint(path(a))
	}
}

// guardTarget checks that a file can be put at p, whose state is s.
func guardTarget(p string, s, parent pathState) (v world.Verdict) {
	if parent.Looked {
		v.Checks = append(v.Checks, plans.Check("directory-exists", parent.Exists && parent.Mode.IsDir(),
			"create it first with a task of type directory", "%q %s", path.Dir(p), parent.Describe()))
	}
	if s.Exists {
		v.Checks = append(v.Checks, plans.Check("is-file", s.Mode.IsRegular(), "use another path", "%q is %s", p, s.Kind()))
	}
	return v
}

// chmodBits returns the permission bits as chmod writes them.
func chmodBits(m fs.FileMode) uint32 {
	n := uint32(m.Perm())
	for bit, f := range map[uint32]fs.FileMode{0o4000: fs.ModeSetuid, 0o2000: fs.ModeSetgid, 0o1000: fs.ModeSticky} {
		if m&f != 0 {
			n |= bit
		}
	}
	return n
}

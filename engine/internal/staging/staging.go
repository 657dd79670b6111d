// Package staging finds and removes the staged copies of a run. It knows which changes the run has begun, and asks
// their types what these have left on the hosts. It must not know what a copy is, nor when it is removed: package runs
// decides that.
//
// Nothing about the copies is recorded but the intents of the changes, which are on disk before the first byte is
// sent. So they are found after any kill, and for the runs of any release.
package staging

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"sync"
	"syscall"

	"github.com/zclconf/go-cty/cty"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
	"github.com/etcdplay/etcdplay/engine/lists"
)

// Run is what Find needs to know of a run.
type Run struct {
	Sent  []history.Sent
	Types []*engine.Type
	// Look connects to a host. The error wraps ErrNoHost if the inventory does not have it.
	Look func(ctx context.Context, host string) (engine.Look, error)
}

// ErrNoHost says that a host has left the inventory, so that its copies are out of reach.
var ErrNoHost = errors.New("the host is not in the inventory any more")

// Copy is a staged copy that exists.
type Copy struct {
	engine.StagedCopy
	Host  string
	isDir bool
	// isRest says that no argument of its task names it or any other copy, so that no later task relies on it.
	isRest bool
	// WhyKept is set by Found.Divide: the source is not seen.
	WhyKept error
}

// Found is what the hosts have of a run.
type Found struct {
	Copies []Copy           // by host, and there in the order in which they may be removed
	Unread map[string]error // by host

	changes []change // as Run.Sent
}

// change is an attempt at a change, and what its type says that it has staged.
type change struct {
	history.Sent
	typ    *engine.Type // nil if this program lacks it
	args   cty.Value    // cty.NilVal if they cannot be decoded
	staged []engine.StagedCopy
}

// paths returns the paths among the arguments.
func (c change) paths() []string {
	if c.typ == nil || c.args == cty.NilVal {
		return nil
	}
	recorded := *c.typ // the run journal may have fewer arguments
	recorded.Args = lists.Filter(c.typ.Args, func(a engine.Arg) bool { return c.args.Type().HasAttribute(a.Name) })
	return evaluate.TextsOfKind(&recorded, c.args, engine.AbsPath)
}

func (c change) hasStaged(p string) bool {
	return slices.ContainsFunc(c.staged, func(s engine.StagedCopy) bool { return s.Path == p })
}

// isStaging reports whether a staged copy is what the task is for.
func (c change) isStaging() bool { return slices.ContainsFunc(c.paths(), c.hasStaged) }

// Find reads the hosts in parallel. It contacts only those on which a task may have staged something.
func Find(ctx context.Context, r Run) Found {
	found := Found{Unread: map[string]error{}}
	byHost := map[string][]*change{}
	found.changes = make([]change, len(r.Sent))
	for i, sent := range r.Sent {
		c := &found.changes[i]
		c.Sent = sent
		if typ := lists.Find(r.Types, func(t *engine.Type) bool { return t.Name == sent.Type }); typ != nil {
			c.typ = *typ
		}
		if args, err := sent.Args.Decode(); err == nil && args.Type().IsObjectType() && !args.IsNull() {
			c.args = args
		}
		if c.typ != nil && c.typ.Stages() && c.Host != "" && c.args != cty.NilVal {
			byHost[c.Host] = append(byHost[c.Host], c)
		}
	}
	hosts := slices.Sorted(maps.Keys(byHost))
	copies, errs := make([][]Copy, len(hosts)), make([]error, len(hosts))
	var reading sync.WaitGroup
	for i, host := range hosts {
		reading.Go(func() { copies[i], errs[i] = r.findOnHost(ctx, host, byHost[host]) })
	}
	reading.Wait()
	for i, host := range hosts {
		if errs[i] != nil && !errors.Is(errs[i], ErrNoHost) {
			found.Unread[host] = errs[i]
		}
	}
	found.Copies = slices.Concat(copies...)
	return found
}

// findOnHost sets what each change has staged, and returns the copies that exist, those of the last change first.
func (r Run) findOnHost(ctx context.Context, host string, changes []*change) ([]Copy, error) {
	l, err := r.Look(ctx, host)
	if err != nil {
		return nil, err
	}
	var candidates []Copy
	for _, c := range slices.Backward(changes) {
		state, _ := c.typ.State(c.State) // a masked secret may have spoilt it; the type then knows less
		if c.staged, err = c.typ.ListStaged(ctx, l, c.args, state); err != nil {
			return nil, err
		}
		for _, s := range c.staged {
			if !path.IsAbs(s.Path) || path.Clean(s.Path) != s.Path || s.Path == "/" {
				return nil, fmt.Errorf("the task type %s names %q as a staged copy, which is not an absolute path in its shortest form", c.Type, s.Path)
			}
			if !slices.ContainsFunc(candidates, func(other Copy) bool { return other.Path == s.Path }) {
				begun := Copy{Path: s.Path + removalEnding(l.RunID), Host: host, isRest: true}
				candidates = append(candidates, begun, Copy{StagedCopy: s, Host: host, isRest: !c.isStaging()})
			}
		}
	}
	return keepExisting(ctx, l.Host, candidates)
}

func keepExisting(ctx context.Context, r conn.Reader, candidates []Copy) (existing []Copy, err error) {
	stats := lists.Map(candidates, func(c Copy) *conn.Glance { return &conn.Glance{What: conn.Stat, Path: c.Path} })
	if len(stats) > 0 {
		conn.LookAt(ctx, r, stats...)
	}
	for i, stat := range stats {
		switch {
		case errors.Is(stat.Err, fs.ErrNotExist), errors.Is(stat.Err, syscall.ENOTDIR), errors.Is(stat.Err, syscall.ENAMETOOLONG):
		case stat.Err != nil:
			return nil, stat.Err
		default:
			candidates[i].isDir = stat.Info.Mode.IsDir()
			existing = append(existing, candidates[i])
		}
	}
	return existing, nil
}

// FindStart returns the index in Run.Sent of the first change that has staged a copy for later tasks; -1 if none has.
// isAllStaging reports that all changes since have only made, changed or removed staged copies. Without these copies,
// the hosts are then as they were before that change.
func (f Found) FindStart() (first int, isAllStaging bool) {
	first = slices.IndexFunc(f.changes, change.isStaging)
	if first < 0 {
		return first, false
	}
	return first, !slices.ContainsFunc(f.changes[first:], f.isOtherChange)
}

func (f Found) isOtherChange(c change) bool {
	switch {
	case c.HadNoEffect, c.isStaging(), evaluate.IsHook(c.Task):
		return false
	case c.typ == nil, c.typ.Opaque:
		return true
	case f.Unread[c.Host] != nil: // its paths cannot be judged
		return true
	}
	isElsewhere := func(p string) bool {
		return !slices.ContainsFunc(f.changes, func(other change) bool { return other.Host == c.Host && other.hasStaged(p) })
	}
	paths := c.paths()
	return len(paths) == 0 || slices.ContainsFunc(paths, isElsewhere)
}

// ListAtClose returns the copies that go when the run is closed. hasChanged says that something else than this run may
// have changed the cluster since.
func (f Found) ListAtClose(hasChanged bool) []Copy {
	if _, isAllStaging := f.FindStart(); isAllStaging && !hasChanged {
		return f.Copies
	}
	return lists.Filter(f.Copies, func(c Copy) bool { return !c.IsRollbackData })
}

// ListRests returns the copies that a run can do without although it does not go back.
func (f Found) ListRests() []Copy { return lists.Filter(f.Copies, Copy.IsRest) }

// IsRest reports whether the copy is among Found.ListRests.
func (c Copy) IsRest() bool { return c.isRest && !c.IsRollbackData }

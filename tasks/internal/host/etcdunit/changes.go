package etcdunit

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/etcdflags"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/source"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
	"github.com/etcdplay/etcdplay/tasks/internal/host/proc"
)

// Changes is how the next start of a unit differs from the etcd that runs.
type Changes struct {
	// Settings are the flags that get another value, or are added or removed, sorted.
	Settings []string `json:"settings,omitempty"`
	// Files were written after etcd started. They take the place of Settings where those of the
	// process cannot be seen: see Running.
	Files []string `json:"files,omitempty"`
	// Program says that the file of the running program was replaced or removed.
	Program bool `json:"program,omitempty"`
}

// Changes compares s with the etcd that the unit runs, whose main process is pid. What cannot be seen is no change.
func (s Start) Changes(ctx context.Context, r conn.Reader, pid int) (c Changes, err error) {
	p, err := s.readProcess(ctx, r, pid)
	if p == nil {
		return c, err
	}
	return s.compareWith(ctx, r, *p), nil
}

func (s Start) compareWith(ctx context.Context, r conn.Reader, p proc.Process) (c Changes) {
	c.Program = p.Program.Deleted && !p.Contained && !strings.HasPrefix(p.Program.Path, "/memfd:")
	if running, known := s.listRunning(p); known {
		c.Settings = s.differFrom(running)
		if s.mountsOtherData(ctx, r, p) {
			c.Settings = lists.Union(c.Settings, []string{"data-dir"})
		}
	} else if !p.Began.IsZero() {
		c.Files = writtenAfter(ctx, r, s.sources, p.Began)
	}
	return c
}

// mountsOtherData reports whether the next container would get another directory of the host than the one that runs.
func (s Start) mountsOtherData(ctx context.Context, r conn.Reader, p proc.Process) bool {
	next, why := s.DataDir()
	isComparable := s.container != nil && why == "" && p.DataDir() != ""
	return isComparable && p.DataDir() != next.Value && !s.isMountedFromHost(ctx, r, p.Database)
}

// differFrom returns the flags whose values are not those that run.
func (s Start) differFrom(running map[string]string) (flags []string) {
	for _, flag := range lists.Union(slices.Collect(maps.Keys(running)), s.Flags()) {
		if !etcdflags.IsKnown(flag) && !strings.HasPrefix(s.settings[flag].Name, "-") {
			continue // etcd ignores a variable that it does not know, but refuses such a flag
		}
		if strings.HasPrefix(flag, "initial-cluster") || strings.HasPrefix(flag, "discovery") {
			continue // a member with data does not read it
		}
		if set, why := s.Setting(flag); why == "" && set.Value != running[flag] && (set.Name != "" || s.ShowsAll()) {
			flags = append(flags, flag)
		}
	}
	return flags
}

// writtenAfter returns the files with settings that were written after a process began. One that
// is written within a second is taken for the work of the unit's own scripts.
func writtenAfter(ctx context.Context, r conn.Reader, sources []source.File, began time.Time) (files []string) {
	for _, g := range pathstate.StatAll(ctx, r, source.Paths(sources)...) {
		if g.Err == nil && g.Info.MTime.After(began.Add(time.Second)) {
			files = append(files, g.Path)
		}
	}
	return lists.Union(files)
}

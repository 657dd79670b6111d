package file

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/ptr"
)

// atPath returns the Footprint of a type that changes the one file that its arguments name.
func atPath[A, S any](path func(A) string) func(context.Context, engine.Look, A, S) engine.Footprint {
	return func(_ context.Context, _ engine.Look, a A, _ S) engine.Footprint { return engine.FootprintOf(path(a)) }
}

func footprintOfMove(_ context.Context, _ engine.Look, a moveArgs, s moveState) engine.Footprint {
	return engine.FootprintOf(a.paths(s.Inside))
}

// footprintOfDirectory has no folder for a directory that exists: its attributes are set from inside.
func footprintOfDirectory(_ context.Context, _ engine.Look, a directoryArgs, s directoryState) (f engine.Footprint) {
	dir := s.path(a)
	if dir == "" {
		return f
	}
	if s.Looked && !s.Exists {
		f.Folders = []string{dir}
	}
	f.Attrs = map[string]conn.Attr{dir: {Mode: parseMode(a.Mode), Owner: ptr.Or(a.Owner, ""), Group: ptr.Or(a.Group, "")}}
	return f
}

func footprintOfChown(_ context.Context, _ engine.Look, a chownArgs, _ chownState) engine.Footprint {
	f := engine.FootprintOf(a.Path)
	if a.Path != "" {
		f.Attrs = map[string]conn.Attr{a.Path: {Owner: a.Owner, Group: ptr.Or(a.Group, "")}}
	}
	return f
}

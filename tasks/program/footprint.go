package program

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/lists"
)

// footprint has the folders to which programs are sent. A package installs its files itself.
func footprint(_ context.Context, _ engine.Look, _ args, s state) engine.Footprint {
	return engine.FootprintOf(lists.Map(s.Items, func(i item) string { return i.File })...)
}

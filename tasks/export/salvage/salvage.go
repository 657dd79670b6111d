// Package salvage gives commands the names that they need for the salvage of a damaged data directory. The libraries in
// tasks/internal have the code and its comments. This package must not have code of its own.
package salvage

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/data/salvage"
)

type (
	Report  = salvage.Report
	Options = salvage.Options
)

var ErrInUse = salvage.ErrInUse

func ReportPath(snapshot string) string { return salvage.ReportPath(snapshot) }

func Run(ctx context.Context, l engine.Look, o salvage.Options) (salvage.Report, error) {
	return salvage.Run(ctx, l, o)
}

package program

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
)

// footprint has the folders to which programs are sent. A package installs its files itself.
func footprint(_ context.Context, _ engine.Look, _ args, s state) engine.Footprint {
	var files []string
	for _, i := range s.Items {
		files = append(files, i.File)
	}
	return engine.FootprintOf(files...)
}

package eval

import (
	"time"

	"github.com/etcdplay/etcdplay/engine/world"
)

// raised is the revision at which a restored cluster has to begin, so that no watcher has seen a higher one.
type raised struct {
	Revision int64 `cty:"revision"`
	Bump     int64 `cty:"bump"`
	Behind   int64 `cty:"behind"`
}

func raiseRevision(snapshot, highest int64, at time.Time) raised {
	revision := world.RaiseAbove(max(highest, snapshot), at)
	return raised{Revision: revision, Bump: revision - snapshot, Behind: highest - snapshot}
}

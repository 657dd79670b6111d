package operation

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine/runs"
)

// keepPlainBackups lets an installed timer, and a run that has begun with this very inventory, go on storing plain text
// in an S3 destination that names no key. Their operator has approved that under a release without encrypt = false:
// today, schedule and the plan refuse such a destination. past is nil for a new run.
func (b *Binding) keepPlainBackups(past *runs.Record) {
	hasBegun := past != nil && past.Inventory == b.Program.Inventory
	if !hasBegun && originOf(b.site) == nil {
		return
	}
	places := slices.Clone(b.Program.Cluster.Backups)
	for i, p := range places {
		if p.S3 != nil && !p.IsEncrypted() {
			places[i].SkipsEncryption = true
		}
	}
	b.Program.Cluster.Backups = places
}

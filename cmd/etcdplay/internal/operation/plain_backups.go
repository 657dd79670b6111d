package operation

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine"
)

// keepPlainBackups lets an installed timer, and a run that has begun with this very inventory, go on storing plain text
// in an S3 destination that names no key. Their operator has approved that under a release without encrypt = false:
// today, schedule and the plan refuse such a destination.
func (b *Binding) keepPlainBackups(c *engine.Cluster) {
	if !b.hasBegun && originOf(b.site) == nil {
		return
	}
	c.Backups = slices.Clone(c.Backups)
	for i, p := range c.Backups {
		if p.S3 != nil && !p.IsEncrypted() {
			c.Backups[i].SkipsEncryption = true
		}
	}
}

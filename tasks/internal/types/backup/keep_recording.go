package backup

import (
	"fmt"

	"github.com/etcdplay/etcdplay/engine/prose"
)

// describeSpared returns the end of a plan's summary, which says why a place keeps more backups than keep selects.
func describeSpared(spared []string) string {
	if len(spared) == 0 {
		return ""
	}
	return fmt.Sprintf("; recording_window keeps %s more than keep does", prose.Count(len(spared), "backup"))
}

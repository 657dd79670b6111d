package next

import (
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/internal/evaluate"
	"github.com/etcdplay/etcdplay/engine/internal/history"
)

// IsMoot reports whether a finished way back has made a failed cleanup task needless. A way back replaces the rescue tasks
// of its own playbook. It does not know what always tasks do, or the cleanup of a called playbook.
func IsMoot(state *history.State, p *engine.Program, address string) bool {
	if state.WayBack.State != history.WayBackDone {
		return false
	}
	isRescue := func(ph *engine.Phase) bool {
		return slices.ContainsFunc(ph.Rescue, func(t *engine.Task) bool { return t.Name == evaluate.TaskName(address) })
	}
	isOwnRescue := evaluate.CallPath(address) == "" && slices.ContainsFunc(p.Phases, isRescue)
	return isOwnRescue || evaluate.BelongsTo(address, []string{state.WayBack.Task})
}

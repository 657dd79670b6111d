package inspect

import (
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// Evidence returns what the unit and its process prove, for package quorum. name is the host's name, and api the
// inventory's. The caller adds what the peer port and the data show.
func (h *Host) Evidence(name string, api int) world.HostEvidence {
	cannotStart := h.NoUnit || h.Unit.LoadState == "masked" || h.Unit.Held
	onlyByDropin := !cannotStart && etcdunit.IsMasked(h.Unit)
	return world.HostEvidence{
		Host:      name,
		Looked:    true,
		Running:   !h.IsStopped(),
		Starting:  h.Unit.ActiveState == "activating",
		Failing:   h.Restarts(),
		Frozen:    api != 2 && h.IsFrozen(),
		Masked:    cannotStart || onlyByDropin,
		StaleMask: onlyByDropin && h.Unit.NeedDaemonReload,
	}
}

package evaluate

import (
	"errors"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/world"
)

// RisksMember reports whether a change leaves the cluster worse off if the run ends after it. memberUnit runs the
// member on its host.
func RisksMember(d engine.Deed, effect engine.Effect, memberUnit string) bool {
	state := d.StateOf(memberUnit)
	isRisky := slices.Contains([]engine.Purpose{engine.AddsMember, engine.RemovesMember, engine.MovesData, engine.RebootsHost}, d.Purpose)
	return isRisky || effect == engine.Destroy || state.Stops() || state == engine.UnitRestarted
}

// NeedsAbort reports whether err says that a resume would meet it again.
func NeedsAbort(err error) bool {
	if refusal, isRefusal := errors.AsType[*world.Refusal](err); isRefusal {
		return slices.ContainsFunc(refusal.Failed, func(c world.Check) bool { return c.NeedsAbort })
	}
	return errors.Is(err, engine.ErrNeedsAbort)
}

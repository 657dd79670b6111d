package restore

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/tasks/internal/format/renewal"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// chooseEdits derives all that is drawn from the token, which is new and the same on all hosts and for any resume. If
// the password or the old users change between two hosts, their digests differ, and the swap refuses.
func (a restoreArgs) chooseEdits(ctx context.Context, l engine.Look) (renewal.Edits, error) {
	e, err := a.ChooseEdits(ctx, l, a.Token)
	e.Index = uint64(plans.ValueOr(a.RaftIndex, 0))
	if a.RenewLeases {
		e.LeaseSeed = a.Token
	}
	return e, err
}

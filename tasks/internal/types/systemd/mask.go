package systemd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// hasUnreadMask reports whether a run has written its mask, and was killed before systemd read it. The next boot would.
func hasUnreadMask(ctx context.Context, r conn.Reader, unit string) (bool, error) {
	_, err := r.Stat(ctx, etcdunit.MaskPath(unit))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// maskUnit prevents any start of a unit, and stops it.
func maskUnit(ctx context.Context, h engine.Hands, a unitArgs, s unitState) error {
	if !s.Masked || (s.NeedReload && !s.Held) {
		if err := a.runner().Mask(ctx, h.Host, h.RunID); err != nil {
			return err
		}
	}
	if s.phase() == stopped {
		return nil
	}
	if !a.AllowDowntime {
		if refusal := h.GuardAgain(ctx); refusal != nil {
			return withdrawMask(ctx, h, a, s, refusal)
		}
	}
	return stopLeaderLast(ctx, h, a)
}

// withdrawMask removes the mask that was just written for a unit that may not be stopped after all, so
// that the member comes back after a reboot. It returns the refusal.
func withdrawMask(ctx context.Context, h engine.Hands, a unitArgs, before unitState, refusal error) error {
	if before.Masked {
		return engine.Definite(refusal)
	}
	now, err := observeUnit(ctx, h.Look, a)
	if err == nil {
		_, err = unmaskUnit(ctx, h, a, now)
	}
	if err != nil {
		return fmt.Errorf("%w; %s still runs, but its mask could not be removed: %w", refusal, a.Unit, err)
	}
	return engine.Definite(refusal)
}

// unmaskUnit removes the mask, and returns the state after that.
func unmaskUnit(ctx context.Context, h engine.Hands, a unitArgs, s unitState) (unitState, error) {
	u, err := a.runner().Unmask(ctx, h.Host, conn.Unit{Held: s.Held})
	return a.stateIn(h.Cluster, u), err
}

// whyOnlyMask is etcdunit.WhyOnlyMask in one text.
func whyOnlyMask(ctx context.Context, r conn.Reader, u conn.Unit, unit string) (string, error) {
	unmasked, err := etcdunit.Unmasked(ctx, r, u, unit)
	if why, cure := etcdunit.WhyOnlyMask(u, unmasked); err == nil && why != "" {
		return why + ". " + cure, nil
	}
	return "", err
}

// errMasked is the error for starting a masked unit, which systemd would silently skip.
func (s unitState) errMasked(unit string) error {
	return fmt.Errorf("%w: %s is masked. Check that no old data or configuration would come back with it, then unmask it first", engine.ErrDefinite, unit)
}

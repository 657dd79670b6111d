package systemd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lazyregexp"
	"github.com/etcdplay/etcdplay/engine/world"
)

// maskPath is the drop-in that masks a unit. systemctl mask replaces the unit file by
// a link instead: this fails if the file is in /etc, it drops the unit's ExecStop=,
// and in /run it does not survive a reboot. The name sorts after all drop-ins that
// could reset its condition.
func maskPath(unit string) string {
	return path.Join("/etc/systemd/system", unit+".d", world.MaskDropin)
}

// maskContent is the content of that drop-in: a condition that is never true.
func maskContent(run string) string {
	return fmt.Sprintf(`# Written by run %[1]s of etcdplay, so that nothing starts this unit: that run
# is not over yet, or has removed the member for good. Playbooks that add a member
# here remove this file. By hand: remove it, then systemctl daemon-reload.
[Unit]
ConditionPathExists=!/
`, run)
}

var maskedBy = lazyregexp.New(`Written by run (\S+) of etcdplay`)

// MaskedBy returns the run of this program that has masked the unit; "" if none has.
func MaskedBy(ctx context.Context, r conn.Reader, u conn.Unit) (run string, err error) {
	i := slices.IndexFunc(u.DropInPaths, func(p string) bool { return path.Base(p) == world.MaskDropin })
	if i < 0 {
		return "", nil
	}
	text, err := r.ReadFile(ctx, u.DropInPaths[i])
	if found := maskedBy.FindSubmatch(text); found != nil {
		return string(found[1]), nil
	}
	return "", err
}

// maskUnit prevents any start of a unit, and stops it.
func maskUnit(ctx context.Context, h engine.Hands, a unitArgs, s unitState) error {
	if !s.Masked || s.NeedReload && !s.Held {
		content, file := maskContent(h.RunID), maskPath(a.Unit)
		write := func() error {
			return h.Host.WriteFile(ctx, file, conn.TextFile(content, conn.Attr{Mode: dropinMode}))
		}
		err := write()
		if errors.Is(err, fs.ErrNotExist) { // the unit has no drop-ins yet
			if err = h.Host.Mkdir(ctx, path.Dir(file), conn.Attr{Mode: 0o755}); err == nil {
				err = write()
			}
		}
		if err != nil {
			return err
		}
		if err := enforceMask(ctx, h.Host.Units(), a.Unit); err != nil {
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
	h.Say("waiting until %s has stopped", a.Unit)
	return h.Host.Units().Stop(ctx, a.Unit)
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

// enforceMask makes a mask hold that has just been written. The file alone prevents the next boot
// from starting the unit, but not a timer, configuration management or a person, who would start a
// member with its old configuration over a data directory that is empty by now. Where possible,
// starts are put off until systemd has read the mask, which nothing has to wait for then: a
// member's new configuration may be there before, and be read in the same reload.
func enforceMask(ctx context.Context, units conn.Units, unit string) error {
	if holder, ok := units.(conn.Holder); ok {
		if err := holder.Hold(ctx, unit); !errors.Is(err, conn.ErrUnsupported) {
			return err
		}
	}
	return units.Reload(ctx)
}

// unmaskUnit removes the mask of this program, and one of systemctl mask, and returns the state
// after that. Removing the latter reloads systemd each time, which takes seconds on a busy host,
// and a member may be waiting to serve again.
func unmaskUnit(ctx context.Context, h engine.Hands, a unitArgs, s unitState) (unitState, error) {
	units := h.Host.Units()
	if err := h.Host.Remove(ctx, maskPath(a.Unit), false); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return unitState{}, err
	}
	if err := units.Reload(ctx); err != nil {
		return unitState{}, err
	}
	if holder, ok := units.(conn.Holder); ok && s.Held {
		if err := holder.Release(ctx, a.Unit); err != nil {
			return unitState{}, err
		}
	}
	if now, err := observeUnit(ctx, h.Look, a); err != nil || !now.Masked {
		return now, err
	}
	if err := errors.Join(units.Unmask(ctx, a.Unit, true), units.Unmask(ctx, a.Unit, false)); err != nil {
		return unitState{}, err
	}
	return observeUnit(ctx, h.Look, a)
}

// errMasked is the error for starting a masked unit, which systemd would silently skip.
func (s unitState) errMasked(unit string) error {
	return fmt.Errorf("%w: %s is masked. Check that no old data or configuration would come back with it, then unmask it first", engine.ErrDefinite, unit)
}

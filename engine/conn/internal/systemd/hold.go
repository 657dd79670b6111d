package systemd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/coreos/go-systemd/v22/dbus"
	godbus "github.com/godbus/dbus/v5"

	"github.com/etcdplay/etcdplay/engine/conn"
)

// A unit is held by another one that is still starting and is ordered before it: systemd puts off
// each start of the unit, whoever asks for it, until the other has started. Conflicts= would not
// do: a start in mode fail ignores it.

// holdName returns the name of the unit that holds another one.
func holdName(unit string) string {
	return "etcdplay-hold-" + strings.ReplaceAll(strings.TrimSuffix(unit, ".service"), "@", "-") + ".service"
}

// holdScript is what that unit does. If nothing has released the unit by then, systemd reads its
// files before a start that was put off goes on.
const holdScript = "sleep 2; until systemctl daemon-reload; do sleep 1; done"

// Hold implements conn.Holder.
func (b *Bus) Hold(ctx context.Context, unit string) error {
	c, err := b.ensureConnected(ctx)
	if err != nil {
		return err
	}
	release, err := b.takeTurn(ctx)
	if err != nil {
		return err
	}
	defer release()
	b.held.Store(unit, true)
	_, err = c.StartTransientUnitContext(ctx, holdName(unit), "fail", []dbus.Property{
		dbus.PropDescription("etcdplay: put off starts of " + unit + " until its files are read"),
		dbus.PropType("oneshot"),
		dbus.PropBefore(unit),
		dbus.PropExecStart([]string{"/bin/sh", "-c", holdScript}, false),
		{Name: "DefaultDependencies", Value: godbus.MakeVariant(false)},
	}, nil)
	if _, ok := errors.AsType[godbus.Error](err); ok {
		if held, herr := isHeld(ctx, c, unit); herr == nil && held { // the answer to an earlier call was lost
			return nil
		}
		return fmt.Errorf("%w: hold %s: %w", conn.ErrUnsupported, unit, err)
	}
	return callError(unit, err)
}

// Release implements conn.Holder.
func (b *Bus) Release(ctx context.Context, unit string) error {
	err := b.Stop(ctx, holdName(unit))
	if errors.Is(err, conn.ErrNoUnit) {
		return nil // it has ended by itself
	}
	if err != nil {
		return err
	}
	c, err := b.ensureConnected(ctx)
	if err == nil {
		b.resetFailed(ctx, c, holdName(unit)) // else it stays in the list of failed units
	}
	return err
}

// isHeld reports whether the unit that holds another one is still starting.
func isHeld(ctx context.Context, c *dbus.Conn, unit string) (bool, error) {
	state, err := c.GetUnitPropertyContext(ctx, holdName(unit), "ActiveState")
	if err != nil {
		return false, callError(unit, err)
	}
	return state.Value.Value() == "activating", nil
}

// mayBeHeld reports whether a unit with these properties is ordered after one that holds it.
func mayBeHeld(unit string, p map[string]any) bool {
	return slices.Contains(property[[]string](p, "After"), holdName(unit))
}

package ssh

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/internal/systemd"
)

// units changes the host's units over the bus. If the connection is lost during a change, the state of the unit
// shows the outcome.
type units struct{ *Host }

// Units changes the state of units.
func (h *Host) Units() conn.Units { return units{h} }

func (u units) Start(ctx context.Context, name string, wait bool) error {
	return u.runJob(ctx, "start", name, wait)
}

func (u units) Stop(ctx context.Context, name string) error {
	return u.runJob(ctx, "stop", name, true)
}

func (u units) Restart(ctx context.Context, name string, wait bool) error {
	return u.runJob(ctx, "restart", name, wait)
}

// Reload is repeated if the connection is lost, as are Mask, Unmask and Enable: doing them
// twice has the same effect as once.
func (u units) Reload(ctx context.Context) error {
	err := u.callBus(ctx, u.bus.Reload)
	return u.wrapError("reload", "", err)
}

func (u units) Mask(ctx context.Context, name string, runtime bool) error {
	err := u.callBus(ctx, func(ctx context.Context) error { return u.bus.Mask(ctx, name, runtime) })
	return u.wrapError("mask", "", err)
}

func (u units) Unmask(ctx context.Context, name string, runtime bool) error {
	err := u.callBus(ctx, func(ctx context.Context) error { return u.bus.Unmask(ctx, name, runtime) })
	return u.wrapError("unmask", "", err)
}

func (u units) Enable(ctx context.Context, name string) error {
	err := u.callBus(ctx, func(ctx context.Context) error { return u.bus.Enable(ctx, name) })
	return u.wrapError("enable", "", err)
}

// Hold implements conn.Holder.
func (u units) Hold(ctx context.Context, name string) error {
	err := u.callBus(ctx, func(ctx context.Context) error { return u.bus.Hold(ctx, name) })
	return u.wrapError("hold", "", err)
}

// Release implements conn.Holder.
func (u units) Release(ctx context.Context, name string) error {
	err := u.callBus(ctx, func(ctx context.Context) error { return u.bus.Release(ctx, name) })
	return u.wrapError("release", "", err)
}

// runJob starts, stops or restarts a unit: what is the verb.
// If the connection is lost before the job has started, it tries once more.
func (u units) runJob(ctx context.Context, what, name string, wait bool) error {
	for attempt := 0; ; attempt++ {
		if err := u.OpenBus(ctx); err != nil {
			return err
		}
		before, err := u.bus.ReadAndRun(ctx, what, name, wait)
		if errors.Is(err, conn.ErrOutcomeUnknown) && ctx.Err() == nil {
			u.bus.Close() // it may not have noticed that its connection has ended
			err = u.settleJob(ctx, what, before, name, wait, err)
		}
		if attempt > 0 || ctx.Err() != nil || !errors.Is(err, conn.ErrUnreachable) || errors.Is(err, conn.ErrOutcomeUnknown) {
			return u.wrapError(what, "", err)
		}
		u.bus.Close()
	}
}

// settleJob finds the outcome of a job during which the connection was lost. It takes a
// turn on the host first: that is possible only after the job was queued or given up.
func (u units) settleJob(ctx context.Context, what string, before conn.Unit, name string, wait bool, lost error) error {
	limited, cancel := context.WithTimeout(ctx, u.config.Reconnect)
	defer cancel()
	for {
		release, err := u.takeTurn(limited)
		if err == nil {
			release()
			break
		}
		if !errors.Is(err, conn.ErrUnreachable) || pause(limited, 200*time.Millisecond, nil) != nil {
			return fmt.Errorf("%w; %w", lost, err)
		}
	}
	for {
		now, err := u.Unit(ctx, name)
		if err != nil {
			return fmt.Errorf("%w; %w", lost, err)
		}
		switch {
		case now.ActiveState == "activating" || now.ActiveState == "deactivating" || now.ActiveState == "reloading":
			if !wait {
				return nil
			}
		default:
			return jobError(what, before, now, lost)
		}
		if pause(ctx, 50*time.Millisecond, nil) != nil {
			return fmt.Errorf("%w: %s of %s: %w", conn.ErrOutcomeUnknown, what, name, context.Cause(ctx))
		}
	}
}

// jobError returns the outcome of a job from the state of the unit before it and now
// that the job has ended: nil for success, or lost if the state does not show it. For
// example, systemd unloads a unit that is inactive and has not failed, so its
// InvocationID is empty whether it has run or not.
func jobError(what string, before, now conn.Unit, lost error) error {
	active, started := now.ActiveState == "active", now.InvocationID != before.InvocationID
	switch {
	case what == "stop" && !active, what == "start" && active, what == "restart" && active && started:
		return nil
	case what == "stop", now.InvocationID != "" && !started:
		return fmt.Errorf("%w: %w before the %s", conn.ErrUnreachable, errBusLost, what)
	case now.ActiveState == "failed":
		return fmt.Errorf("%s: the %s failed with result %q; see the unit's log in journalctl", now.Name, what, now.Result)
	}
	return lost
}

// Unit describes a unit.
func (h *Host) Unit(ctx context.Context, name string) (conn.Unit, error) {
	var u conn.Unit
	err := h.callBus(ctx, func(ctx context.Context) (err error) {
		u, err = h.bus.Unit(ctx, name)
		return err
	})
	if errors.Is(err, conn.ErrOutcomeUnknown) && ctx.Err() == nil {
		err = fmt.Errorf("%w: %w", conn.ErrUnreachable, errBusLost) // the outcome does not matter, since nothing was changed
	}
	return u, h.wrapError("unit", "", err)
}

// Journal returns entries of a unit's journal.
func (h *Host) Journal(ctx context.Context, q conn.JournalQuery) ([]conn.JournalEntry, error) {
	r, err := h.queryLimited(ctx, systemd.Journalctl(q), conn.MaxFile)
	if err != nil {
		return nil, err
	}
	entries, err := systemd.ParseJournal(q, r)
	return entries, h.wrapError("journal", "", err)
}

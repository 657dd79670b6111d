// Package systemd has the task types that work on a host's units: systemd_dropin,
// systemd_unit, systemd_timer, systemd_journal, etcd_service, etcd_outdated and reboot. It knows the states of a unit, when a
// drop-in takes effect, and how a drop-in configures an etcd member. It must not know how
// systemd is reached. Begin reading at Unit, in unit.go.
package systemd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/etcdunit"
)

// Types lists the task types of this package.
func Types() []*engine.Type {
	return []*engine.Type{Dropin(), Journal(), outdatedType(), Reboot(), Service(), Timer(), Unit()}
}

// readUnit reads the properties of a unit. The error for a missing unit says what to do.
func readUnit(ctx context.Context, r conn.Reader, unit string) (conn.Unit, error) {
	u, err := r.Unit(ctx, unit)
	if help := etcdunit.TraitsOf(unit).Missing; errors.Is(err, conn.ErrNoUnit) && help != "" {
		return u, fmt.Errorf("%w on %s: %s", conn.ErrNoUnit, r.Name(), help)
	}
	if errors.Is(err, conn.ErrNoUnit) || (err == nil && u.LoadState == "not-found") {
		return u, fmt.Errorf("%w on %s: %s; check the name, or install the unit there first", conn.ErrNoUnit, r.Name(), unit)
	}
	return u, err
}

// elapsedSince is the time since t, rounded for a message.
func elapsedSince(t time.Time) time.Duration {
	d := time.Since(t)
	if d < time.Second {
		return d.Round(time.Millisecond)
	}
	return d.Round(time.Second)
}

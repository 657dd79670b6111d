package systemd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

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

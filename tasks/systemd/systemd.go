// Package systemd has the task types that work on a host's units: systemd_dropin, systemd_timer and systemd_journal. It
// knows when a drop-in takes effect, and how a drop-in configures an etcd member. It also has the public names of the types
// that stop and start a member. It must not know how systemd is reached. Begin reading at Dropin.
package systemd

import (
	"context"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/inspect"
	"github.com/etcdplay/etcdplay/tasks/internal/jobs/start"
)

// Types lists the task types of this package.
func Types() []*engine.Type {
	return []*engine.Type{Dropin(), Journal(), start.Outdated(), Reboot(), Service(), Timer(), Unit()}
}

// Unit returns the type systemd_unit, which brings a unit into a state.
func Unit() *engine.Type { return start.Unit() }

// Reboot returns the type reboot.
func Reboot() *engine.Type { return start.Reboot() }

// Service returns the type etcd_service, which reads the state of a host's etcd.
func Service() *engine.Type { return start.Service() }

// StartProber returns what tries the start of a new member before the old one is removed.
func StartProber() engine.StartProber { return start.StartProber() }

// MaskedBy returns the run of this program that has masked the unit; "" if none has.
func MaskedBy(ctx context.Context, r conn.Reader, u conn.Unit) (run string, err error) {
	return start.MaskedBy(ctx, r, u)
}

// DataOf reads which member and cluster the data on the task's host belongs to. If it cannot be read, the result is unknown.
func DataOf(ctx context.Context, l engine.Look) (world.Data, error) { return inspect.DataOf(ctx, l) }

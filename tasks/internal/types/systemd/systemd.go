// Package systemd has the task types that work on a host's units: systemd_unit, systemd_dropin, systemd_timer,
// systemd_journal, reboot, etcd_service and etcd_outdated. It knows the states of a unit, when a drop-in takes effect, the
// probe before a start, the copy of data that a start may overwrite, and the proof after a restart. It must not know how
// systemd is reached. Begin reading at Unit, in unit_type.go.
package systemd

import (
	"github.com/etcdplay/etcdplay/engine"
)

// Types lists the task types of this package.
func Types() []*engine.Type {
	return []*engine.Type{Dropin(), Journal(), Outdated(), Reboot(), Service(), Timer(), Unit()}
}

package schedulecmd

import (
	"context"
	"strings"

	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/schedule"
	"github.com/etcdplay/etcdplay/cmd/etcdplay/internal/timers"
	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/hcl/inventory"
)

// installedTimer is what a host has of the timer that a job replaces. The time and the retention come from the files
// that the timer works with, which every release has written.
type installedTimer struct {
	unit    string          // the content of the timer's file; "" if there is none
	origin  *timers.Origin  // nil if there is none
	cluster *engine.Cluster // in its copy of the inventory; nil if that is missing or damaged
}

func readInstalled(ctx context.Context, host conn.Reader, job schedule.Job) (t installedTimer, err error) {
	unit, err := readIfThere(ctx, host, "/etc/systemd/system/"+job.Name()+".timer")
	if err != nil {
		return t, err
	}
	origin, err := readIfThere(ctx, host, job.Origin())
	if err != nil {
		return t, err
	}
	file := job.Settings() + "/inventory.hcl"
	copied, err := readIfThere(ctx, host, file)
	if err != nil {
		return t, err
	}
	t = installedTimer{unit: string(unit), origin: timers.ParseOrigin(origin)}
	if inv, found := inventory.Load(file, copied); !found.HasErrors() {
		t.cluster = &inv.Clusters[0]
	}
	return t, nil
}

// findTime returns the value of --at that keeps the timer's time; "" for the default.
func (t installedTimer) findTime() string {
	at := findCalendar(t.unit)
	isDefault := at == findCalendar(schedule.Job{}.Timer()) && strings.Contains(t.unit, "\nRandomizedDelaySec=")
	if isDefault {
		return ""
	}
	return at
}

func findCalendar(unit string) string {
	_, rest, _ := strings.Cut(unit, "\nOnCalendar=")
	at, _, _ := strings.Cut(rest, "\n")
	return strings.TrimSpace(at)
}

// mayKeepMore reports whether the timer's retention has to be compared with that of its replacement.
func (t installedTimer) mayKeepMore(replacement *timers.Origin) bool {
	if t.cluster == nil && t.origin != nil {
		return !t.origin.HasSameBackups(replacement)
	}
	return t.unit != ""
}

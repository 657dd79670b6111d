package systemd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// atBoot is what makes the start of a unit by a boot differ from a restart.
type atBoot struct {
	NotEnabled string   `json:"not_enabled,omitempty"` // its UnitFileState, if no boot is known to start it
	Lost       []string `json:"lost,omitempty"`        // its files that a boot removes
	Unread     bool     `json:"unread,omitempty"`      // its files have changed since systemd read them
	Generated  bool     `json:"generated,omitempty"`   // a generator of systemd writes its unit file
	Hidden     bool     `json:"hidden,omitempty"`      // a manifest of its pod is staged or parked
	LostData   string   `json:"lost_data,omitempty"`   // why a boot would delete the data of its member
}

func readAtBoot(ctx context.Context, r conn.Reader, u conn.Unit) (atBoot, error) {
	b := atBoot{Unread: u.NeedDaemonReload, Generated: strings.HasPrefix(u.FragmentPath, "/run/systemd/generator")}
	b.Lost = lists.Filter(append([]string{u.FragmentPath}, u.DropInPaths...), func(file string) bool {
		return strings.HasPrefix(file, "/run/systemd/system/") || strings.HasPrefix(file, "/run/systemd/transient/")
	})
	if slices.Contains([]string{"enabled", "generated"}, u.UnitFileState) {
		return b, nil
	}
	// A link that a package ships does not count as enabled.
	_, err := r.Stat(ctx, path.Join("/usr/lib/systemd/system/multi-user.target.wants", etcdunit.TraitsOf(u.Name).Service))
	if errors.Is(err, fs.ErrNotExist) {
		b.NotEnabled, err = u.UnitFileState, nil
	}
	return b, err
}

// check returns why the member would not come back as it is.
func (b atBoot) check(host, unit string, w *world.World) (checks []world.Check) {
	refuse := func(text, help string) {
		checks = append(checks, world.Check{ID: "starts-at-boot", Text: fmt.Sprintf("%s on %s %s", unit, host, text), Help: help})
	}
	if planned := w.Hosts[host]; b.NotEnabled != "" && (planned == nil || !planned.Enabled) {
		traits := etcdunit.TraitsOf(unit)
		help := "run on that host: systemctl enable " + traits.Service
		if traits.WhyNotAtBoot != "" {
			help += "; and " + traits.WhyNotAtBoot
		}
		if b.Generated {
			help = "systemctl cannot enable a generated unit. Enable it in its source: " + advice.Run("start-member", "hosts="+host)
		}
		refuse("would not start at boot: it is "+b.NotEnabled, help)
	}
	if b.LostData != "" {
		checks = append(checks, world.Check{
			ID: "keeps-data", Text: fmt.Sprintf("a reboot of %s would delete the data of its member: %s", host, b.LostData),
			Help: "move the data to a disk first: " + advice.Run("move-data", "to=/PATH", "members="+host),
		})
	}
	if len(b.Lost) > 0 {
		refuse("has settings that would be lost at a reboot: "+strings.Join(b.Lost, ", "), "move them to /etc/systemd/system, or remove them")
	}
	if b.Unread {
		refuse("has files that systemd has not read yet, so it is not known what would start at boot", "run on that host: systemctl daemon-reload")
	}
	if planned := w.Hosts[host]; b.Hidden && (planned == nil || planned.Units[unit] == "") {
		refuse("has a manifest that is staged or moved aside, and would not be used at boot", "restart the member first: "+advice.Run("restart-member", "member="+host))
	}
	return checks
}

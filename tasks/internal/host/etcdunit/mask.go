package etcdunit

import (
	"context"
	"path"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/unitfiles"
)

// IsMasked reports whether a unit is masked, by this program or by systemctl mask. The files of
// a masked unit change without a reload of systemd: nothing can start it with what systemd has
// read, and unmasking it makes systemd read them.
func IsMasked(u conn.Unit) bool {
	return u.LoadState == "masked" || u.Held || FindMask(u) != ""
}

// FindMask returns the file by which this program has masked a unit; "" if it has not.
func FindMask(u conn.Unit) string {
	for _, file := range u.DropInPaths {
		if strings.TrimPrefix(path.Base(file), ".") == world.MaskDropin {
			return file
		}
	}
	return ""
}

// ReadUnmasked returns the settings of a unit's next start: Host.Next, without the other reads of ReadHost. For a
// masked unit, these are what it would start with once it is unmasked.
func ReadUnmasked(ctx context.Context, r conn.Reader, u conn.Unit, unit string) (Start, error) {
	_, next, err := readNext(ctx, r, u, unit)
	return next, err
}

// readNext returns a unit as it is without a mask, and what it would start. more is as for Read.
func readNext(ctx context.Context, r conn.Reader, u conn.Unit, unit string, more ...*conn.Glance) (conn.Unit, Start, error) {
	if !hidesStart(u) {
		next, err := Read(ctx, r, u, more...)
		return u, next, err
	}
	c, err := ReadConfiguration(ctx, r, unit, "")
	if err != nil {
		return conn.Unit{}, Start{}, err
	}
	if len(more) > 0 {
		conn.LookAt(ctx, r, more...)
	}
	loaded, err := c.loadUnit(ctx, c.host.With(nil))
	loaded.Name, loaded.ActiveState, loaded.UnitFileState = unit, u.ActiveState, u.UnitFileState
	return loaded, c.Start(), err
}

// hidesStart reports whether systemd shows no settings of a masked unit, or those from before its
// files changed.
func hidesStart(u conn.Unit) bool {
	mayHaveChanged := u.NeedDaemonReload || unitfiles.IsGenerated(u.FragmentPath) // systemd does not watch Quadlet's drop-ins
	changedUnderMask := mayHaveChanged && IsMasked(u)
	return TraitsOf(u.Name).IsUnit && (u.LoadState == "masked" || changedUnderMask)
}

// WhyOnlyMask says that a masked unit has no file behind its mask, and what to do; "" if it has one. Without that mask,
// systemd may make a unit of a script in /etc/init.d, which starts an etcd that nobody has read. unmasked is from Unmasked.
func WhyOnlyMask(masked, unmasked conn.Unit) (why, cure string) {
	if !hidesStart(masked) || unmasked.LoadState != "" {
		return "", ""
	}
	why = unmasked.Name + " has no unit file, or only an empty one or a link to /dev/null"
	if path.Base(masked.FragmentPath) == unmasked.Name {
		why += " (" + masked.FragmentPath + ")"
	}
	return why, "Put the unit file back, and run systemctl daemon-reload. If systemd generates the unit, unmask it by hand"
}

// Unmasked returns a masked unit as it will be once it is unmasked, and any other unit as it
// is. If no file has the unit, it starts nothing.
func Unmasked(ctx context.Context, r conn.Reader, masked conn.Unit, unit string) (conn.Unit, error) {
	if !hidesStart(masked) {
		return masked, nil
	}
	loaded, _, err := readNext(ctx, r, masked, unit)
	return loaded, err
}

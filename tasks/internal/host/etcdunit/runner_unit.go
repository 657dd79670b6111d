package etcdunit

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/world"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/unitfiles"
)

// unitRunner is the Runner for the unit of systemd with this name.
type unitRunner string

func (n unitRunner) State(ctx context.Context, r conn.Reader) (conn.Unit, error) {
	u, err := r.Unit(ctx, string(n))
	if err != nil {
		return u, err
	}
	unwanted, err := findUnwantedQuadlet(ctx, r, u)
	if unwanted != "" {
		u.UnitFileState = "disabled"
	}
	return u, err
}

func (unitRunner) Log(ctx context.Context, r conn.Reader, q conn.JournalQuery) ([]conn.JournalEntry, error) {
	return r.Journal(ctx, q)
}

func (unitRunner) Write(ctx context.Context, h conn.Host, path, text string, attr conn.Attr) error {
	return h.WriteFile(ctx, path, conn.TextFile(text, attr))
}

func (unitRunner) Reload(ctx context.Context, h conn.Host) error { return h.Units().Reload(ctx) }

func (n unitRunner) Start(ctx context.Context, h conn.Host, wait bool) error {
	return h.Units().Start(ctx, string(n), wait)
}

func (n unitRunner) Stop(ctx context.Context, h conn.Host) error {
	return h.Units().Stop(ctx, string(n))
}

func (n unitRunner) Restart(ctx context.Context, h conn.Host, wait bool) error {
	return h.Units().Restart(ctx, string(n), wait)
}

func (n unitRunner) Enable(ctx context.Context, h conn.Host) error {
	refusal := h.Units().Enable(ctx, string(n))
	if refusal == nil {
		return nil
	}
	if isQuadlet, err := n.enableQuadlet(ctx, h); isQuadlet {
		return err
	}
	return refusal
}

func (unitRunner) AwaitDependents(context.Context, conn.Reader) error { return nil }

// MaskPath returns the drop-in that masks a unit. systemctl mask replaces the unit file by
// a link instead: this fails if the file is in /etc, it drops the unit's ExecStop=,
// and in /run it does not survive a reboot. The name sorts after all drop-ins that
// could reset its condition.
func MaskPath(unit string) string { return path.Join(unitDir, unit+".d", world.MaskDropin) }

// maskContent is the content of that drop-in: a condition that is never true.
const maskContent = `# Written by run %s of etcdplay, so that nothing starts this unit: that run
# is not over yet, or has removed the member for good. Playbooks that add a member
# here remove this file. By hand: remove it, then systemctl daemon-reload.
[Unit]
ConditionPathExists=!/
`

func (n unitRunner) Mask(ctx context.Context, h conn.Host, run string) error {
	file := MaskPath(string(n))
	write := func() error { return n.Write(ctx, h, file, fmt.Sprintf(maskContent, run), conn.Attr{Mode: 0o644}) }
	err := write()
	if errors.Is(err, fs.ErrNotExist) { // the unit has no drop-ins yet
		if err = h.Mkdir(ctx, path.Dir(file), conn.Attr{Mode: 0o755}); err == nil {
			err = write()
		}
	}
	if err != nil {
		return err
	}
	return n.enforceMask(ctx, h.Units())
}

// enforceMask makes a mask hold that has just been written. The file alone prevents the next boot
// from starting the unit, but not a timer, configuration management or a person, who would start a
// member with its old configuration over a data directory that is empty by now. Where possible,
// starts are put off until systemd has read the mask, which nothing has to wait for then: a
// member's new configuration may be there before, and be read in the same reload.
func (n unitRunner) enforceMask(ctx context.Context, units conn.Units) error {
	if holder, ok := units.(conn.Holder); ok {
		if err := holder.Hold(ctx, string(n)); !errors.Is(err, conn.ErrUnsupported) {
			return err
		}
	}
	return units.Reload(ctx)
}

// Unmask also removes a mask of systemctl mask. That reloads systemd each time, which takes seconds
// on a busy host, so it is done only if there is one: a member may be waiting to serve again.
func (n unitRunner) Unmask(ctx context.Context, h conn.Host, before conn.Unit) (conn.Unit, error) {
	units, name := h.Units(), string(n)
	if err := h.Remove(ctx, MaskPath(name), false); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return before, err
	}
	if err := units.Reload(ctx); err != nil {
		return before, err
	}
	if holder, ok := units.(conn.Holder); ok && before.Held {
		if err := holder.Release(ctx, name); err != nil {
			return before, err
		}
	}
	if now, err := n.State(ctx, h); err != nil || !IsMasked(now) {
		return now, err
	}
	if err := errors.Join(units.Unmask(ctx, name, true), units.Unmask(ctx, name, false)); err != nil {
		return before, err
	}
	return n.State(ctx, h)
}

func (n unitRunner) DescribeUnmask(string) string {
	return fmt.Sprintf("rm -f %s && systemctl unmask %s && systemctl daemon-reload", MaskPath(string(n)), n)
}

// loadPerGiB is the seconds in which a starting etcd reads a GiB of its database, and builds the index of its keys.
const loadPerGiB = 5

func (n unitRunner) traits() Traits {
	return Traits{Kind: "a unit", Service: string(n), IsUnit: true, Usual: map[string]engine.Usual{
		"masked": {Seconds: 0.7}, "unmasked": {Seconds: 0.9},
		"started": {Seconds: 0.4, PerGiB: loadPerGiB}, "restarted": {Seconds: 1.7, PerGiB: loadPerGiB},
	}}
}

// Environment returns the variables that a unit gives to its process: its own, overridden
// by those of its environment files, without those of UnsetEnvironment=. A masked unit
// has none.
func Environment(ctx context.Context, r conn.Reader, u conn.Unit) (map[string]string, error) {
	files, err := unitfiles.Read(ctx, r, u)
	return files.Env, err
}

// Variables returns the variables in the text of an environment file, as systemd 254 and later read it. An older
// systemd ignores the line after a comment that ends in a backslash, so only ReadProcess proves that etcd has a setting.
func Variables(content string) map[string]string { return unitfiles.Variables(content) }

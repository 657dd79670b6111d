package etcdunit

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/unittext"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/overlay"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/unitfiles"
)

// EditableDirs returns the directories with files of the configuration that an edit may change.
func (c *Configuration) EditableDirs(ctx context.Context) []string {
	var dirs []string
	if c.dropin != "" {
		dirs = append(dirs, path.Dir(c.dropin))
	}
	for _, file := range c.now.files {
		if dir := path.Dir(file); !slices.Contains(dirs, dir) && !c.isPackaged(ctx, file) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// UnitFile returns the unit file, without drop-ins; "" if the host has none.
func (c *Configuration) UnitFile() string {
	if len(c.units) == 0 || unitfiles.IsDropin(c.units[0]) {
		return ""
	}
	return c.units[0]
}

// addUnitFile adds a new unit file or drop-in, which takes the place of one with its name.
func (c *Configuration) addUnitFile(file string) {
	var fragment []string
	dropins := map[string]string{}
	for _, p := range append([]string{file}, c.units...) {
		switch {
		case !unitfiles.IsDropin(p) && fragment == nil:
			fragment = []string{p}
		case unitfiles.IsDropin(p) && dropins[path.Base(p)] == "":
			dropins[path.Base(p)] = p
		}
	}
	c.units = append(fragment, unitfiles.SortedByName(dropins)...)
}

// loadUnit returns the unit as systemd has it after a reload. As long as its files are not
// edited, that is what systemd says.
func (c *Configuration) loadUnit(ctx context.Context, r *overlay.Edited) (u conn.Unit, err error) {
	if c.UnitFile() == "" {
		return u, nil
	}
	if u = c.systemd; !c.parsed && len(u.ExecStart) > 0 && !u.NeedDaemonReload {
		u.LoadState = "loaded" // also if it is masked for a while
		return u, nil
	}
	u = conn.Unit{Name: c.unit, LoadState: "loaded", FragmentPath: c.units[0], DropInPaths: c.units[1:]}
	for _, p := range c.units {
		text, err := r.ReadFile(ctx, p)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return u, err
		}
		settings, _ := unittext.Parse(string(text)) // systemd skips lines that cannot be parsed
		for _, s := range settings {
			if s.Section == "Service" {
				c.apply(ctx, &u, s)
			}
		}
	}
	return u, nil
}

// apply applies a setting of section [Service] to the unit.
func (c *Configuration) apply(ctx context.Context, u *conn.Unit, s unittext.Setting) {
	words, err := unittext.Words(s.Value)
	if err != nil {
		return // systemd ignores such a line too
	}
	for i, w := range words {
		words[i] = c.expandSpecifiers(ctx, w)
	}
	switch s.Name {
	case "ExecStart":
		if len(words) == 0 {
			u.ExecStart = nil
		} else {
			u.ExecStart = append(u.ExecStart, words)
		}
	case "Environment":
		if len(words) == 0 {
			u.Environment = nil
		}
		u.Environment = append(u.Environment, words...)
	case "EnvironmentFile":
		if len(words) == 0 {
			u.EnvironmentFiles = nil
		}
		u.EnvironmentFiles = append(u.EnvironmentFiles, words...)
	}
}

// expandSpecifiers replaces the specifiers of systemd.unit(5) that units of etcd have.
func (c *Configuration) expandSpecifiers(ctx context.Context, w string) string {
	if !strings.Contains(w, "%") {
		return w
	}
	id, err := c.host.ReadFile(ctx, "/etc/machine-id")
	if err != nil {
		id = []byte("%m")
	}
	name := strings.TrimSuffix(c.unit, ".service")
	prefix, instance, _ := strings.Cut(name, "@")
	short, _, _ := strings.Cut(c.hostname, ".")
	return strings.NewReplacer(
		"%%", "%", "%n", c.unit, "%N", name, "%p", prefix, "%i", instance, "%H", c.hostname, "%l", short,
		"%m", strings.TrimSpace(string(id)), "%t", "/run", "%S", "/var/lib", "%C", "/var/cache", "%L", "/var/log", "%E", "/etc",
		"%h", "/root", "%u", "root", "%U", "0", "%g", "root", "%G", "0", "%T", "/tmp", "%V", "/var/tmp", // of the manager, not of User=
	).Replace(w)
}

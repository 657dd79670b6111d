package systemd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/unittext"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
)

// checkInEffect checks that systemd has read the drop-in and applies it. A correct
// drop-in may have no effect: systemd has not reloaded, another one of the same name
// hides it, or a later one overrides its settings.
func (v *dropinView) checkInEffect(a dropinArgs) error {
	u := v.unit
	switch {
	case v.noUnit && a.absent():
		return nil
	case v.noUnit:
		return fmt.Errorf("%w: %s", conn.ErrNoUnit, a.Unit)
	case etcdunit.IsMasked(u):
		return v.checkEffective(a) // systemd reads it once the unit is unmasked
	case u.NeedDaemonReload:
		return fmt.Errorf("systemd has not reloaded the files of %s since they changed (NeedDaemonReload)", a.Unit)
	case u.LoadState != "loaded":
		return nil // systemd reads none of its files
	}
	reads := slices.Contains(u.DropInPaths, a.path())
	switch {
	case a.absent() && !reads:
		return nil
	case a.absent():
		return fmt.Errorf("systemd still reads %s", a.path())
	}
	if err := v.checkEffective(a); err != nil {
		return err
	}
	if !reads {
		return fmt.Errorf("systemd does not read %s; it reads %s", a.path(), strings.Join(u.DropInPaths, ", "))
	}
	ours, err := parseDropin(a.content())
	if err != nil {
		return err
	}
	return compareWithUnit(u, ours)
}

// errNoEffect is wrapped by errors that say why a drop-in would have no effect.
var errNoEffect = errors.New("the drop-in would have no effect")

// unitDirs are the directories in which systemd looks for drop-ins of system units. If
// several have one of the same name, the first counts.
var unitDirs = [...]string{"/etc/systemd/system", "/run/systemd/system", "/usr/local/lib/systemd/system", "/usr/lib/systemd/system"}

// dropinView is what is read of a unit and its drop-ins.
type dropinView struct {
	unit    conn.Unit
	noUnit  bool                       // the unit does not exist
	dirs    [len(unitDirs)]conn.Glance // of drop-ins
	folder  conn.Glance                // the directory of our drop-in
	file    conn.Glance                // our drop-in
	content conn.Glance                // of our drop-in
	later   map[string]*conn.Glance    // contents of the drop-ins after ours, by path
}

// viewDropin reads a unit and its drop-ins. It asks systemd and reads the files at the
// same time, in one round trip, and needs a second one if there are later drop-ins.
func viewDropin(ctx context.Context, r conn.Reader, a dropinArgs) (*dropinView, error) {
	v := &dropinView{later: map[string]*conn.Glance{}}
	var all []*conn.Glance
	for i, dir := range unitDirs {
		v.dirs[i] = conn.Glance{What: conn.ReadDir, Path: path.Join(dir, a.Unit+".d")}
		all = append(all, &v.dirs[i])
	}
	v.folder = conn.Glance{What: conn.Stat, Path: path.Dir(a.path())}
	v.file = conn.Glance{What: conn.Stat, Path: a.path()}
	v.content = conn.Glance{What: conn.ReadFile, Path: a.path()}
	all = append(all, &v.folder, &v.file, &v.content)
	var err error
	var asking sync.WaitGroup
	asking.Go(func() { v.unit, err = r.Unit(ctx, a.Unit) })
	conn.LookAt(ctx, r, all...)
	asking.Wait()
	if errors.Is(err, conn.ErrNoUnit) {
		v.noUnit = true
	} else if err != nil {
		return nil, err
	}
	if a.absent() || v.noUnit {
		return v, nil
	}
	all = nil
	for _, p := range v.listDropins() {
		if path.Base(p) > a.Name {
			v.later[p] = &conn.Glance{What: conn.ReadFile, Path: p}
			all = append(all, v.later[p])
		}
	}
	if len(all) > 0 {
		conn.LookAt(ctx, r, all...)
	}
	return v, nil
}

// listDropins returns the unit's drop-ins that the next daemon-reload will find, and
// those that systemd has read from other directories.
func (v *dropinView) listDropins() []string {
	var found []string
	hidden := map[string]bool{}
	for _, dir := range v.dirs {
		// A directory that does not exist, or is known only during the run, adds
		// nothing to what systemd has read.
		for _, i := range dir.Infos {
			if name := path.Base(i.Path); strings.HasSuffix(name, ".conf") && !hidden[name] {
				hidden[name], found = true, append(found, i.Path)
			}
		}
	}
	for _, p := range v.unit.DropInPaths {
		if name := path.Base(p); !hidden[name] {
			hidden[name], found = true, append(found, p)
		}
	}
	return found
}

// checkEffective checks whether a drop-in takes effect, or would once it is written.
// One in /etc hides one of the same name in /run, and later names override earlier ones.
func (v *dropinView) checkEffective(a dropinArgs) error {
	if a.absent() {
		return nil
	}
	ours, err := parseDropin(a.content())
	if err != nil {
		return err
	}
	for _, p := range v.listDropins() {
		switch name := path.Base(p); {
		case p == a.path(), name < a.Name:
		case name > a.Name:
			if err := v.checkLater(ours, a.path(), p); err != nil {
				return err
			}
		case a.Runtime && strings.HasPrefix(p, "/etc/"):
			return engine.Tag(fmt.Errorf("%s has no effect: %s hides it", a.path(), p), errNoEffect)
		}
	}
	return nil
}

// checkLater returns an error if the later drop-in overrides a setting of ours.
func (v *dropinView) checkLater(ours []unittext.Setting, path, later string) error {
	seen := v.later[later]
	if errors.Is(seen.Err, fs.ErrNotExist) {
		return nil
	}
	if seen.Err != nil {
		return seen.Err
	}
	theirs, _ := unittext.Parse(string(seen.Data)) // systemd skips lines that cannot be parsed
	mine, _, err := execStarts(ours)
	if err != nil {
		return err
	}
	if len(mine) > 0 && slices.ContainsFunc(theirs, func(o unittext.Setting) bool { return o.Section == "Service" && o.Name == "ExecStart" }) {
		return engine.Tag(fmt.Errorf("%s comes after %s and changes its ExecStart=", later, path), errNoEffect)
	}
	env, err := environmentOf(ours)
	if err != nil {
		return err
	}
	over, err := environmentOf(theirs)
	if err != nil {
		return fmt.Errorf("%s: %w", later, err)
	}
	for _, name := range slices.Sorted(maps.Keys(env)) {
		if value, ok := over[name]; ok && value != env[name] {
			return engine.Tag(fmt.Errorf("%s comes after %s and sets %s to another value", later, path, name), errNoEffect)
		}
	}
	return nil
}

// compareWithUnit compares the unit's properties in systemd with the drop-in. Values
// that systemd expands (specifiers such as %n) are not compared.
func compareWithUnit(u conn.Unit, ours []unittext.Setting) error {
	mine, reset, err := execStarts(ours)
	if err != nil {
		return err
	}
	if reset && len(mine) != len(u.ExecStart) {
		return fmt.Errorf("the drop-in has %d commands, but systemd runs %d", len(mine), len(u.ExecStart))
	}
	for _, argv := range mine {
		argv = slices.Clone(argv)
		argv[0] = strings.TrimLeft(argv[0], "@-:+!|")
		if hasSpecifier(argv) || strings.HasPrefix(mine[0][0], "@") {
			continue
		}
		for i, w := range argv {
			argv[i] = strings.ReplaceAll(w, "%%", "%")
		}
		if !slices.ContainsFunc(u.ExecStart, func(have []string) bool { return slices.Equal(have, argv) }) {
			return fmt.Errorf("systemd does not run the command of the drop-in; it runs %q", u.ExecStart)
		}
	}
	env, err := environmentOf(ours)
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(env)) {
		value := strings.ReplaceAll(env[name], "%%", "%")
		if !hasSpecifier([]string{env[name]}) && !slices.Contains(u.Environment, name+"="+value) {
			return fmt.Errorf("systemd does not set %s as the drop-in says", name)
		}
	}
	return nil
}

// hasSpecifier reports whether a word contains a specifier of systemd.
func hasSpecifier(words []string) bool {
	return slices.ContainsFunc(words, func(w string) bool { return strings.Contains(strings.ReplaceAll(w, "%%", ""), "%") })
}

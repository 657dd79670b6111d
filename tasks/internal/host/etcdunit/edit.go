package etcdunit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/cmdline"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/overlay"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/script"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/source"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/spelling"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/textedit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit/internal/unitfiles"
)

// Configuration is the files of a host that determine how a unit starts etcd, with edits
// that are not written yet. An edit is a change of a few characters that is tried out:
// the edited files are read like those of the host, and the edit is kept only if it gives
// the setting its wanted value and changes no other setting.
type Configuration struct {
	host     *overlay.Cache
	unit     string
	dropin   string   // the drop-in that overrides unit files of packages
	units    []string // the unit file if there is one, then the drop-ins in the order in which they take effect
	systemd  conn.Unit
	declared declaration // nil if a unit starts etcd
	quadlet  *quadlet    // nil unless Quadlet generates the unit
	parsed   bool        // the unit is what its files say, not what systemd says, since one is edited or planned
	hostname string
	edits    map[string]string // by path
	now      reading           // of the edited files
}

// reading is what etcd would start with, and the files that were read to determine it.
type reading struct {
	Start
	values map[string]string // of the settings, by flag
	files  []string          // in the order in which they were read
}

// File is a file of a configuration, before and after the edits.
type File struct {
	Path          string
	Kind          FileKind
	Before, After string
	Exists        bool      // on the host
	Info          conn.Info // of an existing file
	HasSettings   bool      // of etcd
	Packaged      bool      // an edit would not last: a package or the next boot replaces the file, or it is a link
}

// FileKind is the purpose of a file in a configuration.
type FileKind string

// The kinds of files. A change of the first three takes effect after a reload of systemd.
const (
	UnitFile        FileKind = "unit file"
	Dropin          FileKind = "drop-in"
	UnitSource      FileKind = "source of a generated unit"
	EnvironmentFile FileKind = "environment file"
	ConfigFile      FileKind = "configuration file"
	Script          FileKind = "script"
	Manifest        FileKind = "manifest"
	OtherFile       FileKind = "" // that a script reads
)

// ReadConfiguration reads the files that determine how a unit starts etcd. dropin is the
// name of the drop-in for settings whose place is in a file of a package. If the unit does
// not exist, the configuration has no files.
func ReadConfiguration(ctx context.Context, r conn.Reader, unit, dropin string) (*Configuration, error) {
	return RunnerOf(unit).Edit(ctx, r, dropin)
}

func (n unitRunner) Edit(ctx context.Context, r conn.Reader, dropin string) (*Configuration, error) {
	unit := string(n)
	c := &Configuration{host: overlay.NewCache(r), unit: unit, edits: map[string]string{}}
	c.dropin = "/etc/systemd/system/" + unit + ".d/" + dropin
	var err error
	if c.systemd, err = r.Unit(ctx, unit); err != nil && !errors.Is(err, conn.ErrNoUnit) {
		return nil, err
	}
	c.parsed = c.systemd.Planned
	if c.units, err = unitfiles.Find(ctx, c.host, c.systemd, unit); err != nil {
		return nil, err
	}
	if err := c.findQuadlet(ctx); err != nil {
		return nil, err
	}
	name, err := c.host.ReadFile(ctx, "/etc/hostname")
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	c.hostname = cmp.Or(strings.TrimSpace(string(name)), r.Name())
	c.now, err = c.read(ctx, nil)
	return c, err
}

// read determines what etcd would start with after the edits and the given further ones.
func (c *Configuration) read(ctx context.Context, more map[string]string) (reading, error) {
	edits := maps.Clone(c.edits)
	maps.Copy(edits, more)
	if c.quadlet != nil {
		if why, err := c.regenerate(ctx, edits); why != "" || err != nil {
			return reading{whyUnread: why, files: []string{c.quadlet.containerFile}}, err
		}
	}
	if !c.parsed && slices.ContainsFunc(c.units, func(p string) bool { _, edited := edits[p]; return edited }) {
		// What systemd says of the files on the host is not comparable with edited files: it
		// may expand a specifier that is not known here.
		c.parsed = true
		before, err := c.read(ctx, nil)
		if err != nil {
			return reading{}, err
		}
		c.now = before
	}
	view := c.host.With(edits)
	start, err := c.readStart(ctx, view)
	r := reading{Start: start, values: map[string]string{}, files: view.Paths()}
	if c.quadlet != nil { // whose unit file must never be written
		r.files = lists.Without(r.files, c.UnitFile())
	}
	for flag, set := range start.settings {
		r.values[flag] = set.Value
	}
	return r, err
}

func (c *Configuration) readStart(ctx context.Context, view *overlay.Edited) (Start, error) {
	if c.declared != nil {
		return c.declared.read(ctx, view)
	}
	u, err := c.loadUnit(ctx, view)
	if err != nil {
		return Start{}, err
	}
	return Read(ctx, view, u)
}

// ReadFile returns one of the files as it is on the host, without the edits. A manifest is the one of the next start.
func (c *Configuration) ReadFile(ctx context.Context, path string) ([]byte, error) {
	return c.host.ReadFile(ctx, path)
}

// IsStaged reports whether the host has written settings that only a restart by a playbook puts in place, and no boot.
func (c *Configuration) IsStaged() bool { return c.declared != nil && c.declared.isStaged() }

// Unclear returns why the settings cannot be determined; "" if they can.
func (c *Configuration) Unclear() string { return c.now.Unclear() }

// NeedsReload reports whether systemd has not read the unit's files since they changed.
func (c *Configuration) NeedsReload() bool {
	return c.systemd.NeedDaemonReload || (c.quadlet != nil && c.quadlet.isStale)
}

// IsMasked reports whether the unit is masked, so that its files need no reload.
func (c *Configuration) IsMasked() bool { return IsMasked(c.systemd) }

// IsPlanned reports whether a plan changes the unit file or a drop-in.
func (c *Configuration) IsPlanned() bool { return c.systemd.Planned }

// StartsAtBoot is that of Host. A mask of systemctl hides whether the unit is enabled, and nobody can enable it
// meanwhile, so such a unit counts as starting once it is unmasked.
func (c *Configuration) StartsAtBoot() bool {
	h := Host{Unit: c.systemd, NoUnit: c.systemd.FragmentPath == ""}
	isHiddenByMask := !h.NoUnit && strings.HasPrefix(h.Unit.UnitFileState, "masked")
	return h.StartsAtBoot() || isHiddenByMask
}

// Start returns what etcd would start with after the edits.
func (c *Configuration) Start() Start { return c.now.Start }

// Starts reports whether the unit starts anything.
func (c *Configuration) Starts() bool { return len(c.now.Argv) > 0 }

// Value returns the value of a setting after the edits. ok is false if it is not set.
func (c *Configuration) Value(flag string) (value string, ok bool) {
	value, ok = c.now.values[flag]
	return value, ok
}

// Flags returns the names of all settings, sorted.
func (c *Configuration) Flags() []string { return slices.Sorted(maps.Keys(c.now.values)) }

// Files returns the files that have settings of etcd or may have some, and those that the
// edits create.
func (c *Configuration) Files(ctx context.Context) (files []File, err error) {
	paths := lists.AppendNew(slices.Clone(c.now.files), slices.Sorted(maps.Keys(c.edits))...)
	for _, p := range paths {
		f := File{Path: p, Kind: c.kindOf(p), After: c.text(ctx, p), Packaged: c.isPackaged(ctx, p)}
		f.HasSettings = slices.ContainsFunc(c.Flags(), func(flag string) bool {
			return len(textedit.Find(p, f.After, flag, f.Kind == ConfigFile)) > 0
		})
		content := conn.Glance{What: conn.ReadFile, Path: p}
		info := conn.Glance{What: conn.Stat, Path: p}
		c.host.Glance(ctx, []*conn.Glance{&content, &info})
		if content.Err != nil && !errors.Is(content.Err, fs.ErrNotExist) {
			return nil, content.Err
		}
		f.Exists, f.Before, f.Info = content.Err == nil, string(content.Data), info.Info
		files = append(files, f)
	}
	return files, nil
}

// kindOf returns the purpose of a file that was read.
func (c *Configuration) kindOf(path string) FileKind {
	switch {
	case c.declared != nil && c.declared.isManifest(path):
		return Manifest
	case slices.Contains(c.now.unit.Quadlet, path):
		return UnitSource
	case path == c.UnitFile():
		return UnitFile
	case slices.Contains(c.units, path):
		return Dropin
	case path == c.configFile():
		return ConfigFile
	case slices.ContainsFunc(c.now.chain.Scripts, func(s source.File) bool { return s.Path == path }):
		return Script
	case slices.ContainsFunc(c.now.sources, func(s source.File) bool { return s.Path == path }):
		return EnvironmentFile
	}
	return OtherFile
}

// Put replaces or creates a whole file, whatever settings that changes.
func (c *Configuration) Put(ctx context.Context, path, text string, kind FileKind) error {
	if (kind == UnitFile || kind == Dropin) && !slices.Contains(c.units, path) {
		c.addUnitFile(path)
	}
	if kind == UnitSource {
		c.adoptQuadlet(path)
	}
	r, err := c.read(ctx, map[string]string{path: text})
	c.keep(path, text, r)
	return err
}

// keep keeps an edit. r is what the files then say.
func (c *Configuration) keep(path, text string, r reading) {
	c.edits = maps.Clone(c.edits)
	c.edits[path], c.now = text, r
}

// Set gives a setting a value, in the place where it is. A new setting is added beside
// similar ones. The error says where the setting has to be changed by hand.
func (c *Configuration) Set(ctx context.Context, flag, value string) error {
	value = spelling.Normalize(flag, value)
	if have, ok := c.now.values[flag]; ok && have == value {
		return nil
	}
	edits := []func(context.Context, string, string) (bool, error){c.change, c.appendVariable, c.overrideVariable, c.overrideCommand}
	if _, ok := c.now.values[flag]; !ok {
		edits[0] = c.add
	}
	for _, edit := range edits {
		if done, err := edit(ctx, flag, value); err != nil || done {
			return err
		}
	}
	return c.refuse(ctx, flag, "set --"+flag+" to "+value)
}

// Remove removes a setting.
func (c *Configuration) Remove(ctx context.Context, flag string) error {
	for range maxPlaces {
		if _, ok := c.now.values[flag]; !ok {
			return nil
		}
		done, err := c.removeOnce(ctx, flag)
		if err != nil {
			return err
		}
		if !done {
			break
		}
	}
	for _, edit := range []func(context.Context, string, string) (bool, error){c.overrideVariable, c.overrideCommand} {
		if done, err := edit(ctx, flag, ""); err != nil || done {
			return err
		}
	}
	return c.refuse(ctx, flag, "remove --"+flag)
}

// refuse returns the error for a setting that cannot be changed safely.
func (c *Configuration) refuse(ctx context.Context, flag, remedy string) error {
	if why := c.whyFixed(ctx); why != "" {
		return fmt.Errorf("%s; %s there by hand", why, remedy)
	}
	set, ok := c.now.settings[flag]
	if !ok {
		return fmt.Errorf("--%s cannot be added anywhere that etcd reads without changing something else; %s by hand", flag, remedy)
	}
	set.At = c.now.locate(set)
	file, _, _ := strings.Cut(set.At, ":")
	if info, err := c.host.Stat(ctx, file); err == nil && info.Mode&fs.ModeSymlink != 0 {
		return fmt.Errorf("%s cannot be changed, because %s is a symbolic link, and its target may belong to something else; %s by hand", set, file, remedy)
	}
	return fmt.Errorf("%s cannot be changed without changing something else, or only in a file that belongs to a package; %s by hand", script.HostPaths(strings.ReplaceAll(set.String(), cmdline.Unknown, "?")), remedy)
}

// maxPlaces limits in how many places one setting is removed.
const maxPlaces = 10

package datamove

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/advice"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/lists"
	"github.com/etcdplay/etcdplay/engine/size"
	"github.com/etcdplay/etcdplay/tasks/internal/format/rawformat"
	"github.com/etcdplay/etcdplay/tasks/internal/host/etcdunit"
	"github.com/etcdplay/etcdplay/tasks/internal/host/nextstart"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
)

// walReserve is room for the two files of 64 MB that etcd allocates for its WAL.
const walReserve = 128e6

const byHand = "move the data by hand, one member at a time: stop etcd, copy its data with cp -a, mount the new disk at the old path, and start etcd"

// inspect reads the member and the new directory. The error may be a refusal.
func (s *prepareState) inspect(ctx context.Context, l engine.Look, to string) error {
	unit := l.Cluster.Unit
	if traits := etcdunit.TraitsOf(unit); !traits.IsUnit {
		return refuse("can-move", byHand, "etcd runs as %s, whose volumes etcdplay does not change", traits.Kind)
	}
	h, err := etcdunit.ReadHost(ctx, l.Host, unit, nil)
	if err := cmp.Or(err, h.Unread); err != nil {
		return err
	}
	from, err := findData(ctx, l, h)
	if err != nil {
		return err
	}
	realTo, err := conn.Resolve(ctx, l.Host, to)
	if err != nil {
		return err
	}
	_, isRead := l.Cluster.ReadFrom["data_dir"]
	isStated := !isRead && !l.Cluster.DataDirAssumed
	s.Results = prepareResults{From: from.Path, Moves: from.Path != realTo}
	s.Results.Inventory = isStated && l.Cluster.DataDir != to && (s.Results.Moves || h.Next.DataDirConflict(l.Cluster) != "")
	s.Attr = attrOf(from)
	if !s.Results.Moves {
		return nil
	}
	if realTo != to {
		return refuse("can-move", "use the real path: --var to="+realTo, "%s leads through a symbolic link", to)
	}
	if err := s.inspectMember(ctx, l, h, to); err != nil {
		return err
	}
	if err := checkTools(ctx, l.Host); err != nil {
		return err
	}
	if err := s.inspectUnit(ctx, l, h, to); err != nil {
		return err
	}
	return s.inspectTarget(ctx, l.Host, h, from, to)
}

// findData returns the data directory, by its path without symbolic links. Settings and process have to agree on it.
func findData(ctx context.Context, l engine.Look, h etcdunit.Host) (conn.Info, error) {
	const id = "can-move"
	set, unclear := h.Next.DataDir()
	switch why := cmp.Or(h.WhyNotEditable(), h.Next.Unclear(), unclear); {
	case h.Next.InContainer() || (h.Process != nil && h.Process.Contained):
		return conn.Info{}, refuse(id, byHand, "etcd runs in a container, whose volumes etcdplay does not change")
	case why != "":
		return conn.Info{}, refuse(id, byHand, "%s", why)
	case h.NoUnit || h.Unowned:
		return conn.Info{}, refuse(id, "set the unit that runs etcd in the inventory", "%s does not run the member", l.Cluster.Unit)
	case set.Value == "" || h.Next.GuessesDataDir():
		return conn.Info{}, refuse(id, "set data-dir to the absolute path of the current data directory first", "the settings of etcd do not show its data directory")
	}
	real, err := conn.Resolve(ctx, l.Host, path.Clean(set.Value))
	if err != nil {
		return conn.Info{}, err
	}
	member, err := pathstate.Of(l.Host.Stat(ctx, memberIn(real)))
	switch {
	case err != nil:
		return conn.Info{}, err
	case isMarker(member):
		return conn.Info{}, refuse(id, "correct data-dir on that host, and in the tool that manages the file. "+memberIn(real)+" names the right directory",
			"the settings have %s, but the data was moved away from there, so etcd cannot start again", set)
	case !member.Exists:
		return conn.Info{}, refuse(id, "find out what is wrong: "+advice.Inline("check"), "the data directory %s has no data", real)
	case !member.Mode.IsDir() || member.Mount:
		return conn.Info{}, refuse(id, byHand, "%s is a symbolic link or a mount point", memberIn(real))
	}
	if p := h.Process; p != nil && p.Database.Inode != 0 {
		db, err := pathstate.Of(l.Host.Stat(ctx, rawformat.DefaultDirs(real).Database()))
		if err != nil {
			return conn.Info{}, err
		}
		if db.Inode != p.Database.Inode {
			return conn.Info{}, refuse(id, "set data-dir to the directory that etcd really uses", "etcd has %s open, but its settings have the data directory %s", p.Database.Path, set.Value)
		}
	}
	dir, err := conn.Follow(ctx, l.Host, path.Clean(set.Value)) // which refuses the links of other users
	dir.Path = real
	return dir, err
}

// inspectMember measures the data, and finds what would stay behind.
func (s *prepareState) inspectMember(ctx context.Context, l engine.Look, h etcdunit.Host, to string) (err error) {
	from := s.Results.From
	if isWithin(to, from) || isWithin(from, to) {
		return refuse("can-move", "choose a directory outside the data directory", "%s and the data directory %s are inside each other", to, from)
	}
	if conflict := h.Next.DataDirConflict(l.Cluster); conflict != "" {
		return refuse("can-move", "correct data_dir in the inventory", "%s", conflict)
	}
	if s.size, err = measure(ctx, l.Host, memberIn(from)); err != nil {
		return err
	}
	wal, unclear := h.Next.LogOutside(from)
	if unclear != "" {
		return refuse("can-move", byHand, "%s", unclear)
	}
	realWAL, err := conn.Resolve(ctx, l.Host, cmp.Or(wal.Value, "/"))
	if isWithin(realWAL, memberIn(from)) {
		return refuse("can-move", byHand, "%s is in %s, which is moved", wal, memberIn(from))
	}
	s.walDir = wal.Value
	return err
}

// measure returns the size of the files below dir, in bytes. It refuses what a copy would not take along.
func measure(ctx context.Context, r conn.Reader, dir string) (total int64, err error) {
	files, err := r.ReadDir(ctx, dir)
	if err != nil {
		return 0, err
	}
	for _, f := range files {
		switch {
		case f.IsLink() || f.Mount:
			return 0, refuse("can-move", byHand, "%s is a symbolic link or a mount point, so the data is in several places", f.Path)
		case f.Mode.IsDir():
			below, err := measure(ctx, r, f.Path)
			if err != nil {
				return 0, err
			}
			total += below
		default:
			total += f.Size
		}
	}
	return total, nil
}

// inspectUnit refuses a unit that would not come back after a stop, or whose data-dir cannot be edited.
func (s *prepareState) inspectUnit(ctx context.Context, l engine.Look, h etcdunit.Host, to string) error {
	if etcdunit.IsMasked(h.Unit) {
		return refuse("can-start", "finish the run that has masked it, or find out what is wrong: "+advice.Inline("check"), "%s is masked", l.Cluster.Unit)
	}
	next, err := nextstart.ReadNextStart(ctx, l.Host, h.Next, h.Unit.MainPID)
	if err != nil {
		return err
	}
	if len(next.Problems) > 0 {
		return refuse("can-start", "fix this on the host first", "etcd would not come back: %s", strings.Join(next.Problems, "; "))
	}
	s.version = next.Version
	c, err := etcdunit.ReadConfiguration(ctx, l.Host, l.Cluster.Unit, cmp.Or(l.Cluster.Dropin, "20-etcdplay-member.conf"))
	if err != nil {
		return err
	}
	if err := c.Set(ctx, "data-dir", to); err != nil { // only in memory
		return cmp.Or(ctx.Err(), refuse("can-configure", "make the setting editable, or "+byHand, "%v", err))
	}
	return nil
}

// inspectTarget refuses a new directory that cannot hold the data, or that etcd could not use.
func (s *prepareState) inspectTarget(ctx context.Context, r conn.Reader, h etcdunit.Host, from conn.Info, to string) error {
	parent := path.Dir(to)
	nearest, err := r.Stat(ctx, parent)
	if errors.Is(err, fs.ErrNotExist) || (err == nil && !nearest.Mode.IsDir()) {
		return refuse("can-move", "mount the disk, or create that directory", "the directory %s does not exist", parent)
	} else if err != nil {
		return err
	}
	if own, err := r.Stat(ctx, to); err == nil {
		if err := checkContent(ctx, r, own); err != nil {
			return err
		}
		nearest = own
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	s.isSameDisk = nearest.Device == from.Device
	if s.mountPoint, err = findLastingMount(ctx, r, to); err != nil {
		return err
	}
	confined, err := readConfinement(ctx, r, h.Unit.Name)
	if err != nil {
		return err
	}
	if err := confined.check(h.Unit.Name, to); err != nil {
		return err
	}
	s.Results.Dropin = confined.renderDropin(to, s.mountPoint)
	if h.Process != nil {
		if err := checkEntry(ctx, r, h.Process.PID, parent); err != nil {
			return err
		}
	}
	free, err := r.FreeBytes(ctx, to)
	if err != nil {
		return fmt.Errorf("the free space of %s: %w", to, err)
	}
	if int64(free) < s.size+walReserve {
		return refuse("enough-space", "free some space, or choose a larger disk", "the data needs %s and new WAL files need %s, but %s has only %s free",
			size.Format(s.size), size.Format(walReserve), to, size.Format(int64(free)))
	}
	s.Ready, err = isReady(ctx, r, to, s.Attr)
	return err
}

// checkContent accepts an empty directory, and one from which an earlier move has taken the data.
func checkContent(ctx context.Context, r conn.Reader, dir conn.Info) error {
	const id, help = "target-is-free", "choose a new or empty directory; nothing is ever overwritten"
	if !dir.Mode.IsDir() {
		return refuse(id, help, "%s is not a directory", dir.Path)
	}
	files, err := r.ReadDir(ctx, dir.Path)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(files, func(f conn.Info) bool { return f.Path == memberIn(dir.Path) && f.Mode.IsRegular() }) {
		return nil
	}
	names := lists.Without(lists.Map(files, func(f conn.Info) string { return path.Base(f.Path) }), "lost+found")
	if len(names) > 0 {
		return refuse(id, help, "%s is not empty: it has %s", dir.Path, names[0])
	}
	return nil
}

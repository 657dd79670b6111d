package snapshot

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/ondisk"
	"github.com/etcdplay/etcdplay/tasks/internal/ptr"
)

// place is one directory of a member that a restore replaces. All three paths are on the
// same file system, so that renames are enough.
type place struct {
	live     string // the path that etcd uses
	aside    string // where the old directory is kept
	restored string // where the new one is until then
}

// isWithin reports whether p is dir or is below it.
func isWithin(p, dir string) bool { return p == dir || strings.HasPrefix(p, dir+"/") }

// memberOnly reports whether restored replaces only the directory member in the data directory,
// and not all of it. Its path is then that of member with an ending. That is for a data directory
// that is a mount point, which cannot be renamed, or a symbolic link.
func memberOnly(dataDir, restored string) bool {
	return path.Dir(restored) == dataDir && strings.HasPrefix(path.Base(restored), "member.")
}

// replacedDir returns the directory that is replaced with restored.
func replacedDir(dataDir, restored string) string {
	if memberOnly(dataDir, restored) {
		return path.Join(dataDir, "member")
	}
	return dataDir
}

// restoredLog returns the path at which a restore creates the log of a member that uses dataDir
// and walDir, "" for member/wal. Usually the log is in the directory that is replaced with
// restored. Otherwise it is created beside the old log.
func restoredLog(dataDir, restored, walDir, run string) string {
	live := replacedDir(dataDir, restored)
	switch {
	case walDir == "" && live == dataDir:
		return ondisk.DefaultDirs(restored).WAL
	case walDir == "":
		return path.Join(restored, "wal")
	case isWithin(walDir, live):
		return restored + strings.TrimPrefix(walDir, live)
	case restored == dataDir:
		return walDir
	}
	return walDir + ".restored-" + run
}

// dataPlace returns the places of a member's data.
func (a swapArgs) dataPlace(dataDir string) place {
	p := place{live: replacedDir(dataDir, a.Restored), aside: a.Aside, restored: a.Restored}
	if p.live != dataDir && path.Dir(a.Aside) != dataDir {
		p.aside = p.live + a.asideEnding(dataDir)
	}
	return p
}

// logPlace returns the places of a log that is not replaced with the data. ok is false if
// there is none.
func (a swapArgs) logPlace(dataDir, run string) (p place, ok bool) {
	p.live = ptr.Or(a.WALDir, "")
	p.restored = restoredLog(dataDir, a.Restored, p.live, run)
	p.aside = p.live + a.asideEnding(dataDir)
	return p, p.live != "" && !isWithin(p.restored, a.Restored)
}

// asideEnding returns what is appended to the name of a directory that is kept aside, such
// as ".before-RUN".
func (a swapArgs) asideEnding(dataDir string) string {
	if ending, ok := strings.CutPrefix(a.Aside, dataDir+"."); ok {
		return "." + ending
	}
	return "." + path.Base(a.Aside)
}

// otherForm returns where a host with a mounted data directory has the restored data, if
// restored is that of a host without one, and the reverse: /var/lib/etcd/member.NAME for
// /var/lib/etcd.NAME.
func otherForm(dataDir, restored string) string {
	member := path.Join(dataDir, "member.")
	if name, ok := strings.CutPrefix(restored, member); ok {
		return dataDir + "." + name
	}
	return member + strings.TrimPrefix(restored, dataDir+".")
}

// placeState is what exists at the paths of a place.
type placeState struct {
	Data     pathState `json:"data"`
	Aside    pathState `json:"aside"`
	Restored pathState `json:"restored"`
}

func (p place) observe(ctx context.Context, r conn.Reader) (s placeState, err error) {
	all, err := statPaths(ctx, r, p.live, p.aside, p.restored)
	if err == nil {
		s = placeState{all[0], all[1], all[2]}
	}
	return s, err
}

// isOnOneFS reports whether all three paths are on one file system.
func (p place) isOnOneFS(ctx context.Context, r conn.Reader, s placeState) (bool, error) {
	above, err := statPaths(ctx, r, path.Dir(p.live), path.Dir(p.aside))
	if err != nil {
		return false, err
	}
	for i, dir := range []string{path.Dir(p.live), path.Dir(p.aside)} {
		if above[i], err = follow(ctx, r, above[i], dir); err != nil {
			return false, err
		}
	}
	device := above[0].Device
	restoredIsThere := !s.Restored.Exists || s.Restored.Device == device
	dataIsThere := !s.Data.Exists || s.Data.Mount || s.Data.Device == device
	return device == above[1].Device && restoredIsThere && dataIsThere, nil
}

// renames returns the renames that are missing. None is, if the restored directory is no
// longer there: it was moved to its place.
func (p place) renames(s placeState) (all [][2]string) {
	if !s.Restored.Exists {
		return nil
	}
	if s.Data.Exists {
		all = append(all, [2]string{p.live, p.aside})
	}
	return append(all, [2]string{p.restored, p.live})
}

// renameAll makes all renames or, if one of them fails, none.
func renameAll(ctx context.Context, h conn.Host, all [][2]string) error {
	for i, r := range all {
		err := h.Rename(ctx, r[0], r[1])
		if err == nil {
			continue
		}
		if errors.Is(err, conn.ErrOutcomeUnknown) {
			return err
		}
		for ; i > 0; i-- {
			if uerr := h.Rename(ctx, all[i-1][1], all[i-1][0]); uerr != nil {
				return fmt.Errorf("%w; also, %s could not be moved back to %s: %w", err, all[i-1][1], all[i-1][0], uerr)
			}
		}
		return err
	}
	return nil
}

// settle compares the state before the renames with the one now.
func (before placeState) settle(now placeState) engine.Settlement {
	hadNoData := !before.Data.Exists && isUnchanged(now.Aside, before.Aside)
	dataIsAside := before.Data.Exists && now.Aside.Same(before.Data)
	kept := hadNoData || dataIsAside
	switch {
	case !before.Restored.Exists && isUnchanged(now.Data, before.Data) && !now.Restored.Exists:
		return engine.Done
	case now.Data.Same(before.Restored) && !now.Restored.Exists && kept:
		return engine.Done
	case isUnchanged(now.Data, before.Data) && isUnchanged(now.Restored, before.Restored) && isUnchanged(now.Aside, before.Aside):
		return engine.NotDone
	case !now.Data.Exists && now.Restored.Same(before.Restored) && kept:
		return engine.Partial
	}
	return engine.Conflict
}

// isUnchanged reports whether both are the same directory, or both are missing.
func isUnchanged(a, b pathState) bool { return (!a.Exists && !b.Exists) || a.Same(b) }

// whyImmovable returns the reason why a member's data or its log cannot be moved aside, with
// the remedy; "" if there is none. A data directory that is itself a mount point is none:
// its directory member can be moved. walDir is "" for a log in the data directory.
func whyImmovable(ctx context.Context, r conn.Reader, dataDir, walDir string) (string, error) {
	member, defaults := path.Join(dataDir, "member"), ondisk.DefaultDirs(dataDir)
	paths := []string{member, defaults.SnapDir(), defaults.WAL}
	if walDir != "" && walDir != defaults.WAL {
		paths = append(paths, walDir)
	}
	all, err := statPaths(ctx, r, paths...)
	if err != nil {
		return "", err
	}
	for i, s := range all {
		switch p := paths[i]; {
		case i == 0 && s.IsLink():
			return fmt.Sprintf("%s is a symbolic link, and the restored data would not be where it points. Stop etcd, and make %s the link instead", p, dataDir), nil
		case !s.Mount:
		case i < 2:
			return fmt.Sprintf("%s is a mount point, which cannot be renamed. Stop etcd, and mount that file system at %s instead, with the directory member in it", p, dataDir), nil
		default:
			return fmt.Sprintf("the WAL directory %s is a mount point. It cannot be renamed, and etcd itself cannot create a WAL there. Stop etcd, "+
				"mount that file system outside %s, move the WAL to a directory in it, and set --wal-dir to that directory", p, dataDir), nil
		}
	}
	return "", nil
}

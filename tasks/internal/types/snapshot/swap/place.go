package swap

import (
	"context"
	"fmt"
	"path"
	"strings"

	"github.com/etcdplay/etcdplay/engine"
	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/tasks/internal/host/layout"
	"github.com/etcdplay/etcdplay/tasks/internal/host/pathstate"
	"github.com/etcdplay/etcdplay/tasks/internal/step/plans"
)

// place is one directory of a member that a restore replaces. All three paths are on the
// same file system, so that renames are enough.
type place struct {
	live     string // the path that etcd uses
	aside    string // where the old directory is kept
	restored string // where the new one is until then
}

// dataPlace returns the places of a member's data.
func (a swapArgs) dataPlace(dataDir string) place {
	p := place{live: layout.ReplacedDir(dataDir, a.Restored), aside: a.Aside, restored: a.Restored}
	if p.live != dataDir && path.Dir(a.Aside) != dataDir {
		p.aside = p.live + a.asideEnding(dataDir)
	}
	return p
}

// logPlace returns the places of a log that is not replaced with the data. ok is false if
// there is none.
func (a swapArgs) logPlace(dataDir, run string) (p place, ok bool) {
	p.live = plans.ValueOr(a.WALDir, "")
	p.restored = layout.RestoredLog(dataDir, a.Restored, p.live, run)
	p.aside = p.live + a.asideEnding(dataDir)
	return p, p.live != "" && !pathstate.IsWithin(p.restored, a.Restored)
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
	Data     pathstate.State `json:"data"`
	Aside    pathstate.State `json:"aside"`
	Restored pathstate.State `json:"restored"`
}

func (p place) observe(ctx context.Context, r conn.Reader) (s placeState, err error) {
	all, err := pathstate.StatEach(ctx, r, p.live, p.aside, p.restored)
	if err == nil {
		s = placeState{all[0], all[1], all[2]}
	}
	return s, err
}

// isOnOneFS reports whether all three paths are on one file system.
func (p place) isOnOneFS(ctx context.Context, r conn.Reader, s placeState) (bool, error) {
	above, err := pathstate.StatEach(ctx, r, path.Dir(p.live), path.Dir(p.aside))
	if err != nil {
		return false, err
	}
	for i, dir := range []string{path.Dir(p.live), path.Dir(p.aside)} {
		if above[i], err = pathstate.Follow(ctx, r, above[i], dir); err != nil {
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
func isUnchanged(a, b pathstate.State) bool { return (!a.Exists && !b.Exists) || a.Same(b) }

// whyLinked says that a restore would replace a link with a directory; "" if it would not.
func (p place) whyLinked(s placeState) string {
	if !s.Data.IsLink() {
		return ""
	}
	return fmt.Sprintf("%s is a symbolic link, and the restored data would not be where it points. Restore into %s/member.NAME", p.live, p.live)
}

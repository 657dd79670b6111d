//go:build linux

package supervisor

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox/internal/unitfile"
)

// loadedUnit is the content of a unit's files when they were last read.
type loadedUnit struct {
	state    string // systemd's LoadState
	startErr error  // why the unit cannot be started; nil if it can
	svc      *unitfile.Service
	stamp    string // of all its files; see stampFiles
}

// loadUnit reads the files of a unit.
func (m *machine) loadUnit(name string) loadedUnit {
	found, err := unitfile.Find(tree{m.root}, name)
	l := loadedUnit{stamp: m.stampFiles(found, err)}
	switch {
	case errors.As(err, new(*unitfile.Masked)):
		l.state, l.startErr = "masked", fmt.Errorf("unit %s is masked", name)
		return l
	case errors.Is(err, fs.ErrNotExist):
		l.state, l.startErr = "not-found", fmt.Errorf("%w: %s", conn.ErrNoUnit, name)
		return l
	case err != nil:
		l.state, l.startErr = "error", err
		return l
	}
	l.svc, err = unitfile.Merge(name, found, unitfile.Specifiers{
		Unit: name, Hostname: m.name, MachineID: m.machineID(), BootID: m.bootID, Foreign: m.twin != nil,
	})
	if err == nil {
		err = checkIdentity(l.svc)
	}
	if err != nil {
		l.svc, l.state, l.startErr = nil, "bad-setting", fmt.Errorf("unit %s has a bad setting: %w", name, err)
		return l
	}
	l.state = "loaded"
	return l
}

// stampFiles returns a text that differs when the set of the unit's files or one of them
// has changed.
func (m *machine) stampFiles(found []unitfile.File, err error) string {
	var b strings.Builder
	if err != nil {
		fmt.Fprintf(&b, "%v\n", err)
	}
	for _, f := range found {
		var mtime int64
		if p, err := m.root.Resolve(f.Path); err == nil {
			if info, err := os.Stat(p); err == nil {
				mtime = info.ModTime().UnixNano()
			}
		}
		fmt.Fprintf(&b, "%s %d %x\n", f.Path, mtime, sha256.Sum256([]byte(f.Content)))
	}
	return b.String()
}

func (m *machine) machineID() string {
	id, err := tree{m.root}.ReadFile("/etc/machine-id")
	if err != nil {
		return "" // a host may have none; then %m is empty, as in systemd's own tests
	}
	return strings.TrimSpace(string(id))
}

// checkIdentity refuses a User= or Group= other than that of this process, since changing
// it requires privileges.
func checkIdentity(svc *unitfile.Service) error {
	me, err := user.Current()
	if err != nil {
		return err
	}
	if svc.User != "" && svc.User != me.Username && svc.User != me.Uid {
		return fmt.Errorf("a sandbox runs everything as %s, not as User=%s", me.Username, svc.User)
	}
	if svc.Group == "" || svc.Group == me.Gid {
		return nil
	}
	if g, err := user.LookupGroupId(me.Gid); err != nil || g.Name != svc.Group {
		return fmt.Errorf("a sandbox runs everything in the group of %s, not in Group=%s", me.Username, svc.Group)
	}
	return nil
}

// reloadFiles reads the files again. A running service continues unchanged.
func (s *service) reloadFiles() {
	s.runInLoop(func() {
		next := s.machine.loadUnit(s.name)
		if next.svc == nil && s.state != dead && s.state != failed {
			// A running service has to be stopped with the settings that it was started with.
			next.svc = s.unit.svc
		}
		s.unit = next
		if s.state == startPre || s.state == starting || s.state == startPost {
			s.limitStart()
		}
	})
}

// conflicts returns the services that must not run at the same time as this one.
func (s *service) conflicts() (names []string) {
	s.runInLoop(func() {
		if s.unit.svc != nil {
			names = s.unit.svc.Conflicts
		}
	})
	return names
}

//go:build linux

package supervisor

import (
	"errors"
	"strings"

	"github.com/etcdplay/etcdplay/engine/conn"
	"github.com/etcdplay/etcdplay/engine/conn/sandbox/internal/unitfile"
)

// describe returns the properties that systemd would report for the unit.
func (s *service) describe() (u conn.Unit, err error) {
	if !s.runInLoop(func() { u, err = s.properties() }) {
		err = errOff
	}
	return u, err
}

func (s *service) properties() (conn.Unit, error) {
	if s.unit.state == "not-found" && (s.state == dead || s.state == failed) {
		if s.unit = s.machine.loadUnit(s.name); s.unit.state == "not-found" {
			return conn.Unit{}, s.unit.startErr
		}
	}
	found, err := unitfile.Find(tree{s.machine.root}, s.name)
	u := conn.Unit{
		Name:             s.name,
		LoadState:        s.unit.state,
		ActiveState:      s.state.active(),
		SubState:         string(s.state),
		Result:           s.result,
		UnitFileState:    s.unitFileState(found, err),
		InvocationID:     s.invocation,
		MainPID:          s.mainPID,
		ExecMainStatus:   s.exitStatus,
		NRestarts:        s.nRestarts,
		NeedDaemonReload: s.machine.stampFiles(found, err) != s.unit.stamp,
	}
	if svc := s.unit.svc; svc != nil && s.unit.state == "loaded" {
		u.Type, u.FragmentPath, u.DropInPaths = svc.Type, svc.Fragment, svc.DropIns
		u.ExecStart, u.Environment = svc.ExecStartArgv(), svc.EffectiveEnvironment()
		if svc.TimeoutStart != unitfile.Infinity {
			u.TimeoutStart = svc.TimeoutStart
		}
		for _, f := range svc.EnvironmentFiles {
			u.EnvironmentFiles = append(u.EnvironmentFiles, f.Path)
		}
	}
	return u, nil
}

// unitFileState returns systemd's UnitFileState. It describes the files on disk, not those
// that were read.
func (s *service) unitFileState(found []unitfile.File, err error) string {
	if masked, ok := errors.AsType[*unitfile.Masked](err); ok {
		if strings.HasPrefix(masked.Path, "/run/") {
			return "masked-runtime"
		}
		return "masked"
	}
	if err != nil {
		return ""
	}
	if unitfile.Enabled(tree{s.machine.root}, s.name) {
		return "enabled"
	}
	svc, err := unitfile.Merge(s.name, found, unitfile.Specifiers{Unit: s.name, Hostname: s.machine.name, Foreign: s.machine.twin != nil})
	switch {
	case err != nil:
		return "bad"
	case len(svc.WantedBy) > 0:
		return "disabled"
	}
	return "static"
}
